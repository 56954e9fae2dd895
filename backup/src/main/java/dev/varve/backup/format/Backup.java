package dev.varve.backup.format;

import dev.varve.storage.format.StoreId;
import java.time.Instant;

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
        long sizeBytes) {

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
