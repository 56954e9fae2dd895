package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.catalog.TrackEntries;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.engine.StoreRestore;
import java.io.IOException;
import java.util.List;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Collectors;

/**
 * A moment of a cluster with shards: all writes up to one commit revision.
 *
 * @param starts the backups from which it can be restored, newest first
 * @param micros the cluster time of the moment
 * @param offsetMicros the old cluster's wall clock less its cluster time
 */
record ClusterPlan(List<ClusterStart> starts, long revision, long micros, long offsetMicros) implements Plan {

    /** The newest backup of the root. */
    Backup backup() {
        return starts.getFirst().backup();
    }

    /** The root, and the shards that existed at the moment. */
    List<Track> groups() {
        return starts.getFirst().at(revision);
    }

    /** The ids of these shards, without the root. */
    SortedSet<Integer> shards() {
        return groups().stream().skip(1).map(Track::shard).collect(Collectors.toCollection(TreeSet::new));
    }

    /** The histories from which a group can be restored, the shortest first. */
    List<Track> tracks(int shard) {
        return starts.stream()
                .flatMap(start -> start.at(revision).stream())
                .filter(track -> track.shard() == shard)
                .toList();
    }

    /** @param rootIndex an entry of the root that is not after the moment */
    RestoredMoment moment(long rootIndex) {
        return new RestoredMoment(backup().name(), Times.ofMicros(micros + offsetMicros), rootIndex, revision);
    }

    /** The moment, for a machine that has not replayed the root. */
    RestoredMoment moment() {
        return moment(backup().checkpoint().index());
    }

    /**
     * Lists the pieces that a group needs, also those of its ancestors, and returns their stored size.
     *
     * @throws BackupException if one is missing, is known to be damaged, or needs a newer version
     */
    long archiveBytes(Track track) throws IOException {
        long bytes = 0;
        long upTo = revision;
        for (Track each = track; each != null; each = each.parent()) {
            try {
                bytes += new RestorePlan(each.catalog(), each.period(), each.first(), upTo, null)
                        .pieces()
                        .sizeBytes();
            } catch (DamagedObjectException e) {
                throw e.in(each.shard());
            }
            upTo = each.first().revision();
        }
        return bytes;
    }

    /** Replays a group's log until it has settled the revision of the moment. */
    void replay(Track track, StoreRestore store, ProgressListener progress) throws IOException {
        TrackEntries entries = track.entries(progress);
        for (long settled = track.base().settledRevision(); settled < revision; ) {
            ArchivedEntry archived = entries.next();
            if (archived == null) {
                throw new BackupException("The archive of " + name(track.shard()) + " ends at revision " + settled
                        + ", before " + revision + ". 'varve backup verify' shows which moments can be restored.");
            }
            store.replayCommitted(archived.entry(), revision);
            settled = Piece.settledRevision(archived.entry(), settled);
        }
    }

    static String name(int shard) {
        return shard == Descriptor.ROOT ? "the root" : "shard " + shard;
    }
}
