package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A backup of a whole cluster, and the archives of its groups that follow it.
 *
 * @param backup the backup of the root, which names those of the shards
 * @param lastRevision every revision from {@link Backup#clusterRevision} to this one can be restored
 * @param tracks the root first, and each parent before the children that are linked to it
 */
public record ClusterStart(Backup backup, long lastRevision, List<Track> tracks) {

    public ClusterStart {
        tracks = List.copyOf(tracks);
    }

    public boolean has(long incarnation, long revision) {
        return backup.incarnation() == incarnation && backup.clusterRevision() <= revision && revision <= lastRevision;
    }

    /** Returns the groups that exist at a revision. Before shards are enabled, that is only the root. */
    public List<Track> at(long revision) {
        return tracks.stream().filter(track -> track.existsAt(revision)).toList();
    }

    /** Returns the track of a group, also of a retired one; null if it has none. */
    public @Nullable Track track(int shard) {
        return tracks.stream().filter(track -> track.shard() == shard).findAny().orElse(null);
    }

    /** The link of the first shard, if shards were enabled after the backup; otherwise null. */
    public @Nullable Backup enabled() {
        return tracks.stream()
                .map(Track::first)
                .filter(first -> first.parent() == 0)
                .findAny()
                .orElse(null);
    }
}
