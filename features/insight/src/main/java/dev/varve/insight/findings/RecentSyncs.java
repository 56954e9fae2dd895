package dev.varve.insight.findings;

import dev.varve.storage.StoreListener;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/**
 * Keeps the times of some recent fsyncs of the log. It takes at most four a second, so that a short stall does not
 * change their median, whatever the load. Thread-safe.
 */
final class RecentSyncs implements StoreListener {

    private static final int SAMPLES = 15;
    private static final long SPACING_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final long AGE_NANOS_MAX = TimeUnit.MINUTES.toNanos(15);

    /** A larger fsync counts with its time for this many bytes. Otherwise large values would look like a slow disk. */
    private static final long BYTES_MAX = 1 << 20;

    private final Ticker ticker;
    private final long[] durations = new long[SAMPLES];
    private final long[] ends = new long[SAMPLES];
    private long taken;
    private volatile long dueNanos;

    RecentSyncs(Ticker ticker) {
        this.ticker = ticker;
        this.dueNanos = ticker.nanos();
    }

    @Override
    public void synced(long nanos, int writes, long bytes) {
        long now = ticker.nanos();
        if (now - dueNanos >= 0) {
            take(nanos / Math.max(1, bytes / BYTES_MAX), now);
        }
    }

    private synchronized void take(long nanos, long now) {
        int place = (int) (taken++ % SAMPLES);
        durations[place] = nanos;
        ends[place] = now;
        dueNanos = now + SPACING_NANOS;
    }

    /** Returns the times of the last 15 minutes, in nanoseconds and in any order. */
    synchronized long[] nanos() {
        long now = ticker.nanos();
        return IntStream.range(0, (int) Math.min(taken, SAMPLES))
                .filter(place -> now - ends[place] <= AGE_NANOS_MAX)
                .mapToLong(place -> durations[place])
                .toArray();
    }
}
