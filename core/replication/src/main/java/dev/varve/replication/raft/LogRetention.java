package dev.varve.replication.raft;

import dev.varve.storage.log.Log;
import dev.varve.storage.log.Segment;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Decides when the start of the log is truncated. The log is kept for followers that were disconnected. JRaft truncates
 * it at the checkpoint before the last one. A checkpoint is made for each half of the retained size. So the log has
 * between half of that size and all of it.
 *
 * <p>The replicas of a node count the growth of all their logs. So the size holds for the node, and the oldest entries
 * go first, in whichever log they are. A short log is left alone. Thread-safe.
 */
final class LogRetention {

    private static final long MOST_BYTES = 1L << 30;
    private static final long LEAST_BYTES = 1 << 20;
    private static final int DISK_DIVISOR = 8;

    /** A log is short below the growth between two checkpoints divided by this. 64 such logs add a quarter. */
    private static final int SHORT_DIVISOR = 128;

    /** The log of a hold is truncated after this many looks, half a minute, unless writes have done that before. */
    static final int LOOKS_AFTER_HOLD = 60;

    /** The logs of a node. */
    static final class Logs {
        private final AtomicInteger count = new AtomicInteger();

        /** How much they have grown together. */
        private final AtomicLong grownBytes = new AtomicLong();

        /** The bytes that they had when they were opened, and have not truncated since. */
        private final AtomicLong openedBytes = new AtomicLong();
    }

    private final Logs logs;
    private final long intervalBytes;

    /** The growth of all logs at this one's last checkpoint, or when it was opened. Written under the monitor. */
    private volatile long checkpointAt;

    /** Bytes that the next checkpoint truncates. Written under the monitor. */
    private volatile long olderBytes;

    /** This log's part of {@link Logs#openedBytes}. Guarded by this, like the following field. */
    private long openedBytes;

    private boolean closed;

    /** Bytes since JRaft's last checkpoint, or since the log was opened. */
    private final AtomicLong grown = new AtomicLong();

    /** True while a member catches up from this node. Written under the monitor. */
    private volatile boolean held;

    /** The calls of {@link #exceededByHold} until the log of the last hold is truncated, or 0. Guarded by this. */
    private int looksLeft;

    /**
     * Truncates a newly opened log to half of the retained size. JRaft's first truncation will be at the checkpoint at
     * which the log was opened. So the present entries are removed only after the log has grown by the other half.
     *
     * @param retentionBytes the retained size; 0 keeps everything
     * @param checkpointIndex the last entry of the checkpoint at which the log was opened
     */
    LogRetention(long retentionBytes, Log log, long checkpointIndex, Logs logs) {
        this.intervalBytes = retentionBytes == 0 ? Long.MAX_VALUE / 2 : retentionBytes / 2;
        log.truncatePrefix(Math.min(log.firstOfLast(intervalBytes), checkpointIndex + 1));
        int oldest = log.oldestEntrySegment();
        this.openedBytes = log.segments().ofLog().stream()
                .filter(segment -> oldest >= 0 && segment.number() >= oldest)
                .mapToLong(Segment::end)
                .sum();
        this.olderBytes = openedBytes;
        this.logs = logs;
        this.checkpointAt = logs.grownBytes.get();
        logs.openedBytes.addAndGet(openedBytes);
        logs.count.incrementAndGet();
    }

    /**
     * Returns the default for the retained size: a part of the disk space that the store could use.
     *
     * @param usableBytes free bytes of the disk
     */
    static long byDisk(long usableBytes, Log log) {
        long used = log.segments().all().stream().mapToLong(Segment::end).sum();
        return Math.clamp((usableBytes + used) / DISK_DIVISOR, LEAST_BYTES, MOST_BYTES);
    }

    /** Starts or ends keeping the whole log. */
    synchronized void hold(boolean hold) {
        looksLeft = held ? LOOKS_AFTER_HOLD : looksLeft;
        held = hold;
    }

    /** Reports that the log has grown. Returns true, once for each checkpoint, if a checkpoint is due. */
    boolean exceededBy(long bytes) {
        grown.addAndGet(bytes);
        logs.grownBytes.addAndGet(bytes);
        return hasAged() && beginCheckpoint(false);
    }

    /** Returns true, once for each checkpoint, if one is due because of the node's other logs. */
    synchronized boolean exceededByOthers() {
        return logs.count.get() > 1 && beginCheckpoint(false);
    }

    /**
     * Returns true if a checkpoint is due to truncate what a hold has kept. That takes two checkpoints, and the second
     * one leaves only the log since the first. So it waits for followers that lack a few entries. Must be called at
     * each look.
     */
    synchronized boolean exceededByHold() {
        return !held && looksLeft > 0 && beginCheckpoint(--looksLeft == 0 && olderBytes > 2 * intervalBytes);
    }

    private boolean hasAged() {
        return !held
                && logs.grownBytes.get() - checkpointAt >= intervalBytes
                && (logs.count.get() == 1 || olderBytes + grown.get() >= intervalBytes / SHORT_DIVISOR);
    }

    private synchronized boolean beginCheckpoint(boolean due) {
        // The growth before a restart is unknown. So frequent restarts could let each log keep the whole size.
        boolean surplus = !held
                && logs.openedBytes.get() > 2 * intervalBytes
                && openedBytes > 2 * intervalBytes / Math.max(1, logs.count.get());
        if (!due && !surplus && !hasAged()) {
            return false;
        }
        checkpointAt = logs.grownBytes.get();
        olderBytes = grown.getAndSet(0);
        forgetOpened();
        return true;
    }

    private void forgetOpened() {
        logs.openedBytes.addAndGet(-openedBytes);
        openedBytes = 0;
    }

    /** Removes the log from those of the node. */
    synchronized void close() {
        if (!closed) {
            closed = true;
            forgetOpened();
            logs.count.decrementAndGet();
        }
    }
}
