package dev.varve.http.metrics;

/**
 * The buckets of all latency histograms. Their bounds range from 50 microseconds, about a read from memory, to 10
 * seconds.
 */
final class LatencyBuckets {

    private static final long[] BOUND_NANOS = {
        50_000L,
        100_000L,
        200_000L,
        500_000L,
        1_000_000L,
        2_000_000L,
        5_000_000L,
        10_000_000L,
        20_000_000L,
        50_000_000L,
        100_000_000L,
        200_000_000L,
        500_000_000L,
        1_000_000_000L,
        2_000_000_000L,
        5_000_000_000L,
        10_000_000_000L
    };

    /** The number of buckets. The last one has no bound. */
    static final int COUNT = BOUND_NANOS.length + 1;

    private LatencyBuckets() {}

    /** Returns the bucket of a latency, which is the first whose bound is not below it. */
    static int of(long nanos) {
        // Linear search, because most requests are in the first few buckets.
        int bucket = 0;
        while (bucket < BOUND_NANOS.length && nanos > BOUND_NANOS[bucket]) {
            bucket++;
        }
        return bucket;
    }

    /** Returns the upper bounds in seconds. The last one is infinite. */
    static double[] boundsSeconds() {
        double[] seconds = new double[COUNT];
        for (int i = 0; i < BOUND_NANOS.length; i++) {
            seconds[i] = BOUND_NANOS[i] / 1e9;
        }
        seconds[COUNT - 1] = Double.POSITIVE_INFINITY;
        return seconds;
    }
}
