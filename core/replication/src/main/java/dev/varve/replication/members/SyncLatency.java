package dev.varve.replication.members;

import dev.varve.storage.StoreListener;
import dev.varve.storage.io.Ticker;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;

/**
 * Measures how long the fsyncs of this node's log took in the last {@value #SECONDS} seconds. Each second has a
 * histogram, whose bucket bounds are a quarter of a power of two apart. Thread-safe.
 */
public final class SyncLatency implements StoreListener {

    static final int SECONDS = 5;

    /**
     * Fewer fsyncs give no percentile. The number is low because a disk that needs a second for each has only a few.
     */
    static final int SYNCS_MIN = 3;

    private static final int STEPS = 4;
    private static final int BUCKETS = STEPS * 40;

    private final Ticker ticker;

    /**
     * The histograms, each at its second modulo {@value #SECONDS}. An old one is cleared when its place is used again.
     */
    private final int[][] counts = new int[SECONDS][BUCKETS];

    private final long[] seconds = new long[SECONDS];

    public SyncLatency(Ticker ticker) {
        this.ticker = ticker;
        Arrays.fill(seconds, Long.MIN_VALUE);
    }

    @Override
    public synchronized void synced(long nanos, int writes, long bytes) {
        long second = second();
        int place = Math.floorMod(second, SECONDS);
        if (seconds[place] != second) {
            seconds[place] = second;
            Arrays.fill(counts[place], 0);
        }
        counts[place][bucket(TimeUnit.NANOSECONDS.toMicros(nanos))]++;
    }

    private long second() {
        return Math.floorDiv(ticker.nanos(), TimeUnit.SECONDS.toNanos(1));
    }

    /**
     * Returns the bucket of a duration. Bucket b starts at {@code (4 + b % 4) << (b / 4)} quarters of a microsecond.
     */
    private static int bucket(long micros) {
        long quarters = Math.max(STEPS, STEPS * micros);
        int power = Long.SIZE - 1 - Long.numberOfLeadingZeros(quarters / STEPS);
        int step = (int) ((quarters >>> power) - STEPS);
        return Math.min(BUCKETS - 1, STEPS * power + step);
    }

    private static long micros(int bucket) {
        return ((STEPS + bucket % STEPS) * (1L << (bucket / STEPS))) / STEPS;
    }

    /**
     * Returns the 99th percentile of the last seconds, in microseconds. It is at most a quarter too small.
     *
     * @return 0 if there were fewer than {@value #SYNCS_MIN} fsyncs
     */
    public synchronized long p99Micros() {
        long oldest = second() - SECONDS + 1;
        int[] sums = new int[BUCKETS];
        int total = 0;
        for (int place = 0; place < SECONDS; place++) {
            for (int bucket = 0; bucket < BUCKETS && seconds[place] >= oldest; bucket++) {
                sums[bucket] += counts[place][bucket];
                total += counts[place][bucket];
            }
        }
        if (total < SYNCS_MIN) {
            return 0;
        }
        int above = total / 100;
        for (int bucket = BUCKETS - 1; bucket >= 0; bucket--) {
            above -= sums[bucket];
            if (above < 0) {
                return micros(bucket);
            }
        }
        throw new IllegalStateException("the buckets of " + total + " syncs are empty");
    }
}
