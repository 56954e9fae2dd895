package dev.varve.storage;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import java.time.Duration;

/**
 * How a store is opened. Immutable; every {@code with} method returns a checked copy.
 *
 * @param maxKeyBytes longest key in bytes, 1 to 65,535. Longer keys make index blocks and memtables less dense. 4 KiB
 * @param maxValueBytes longest value in bytes, up to 64 MiB. A value is held in memory once or twice while it is
 *     written or read. 8 MiB
 * @param maxBatchBytes largest batch, up to 64 MiB: keys, values, and {@link #CHANGE_BYTES} for each change. A batch is
 *     one record of the log. 8 MiB
 * @param segmentBytes size to which a log segment is preallocated, 256 KiB to 1 GiB. Larger segments mean fewer files,
 *     but the store frees space only by whole segments. 0, the default, stands for 1/512 of the store, between 64 MiB
 *     and 1 GiB
 * @param memtableBytes a memtable of this size is flushed to a sorted table. Larger memtables make fewer tables, take
 *     more memory (up to three are held) and replay longer. 32 MiB
 * @param checkpointBytes the store also flushes when no table covers so many bytes of log. This bounds the replay when
 *     the store is opened. 32 MiB
 * @param checkpointRecords the same in changes. 100,000
 * @param inlineValueBytes values up to this size are copied into memtables and tables, so that reading them takes no
 *     second look-up. Larger values are in the log only. 256 bytes
 * @param compression how values and tables are compressed when they are rewritten. {@link Compression#LZ4}
 * @param maxPendingBytes how many bytes of writes may wait for the disk. Beyond that, blocking writers wait and
 *     asynchronous writes are refused. Small asynchronous writes have a quarter of it beside large ones. 16 MiB
 * @param cacheBytes memory outside the heap for hot keys and blocks of tables, 0 to 1 TiB. Other blocks are read from
 *     the operating system's cache or the disk, and verified and decompressed each time. Do not make this larger than
 *     what is read again and again: the system's cache also holds the values of the log. After 15 minutes without
 *     reads and writes, the store empties the cache and returns its memory. The cache and the memtables count against
 *     the JVM's {@code -XX:MaxDirectMemorySize} only if the store cannot call mmap. 64 MiB, or a quarter of the largest
 *     heap if that is less
 * @param snapshotAge older snapshots and cursors may fail with {@code SNAPSHOT_EXPIRED}, unless nothing was written
 *     since they were opened. So a slow or forgotten reader does not keep overwritten data for ever. A second to a
 *     hundred years. An hour
 * @param logRetentionBytes approximate size of the log that is kept for {@link Store#changes}: the last 64 MiB, or this
 *     if it is less. For open readers that are behind, up to this. Nothing is kept while the disk has space for less
 *     than 128 MiB of log. The store of a member of a cluster ignores this. 0, the default, stands for 1 GiB, as on
 *     a server. 1 keeps the least
 * @param maxLevel the level to which the first write raises the store, at least 9. Older versions cannot open a store
 *     of a higher level than theirs, so 9 keeps the way back to 0.6.0. It never lowers the level. The highest level of
 *     this version, which also stands for any higher number
 */
public record StoreOptions(
        int maxKeyBytes,
        int maxValueBytes,
        int maxBatchBytes,
        int segmentBytes,
        int memtableBytes,
        long checkpointBytes,
        int checkpointRecords,
        int inlineValueBytes,
        Compression compression,
        int maxPendingBytes,
        long cacheBytes,
        Duration snapshotAge,
        long logRetentionBytes,
        int maxLevel) {

    /** The bytes that each change of a batch takes in the log, besides its key and value. */
    public static final int CHANGE_BYTES = Frames.HEADER_BYTES;

    /** The longest value that any options allow. */
    public static final int VALUE_BYTES_BOUND = 64 << 20;

    /** The most memtables at once: one that fills, and two that wait for the disk. */
    private static final int MEMTABLES = 3;

    private static final int MEMORY_PARTS = 8;
    private static final long HUNDRED_YEARS_SECONDS = 3_155_760_000L;
    private static final int KIB = 1 << 10;
    private static final int MIB = 1 << 20;
    private static final StoreOptions DEFAULTS = new StoreOptions(
            4 * KIB,
            8 * MIB,
            8 * MIB,
            0,
            32 * MIB,
            32L * MIB,
            100_000,
            256,
            Compression.LZ4,
            16 * MIB,
            Math.min(64L * MIB, Runtime.getRuntime().maxMemory() / 4),
            Duration.ofHours(1),
            0,
            ClusterLevel.HIGHEST);

    public StoreOptions {
        bounds("maxKeyBytes", maxKeyBytes, 1, 65_535);
        bounds("maxValueBytes", maxValueBytes, 1, VALUE_BYTES_BOUND);
        bounds("maxBatchBytes", maxBatchBytes, 1, 64 * MIB);
        if (segmentBytes != 0) {
            bounds("segmentBytes", segmentBytes, 256 * KIB, 1 << 30);
        }
        bounds("memtableBytes", memtableBytes, 64 * KIB, 1 << 30);
        bounds("checkpointBytes", checkpointBytes, 64 * KIB, 1L << 40);
        bounds("checkpointRecords", checkpointRecords, 100, Integer.MAX_VALUE);
        bounds("inlineValueBytes", inlineValueBytes, 0, 4 * KIB);
        bounds("maxPendingBytes", maxPendingBytes, 64 * KIB, 1 << 30);
        bounds("cacheBytes", cacheBytes, 0, 1L << 40);
        bounds("the seconds of snapshotAge", snapshotAge.toSeconds(), 1, HUNDRED_YEARS_SECONDS);
        bounds("logRetentionBytes", logRetentionBytes, 0, Long.MAX_VALUE);
        if (maxLevel < ClusterLevel.BASE) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "maxLevel is " + maxLevel + ", but must be at least " + ClusterLevel.BASE
                            + ", which keeps the way back to version 0.6.0");
        }
        maxLevel = Math.min(maxLevel, ClusterLevel.HIGHEST);
    }

    /** The defaults, as the parameters state them. */
    public static StoreOptions defaults() {
        return DEFAULTS;
    }

    /**
     * Returns these options with the retention that 0 stands for. The engine itself takes 0 to keep nothing.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public StoreOptions withDefaultRetention() {
        return logRetentionBytes == 0 ? withLogRetentionBytes(1L << 30) : this;
    }

    /** The size of a log segment. If none was set, this is 64 MiB, which stores above 32 GiB exceed. */
    @Override
    public int segmentBytes() {
        return segmentBytes == 0 ? 64 * MIB : segmentBytes;
    }

    /** The size up to which segments grow in a very large store. */
    int segmentBytesMax() {
        return segmentBytes == 0 ? 1 << 30 : segmentBytes;
    }

    private static void bounds(String name, long value, long min, long max) {
        if (value < min || value > max) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    name + " is " + value + ", but must lie between " + min + " and " + max);
        }
    }

    /**
     * Divides memory among memtables, pending writes and the block cache. Each of the three memtables gets an eighth,
     * and so do pending writes, but neither gets more than by default. The cache gets the rest.
     *
     * <p>The store also needs heap for the data that it reads or merges at the moment, and 1.25 bytes for each key. On
     * Linux those are outside the heap.
     */
    public StoreOptions withMemory(long bytes) {
        int memtable = Math.clamp(bytes / MEMORY_PARTS, 64 * KIB, DEFAULTS.memtableBytes);
        int pending = Math.clamp(bytes / MEMORY_PARTS, 64 * KIB, DEFAULTS.maxPendingBytes);
        long cache = Math.max(0, bytes - (long) MEMTABLES * memtable - pending);
        return withMemtableBytes(memtable).withMaxPendingBytes(pending).withCacheBytes(cache);
    }

    public StoreOptions withMaxKeyBytes(int bytes) {
        return new StoreOptions(
                bytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withMaxValueBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                bytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withMaxBatchBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                bytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withSegmentBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                bytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withMemtableBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                bytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withCheckpoint(long bytes, int records) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                bytes,
                records,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withInlineValueBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                bytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withCompression(Compression compression) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withMaxPendingBytes(int bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                bytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withCacheBytes(long bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                bytes,
                snapshotAge,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withSnapshotAge(Duration age) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                age,
                logRetentionBytes,
                maxLevel);
    }

    public StoreOptions withLogRetentionBytes(long bytes) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                bytes,
                maxLevel);
    }

    public StoreOptions withMaxLevel(int level) {
        return new StoreOptions(
                maxKeyBytes,
                maxValueBytes,
                maxBatchBytes,
                segmentBytes,
                memtableBytes,
                checkpointBytes,
                checkpointRecords,
                inlineValueBytes,
                compression,
                maxPendingBytes,
                cacheBytes,
                snapshotAge,
                logRetentionBytes,
                level);
    }
}
