package dev.varve.backup.source;

import dev.varve.backup.format.BackupException;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;

/**
 * One node or store from which backups are taken. Thread-safe: {@code backup run} archives the log during a backup.
 *
 * <p>Methods throw {@link UnavailableException} if a later attempt or another node may succeed, and
 * {@link BackupException} if the operator must act, as when a right is missing.
 */
public interface BackupSource extends Closeable {

    /** Returns the URL or directory, for messages and descriptions. It has no credentials. */
    String address();

    /** Makes a fresh checkpoint, and keeps its files until the hold is closed. */
    Hold hold() throws IOException;

    /**
     * Returns about 8 MiB of the entries after an index. Only the leader answers.
     *
     * @param afterIndex index of the last entry that the caller has; 0 if it has none
     * @throws LogGoneException if the log no longer has these entries
     */
    default LogAnswer log(long afterIndex) throws IOException {
        throw new BackupException(address() + " has no log to archive. Use a running server.");
    }

    /**
     * Like {@link #hold()}, for a shard, or for the root with 0.
     *
     * @throws UnavailableException also if the node has no replica of the shard
     * @throws HoldEndedException if the shard was merged into another one, and has been deleted
     */
    default Hold hold(int shard) throws IOException {
        requireRoot(shard);
        return hold();
    }

    /**
     * Like {@link #log(long)}, for a shard, or for the root with 0.
     *
     * @param raise true to lift the revision of the group to the present cluster time first
     */
    default LogAnswer log(int shard, long afterIndex, boolean raise) throws IOException {
        requireRoot(shard);
        return log(afterIndex);
    }

    /**
     * Like {@link #log(int, long, boolean)}, but any replica answers with the entries that it has applied. Its cluster
     * time is not exact, and it may lack acknowledged writes also if the answer is complete.
     */
    default LogAnswer staleLog(int shard, long afterIndex) throws IOException {
        throw new UnavailableException(UnavailableException.Reason.NO_REPLICA, address() + " has no shards.", null);
    }

    private void requireRoot(int shard) throws UnavailableException {
        if (shard != 0) {
            throw new UnavailableException(UnavailableException.Reason.NO_REPLICA, address() + " has no shards.", null);
        }
    }

    /** Returns the nodes that this one knows as members of its cluster. They are closed with this one. */
    default List<BackupSource> members() throws IOException {
        return List.of();
    }

    /** Tells the node how far backups have come, for its metrics. */
    default void report(BackupStatus status) throws IOException {}

    /** Tells the node which tasks fail, and which have succeeded. */
    default void reportAttempts(List<Attempt> attempts) throws IOException {}

    @Override
    default void close() throws IOException {}
}
