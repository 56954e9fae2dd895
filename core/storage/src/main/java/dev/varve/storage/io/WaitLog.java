package dev.varve.storage.io;

import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * The last long waits of one kind, such as the fsyncs of a log. They explain afterwards why a request was slow, so fast
 * requests need no measurements of their own. Times are those of a {@link Ticker}. Thread-safe.
 */
public final class WaitLog {

    /** Shorter waits are not kept. They explain little, and would push out the long ones. */
    public static final long NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(1);

    /** Waits with a shorter gap between them are kept as one. */
    private static final long GAP_NANOS = NANOS_MIN / 10;

    private static final long[] NONE = {};

    private final int capacity;

    /** Start and end of each wait, oldest first. The waits do not overlap. */
    private long[] times = NONE;

    private int length;
    private int open;
    private long openedNanos;

    /** Creates a log for the waits of a whole node. */
    public WaitLog() {
        this(512);
    }

    /** @param capacity the most waits that are kept. A full log drops the older half */
    public WaitLog(int capacity) {
        this.capacity = capacity;
    }

    /** Starts a wait. Waits that overlap count as one. */
    public synchronized void begin(long nowNanos) {
        if (open++ == 0) {
            openedNanos = nowNanos;
        }
    }

    /** Ends a wait that {@link #begin} has started. */
    public synchronized void end(long nowNanos) {
        if (--open == 0) {
            add(openedNanos, nowNanos);
        }
    }

    /** Adds a wait that has just ended. */
    public void add(long beginNanos, long endNanos) {
        if (endNanos - beginNanos >= NANOS_MIN) {
            keep(beginNanos, endNanos);
        }
    }

    private synchronized void keep(long beginNanos, long endNanos) {
        long begin = beginNanos;
        long end = endNanos;
        while (length > 0 && begin - times[length - 1] < GAP_NANOS) {
            begin = begin - times[length - 2] < 0 ? begin : times[length - 2];
            end = end - times[length - 1] > 0 ? end : times[length - 1];
            length -= 2;
        }
        if (length == 2 * capacity) {
            int kept = capacity / 2 * 2;
            System.arraycopy(times, length - kept, times, 0, kept);
            length = kept;
        } else if (length == times.length) {
            times = Arrays.copyOf(times, Math.min(2 * capacity, Math.max(8, 2 * length)));
        }
        times[length++] = begin;
        times[length++] = end;
    }

    /** Returns the parts of a period in which something waited. A wait that has not ended yet counts, too. */
    public synchronized Periods during(long fromNanos, long toNanos) {
        int first = length;
        while (first > 0 && times[first - 1] - fromNanos > 0) {
            first -= 2;
        }
        Periods waits = new Periods(Arrays.copyOfRange(times, first, length));
        return (open == 0 ? waits : waits.or(Periods.of(openedNanos, toNanos))).and(Periods.of(fromNanos, toNanos));
    }
}
