package dev.varve.backup.format;

import dev.varve.storage.format.StoreId;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A backup without its manifest and its list of files, which can be large. The {@link Description} has them.
 *
 * @param name its name, with time, incarnation and revision
 * @param node id of the node that made it
 * @param address where that node was reached: a URL or a directory
 * @param storeId id of the store
 * @param level the cluster level that a version must be able to read
 * @param checkpoint the last entry in the backup
 * @param clusterMicros the node's cluster time at {@link #time}
 * @param fileCount the number of its files
 * @param sizeBytes their size in the store
 * @param settledRevision later entries have only writes with higher commit revisions
 * @param parent for a link, the group whose split it is; otherwise {@link #NO_PARENT}
 * @param cut the other groups, if this is the root of a cluster with shards
 */
public record Backup(
        BackupName name,
        String node,
        String address,
        StoreId storeId,
        int level,
        EntryMark checkpoint,
        long clusterMicros,
        int fileCount,
        long sizeBytes,
        long settledRevision,
        int parent,
        @Nullable Cut cut) {

    public static final int NO_PARENT = -1;

    /**
     * What makes the backup of a root one of its whole cluster.
     *
     * @param revision none of the backups has a higher one. The log of each group is stored until it is settled
     * @param shards the backup of each shard
     * @param fileCount the number of their files
     * @param sizeBytes the size of these in the stores
     */
    public record Cut(long revision, Map<Integer, BackupName> shards, int fileCount, long sizeBytes) {
        public Cut {
            shards = Map.copyOf(shards);
        }
    }

    /** True if this stands for the state of the parent after a split. A link has no files. */
    public boolean isLink() {
        return parent != NO_PARENT;
    }

    /** The backups of the shards that belong to this one of the root; empty without shards. */
    public Map<Integer, BackupName> shards() {
        return cut == null ? Map.of() : cut.shards();
    }

    /** The revision that a restore of this backup has. */
    public long clusterRevision() {
        return cut == null ? revision() : cut.revision();
    }

    /** The number of files, with those of the shards. */
    public int clusterFileCount() {
        return fileCount + (cut == null ? 0 : cut.fileCount());
    }

    /** The size of the files, with those of the shards. */
    public long clusterSizeBytes() {
        return sizeBytes + (cut == null ? 0 : cut.sizeBytes());
    }

    /** The node's wall clock less its cluster time. */
    public long offsetMicros() {
        return Times.micros(time()) - clusterMicros;
    }

    /** The wall-clock time of the backup. */
    public Instant time() {
        return name.time();
    }

    public long incarnation() {
        return name.incarnation();
    }

    /** The last revision in the backup. */
    public long revision() {
        return name.revision();
    }
}
