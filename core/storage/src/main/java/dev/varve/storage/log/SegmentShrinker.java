package dev.varve.storage.log;

import java.io.IOException;
import java.util.Set;

/**
 * Replaces the last segment of the log and the spare one by small ones, while nobody writes. Does nothing
 * while the disk has little free space: entries in the log may rely on the space of the large segments.
 */
public final class SegmentShrinker {

    /** A segment counts as oversized if it is larger than needed by more than this factor. */
    private static final int OVERSIZE = 4;

    private final Log log;
    private final LogWriter writer;
    private final SegmentAllocator allocator;

    public SegmentShrinker(Log log) {
        this.log = log;
        this.writer = log.writer();
        this.allocator = writer.allocator();
    }

    /** True if the last segment is much larger than this size. */
    public boolean isLastOversized(long wantedBytes) {
        return isOversized(writer.active().capacity(), wantedBytes);
    }

    /** True if the spare segment is much larger than this size. */
    public boolean isSpareOversized(long wantedBytes) {
        return isOversized(allocator.spareBytes(), wantedBytes);
    }

    private boolean isOversized(int capacity, long wantedBytes) {
        return capacity / OVERSIZE > Math.max(wantedBytes, allocator.preparedBytes());
    }

    /** What became of an attempt to shrink the last segment. */
    public enum Outcome {
        SHRUNK,
        /** A commit was running, so a later attempt may succeed. */
        BUSY,
        NO_GAIN
    }

    /**
     * Seals a large last segment, and lets the log continue in a small one.
     *
     * @param wantedBytes size of the new segment
     */
    public Outcome shrinkLast(long wantedBytes) throws IOException {
        Segment before = writer.active();
        if (!allocator.fitSpare(wantedBytes, false)) {
            return Outcome.NO_GAIN;
        }
        if (!log.commitLock().tryLock()) { // The commit may wait for the flusher, on whose thread this runs.
            return Outcome.BUSY;
        }
        try {
            log.seal(Set.of(before.id()));
        } finally {
            log.commitLock().unlock();
        }
        return writer.active() != before ? Outcome.SHRUNK : Outcome.NO_GAIN;
    }

    /**
     * Replaces the spare segment by one of this size, which also holds the record that it was {@linkplain
     * LogSpace#prepareFor prepared for}.
     */
    public void shrinkSpare(long wantedBytes) throws IOException {
        var _ = allocator.fitSpare(wantedBytes, true);
    }
}
