package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.catalog.TrackEntries;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Merge;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.format.Frames;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogState;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * Replays the whole archive of one shard into a {@linkplain StagedDirectories staged store} on a node of its cluster.
 * Unlike a {@link Restore} it changes nothing in the data, since the other shards go on: the store keeps the
 * incarnation, the deadlines, and the rows of unfinished writes across shards.
 */
public final class ShardStaging {

    /**
     * A staged store.
     *
     * @param shard the wanted shard, or an ancestor if the archive ends before the split
     * @param node the node whose directory has it
     * @param moment the end of the archive
     */
    public record Result(int shard, String node, RestoredMoment moment) {}

    private ShardStaging() {}

    /**
     * Stages a store, in place of an earlier one. It is durable when this returns. The node may run meanwhile.
     *
     * @param data the directory of a node
     * @throws BackupException if the repository has no archive of the shard, or the directory cannot take it
     */
    public static Result run(
            OpenRepository repository, Environment environment, Path data, int shard, ProgressListener progress)
            throws IOException {
        try {
            return stage(repository, environment, data, shard, progress);
        } catch (IOException e) {
            throw Restore.explained(e, data);
        }
    }

    private static Result stage(
            OpenRepository repository, Environment environment, Path data, int shard, ProgressListener progress)
            throws IOException {
        StagedDirectories directories = new StagedDirectories(environment, data);
        ManifestState root = directories.root();
        int separator = root == null ? -1 : root.identity().nodeId().indexOf(Founding.SEPARATOR);
        if (root == null || separator < 0) {
            throw new BackupException(data + " is not the directory of a node of a cluster. Give the --data of the node"
                    + " that gets the shard. A new node must join the cluster first.");
        }
        long incarnation = root.identity().incarnation();
        List<ClusterStart> starts = starts(ClusterCatalog.read(repository), incarnation, shard);
        Track newest = tracks(starts, shard).getFirst();
        List<Track> tracks = tracks(starts, shard).stream()
                .filter(track -> track.period().equals(newest.period()))
                .toList();
        long lastRevision = Math.max(newest.first().revision(), newest.period().lastRevision());
        ClusterPlan plan = new ClusterPlan(starts, lastRevision, 0, 0);

        Descriptor reached;
        LogState end;
        try (ReplayedStore replayed = ReplayedStore.open(
                plan, tracks, ShardStaging::replayAll, environment, directories.staging(shard), progress)) {
            reached = reached(newest, replayed.store().state());
            end = replayed.store().end();
            if (!reached.isRetired()) {
                replayed.store().stage(directories, reached.id(), incarnation);
            }
        }
        directories.removeStaging(shard);
        Merge merge = reached.mergedInto();
        if (merge != null) {
            throw new BackupException("Shard " + reached.id() + " has been merged into shard " + merge.merged()
                    + ". Restore that shard, if it is lost. 'varve shards recover " + reached.id()
                    + " --empty' then removes this one.");
        }
        return new Result(
                reached.id(),
                root.identity().nodeId().substring(0, separator),
                new RestoredMoment(
                        newest.base().name(),
                        Times.ofMicros(end.timeMicros()),
                        end.lastIndex(),
                        end.nextRevision() - 1));
    }

    /** Returns the backups of a cluster, newest first. One of them leads to a shard. */
    private static List<ClusterStart> starts(ClusterCatalog catalog, long incarnation, int shard)
            throws BackupException {
        List<ClusterStart> starts = catalog.starts().reversed().stream()
                .filter(start -> start.backup().incarnation() == incarnation)
                .toList();
        if (starts.isEmpty()) {
            throw new BackupException("The repository has no complete backup of this node's cluster, "
                    + BackupName.incarnationText(incarnation) + ". 'varve backup list' shows its backups.");
        } else if (tracks(starts, shard).isEmpty()) {
            throw new BackupException("The repository has no archive of shard " + shard + ". If the shard is younger"
                    + " than the archive, restore its parent. 'varve shards recover " + shard + " --from NODE"
                    + " --restored --dry-run' names that shard.");
        }
        return starts;
    }

    private static List<Track> tracks(List<ClusterStart> starts, int shard) {
        return starts.stream()
                .flatMap(start -> start.tracks().stream())
                .filter(track -> track.shard() == shard)
                .toList();
    }

    private static void replayAll(Track track, StoreRestore store, ProgressListener progress) throws IOException {
        TrackEntries entries = track.entries(progress);
        for (ArchivedEntry archived; (archived = entries.next()) != null; ) {
            store.replay(archived.entry(), Long.MAX_VALUE);
        }
    }

    /** A link is stored before the parent's piece with the split. So the archive can end in an ancestor. */
    private static Descriptor reached(Track track, StateMachine state) throws IOException {
        for (Track each = track; each != null && each.shard() != Descriptor.ROOT; each = each.parent()) {
            StateMachine.Found row = state.get(Frames.SYSTEM, Descriptor.key(each.shard()), Long.MAX_VALUE, false);
            if (row != null) {
                return Descriptor.decode(row.value());
            }
        }
        throw new BackupException("The archive ends before shards were enabled. Run 'varve shards recover "
                + track.shard() + " --from NODE --empty', and put the keys back with 'varve restore --into'.");
    }
}
