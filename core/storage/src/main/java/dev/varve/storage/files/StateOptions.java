package dev.varve.storage.files;

import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Codec;

/**
 * Sizes of a {@link StateMachine}.
 *
 * @param segmentBytes largest usual size of a segment
 * @param segmentBytesMax size up to which segments grow in a very large store
 * @param memtableBytes size at which a memtable is flushed
 * @param checkpointBytes bytes of log without a table at which the memtable is flushed
 * @param checkpointRecords changes without a table at which the memtable is flushed
 * @param inlineValueBytes largest size of values that are kept in the index
 * @param codec compresses moved values and merged tables
 * @param cacheBytes memory for hot keys and for blocks of tables
 * @param snapshotAgeNanos minimum time for which the versions that a reader needs are kept
 * @param changeBytes the most log that a single node keeps for those who follow its changes
 */
public record StateOptions(
        int segmentBytes,
        int segmentBytesMax,
        int memtableBytes,
        long checkpointBytes,
        int checkpointRecords,
        int inlineValueBytes,
        Codec codec,
        long cacheBytes,
        long snapshotAgeNanos,
        long changeBytes) {

    /** Creates options whose segments do not grow beyond {@code segmentBytes}. */
    public StateOptions(
            int segmentBytes,
            int memtableBytes,
            long checkpointBytes,
            int checkpointRecords,
            int inlineValueBytes,
            Codec codec,
            long cacheBytes,
            long snapshotAgeNanos,
            long changeBytes) {
        this(
                segmentBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                codec,
                cacheBytes,
                snapshotAgeNanos,
                changeBytes);
    }
}
