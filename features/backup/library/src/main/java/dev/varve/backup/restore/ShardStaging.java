package dev.varve.backup.restore;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.storage.files.Founding;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.io.Environment;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;

/**
 * Replays the whole archive of one shard into a {@linkplain StagedDirectories staged store} on a node of its cluster.
 * Unlike a {@link Restore} it changes nothing in the data, since the other shards go on: the store keeps the
 * incarnation, the deadlines, and the rows of unfinished writes across shards. A shard that is younger than the
 * archive is {@linkplain ShardAssembly assembled} from earlier ones.
 */
public final class ShardStaging {

    /**
     * A staged store.
     *
     * @param shard the wanted shard, or its parent if the job that creates it has not listed it
     * @param node the node whose directory has it
     * @param moment the end of the archive; the earliest one if there are several
     * @param archives the groups whose archives it is made of
     * @param gaps the writes that the repository has, but that the store lacks
     */
    public record Result(int shard, String node, RestoredMoment moment, List<Integer> archives, List<Gap> gaps) {}

    /** The archive of a shard reaches {@code until}, but a missing object ends its replay at {@code from}. */
    public record Gap(int shard, Instant from, Instant until) {}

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
        String node = root.identity().nodeId().substring(0, separator);
        ArchiveEnds ends = ArchiveEnds.list(repository);
        List<ClusterStart> starts =
                starts(ClusterCatalog.read(repository), root.identity().incarnation());
        ShardArchives archives = new ShardArchives(starts, ends, shard, directories, environment, progress);
        boolean isArchived = !archives.tracks(shard).isEmpty();
        if (!isArchived && !root.isSharded()) {
            throw unknown(shard, node);
        }
        Result result;
        try (var _ = directories.lockStaging(shard)) {
            result = isArchived ? stageOwn(archives, shard, node) : assemble(archives, data, node, root.clusterLevel());
        } catch (WrongShard e) {
            directories.removeStaging(shard);
            throw e;
        }
        directories.removeStaging(shard);
        return result;
    }

    /** Returns the backups of a cluster, newest first. */
    private static List<ClusterStart> starts(ClusterCatalog catalog, long incarnation) throws BackupException {
        List<ClusterStart> starts = catalog.starts().reversed().stream()
                .filter(start -> start.backup().incarnation() == incarnation)
                .toList();
        if (starts.isEmpty()) {
            throw new BackupException("The repository has no complete backup of this node's cluster, "
                    + BackupName.incarnationText(incarnation) + ". 'varve backup list' shows its backups.");
        }
        return starts;
    }

    private static Result stageOwn(ShardArchives archives, int shard, String node) throws IOException {
        try (ReplayedStore replayed = archives.replay(shard)) {
            requireUnmerged(ShardArchives.own(shard, replayed.store()));
            RestoredMoment end = archives.end(shard, replayed.store());
            archives.stage(replayed.store(), shard);
            return new Result(shard, node, end, List.of(shard), archives.gaps(List.of(shard), end));
        }
    }

    private static Result assemble(ShardArchives archives, Path data, String node, int level) throws IOException {
        int shard = archives.shard();
        NodeCatalogue catalogue = NodeCatalogue.read(
                archives.environment(), data, archives.directories().staging(shard));
        Descriptor wanted = catalogue.storeFor(shard);
        if (wanted == null) {
            throw unknown(shard, node);
        }
        requireUnmerged(wanted);
        if (wanted.isSharded() && !archives.tracks(wanted.id()).isEmpty()) {
            return stageOwn(archives, wanted.id(), node); // The parent in a running split may need this store too.
        }
        ShardAssembly assembly = new ShardAssembly(archives, wanted, level);
        RestoredMoment end = assembly.stage(catalogue.shards());
        return new Result(wanted.id(), node, end, assembly.used(), archives.gaps(assembly.used(), end));
    }

    private static void requireUnmerged(Descriptor shard) throws WrongShard {
        Merge merge = shard.mergedInto();
        if (merge != null) {
            throw new WrongShard("Shard " + shard.id() + " has been merged into shard " + merge.merged()
                    + ". Restore that shard, if it is lost. 'varve shards recover " + shard.id()
                    + " --empty' then removes this one.");
        }
    }

    private static WrongShard unknown(int shard, String node) {
        return new WrongShard("The repository has no archive of shard " + shard + ", and node " + node
                + " does not know that shard. 'varve shards list' shows the shards. If the node was down, start it"
                + " first.");
    }

    /** A refusal after which no repetition needs the downloaded files. */
    private static final class WrongShard extends BackupException {

        private static final long serialVersionUID = 1;

        WrongShard(String message) {
            super(message);
        }
    }
}
