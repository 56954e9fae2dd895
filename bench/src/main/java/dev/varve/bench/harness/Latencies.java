package dev.varve.bench.harness;

import java.util.Map;
import org.HdrHistogram.Histogram;

/**
 * The latencies of one measurement. All load generators of a comparison compute their percentiles here, so that the
 * columns of a table follow one rule. Not thread-safe.
 */
public final class Latencies {

    /** The rule for clients that send a request when they have the answer to their last one. */
    public static final String PLAIN_RULE = "plain, by nearest rank. Each request counts once, from its sending."
            + " Nothing is added for requests that a waiting client did not send";

    /** The rule for clients that send at a fixed rate. */
    public static final String DUE_RULE =
            "by nearest rank. Each request counts once, from the moment at which it was due";

    /** The latency of the slowest request. */
    public static final String SLOWEST_MICROS = "slowestMicros";

    private final Histogram micros = new Histogram(3);

    public void add(long latencyMicros, long count) {
        micros.recordValueWithCount(latencyMicros, count);
    }

    public long count() {
        return micros.getTotalCount();
    }

    /** Returns the least latency that the given percentage of the requests did not exceed, to three digits. */
    public double percentile(double percent) {
        return (double) micros.getValueAtPercentile(percent);
    }

    /** Returns the percentiles and the maximum by name. */
    public Map<String, Double> figures() {
        return Map.of(
                Series.P50_MICROS,
                percentile(50),
                Series.P99_MICROS,
                percentile(99),
                Series.P999_MICROS,
                percentile(99.9),
                SLOWEST_MICROS,
                percentile(100));
    }
}
