package dev.varve.bench.peers;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Series;
import java.util.Map;

/**
 * The measurements of one run of a load generator.
 *
 * @param ratePerSecond the answered requests per second
 * @param p50Micros the median of the latencies
 * @param p99Micros the 99th percentile of the latencies
 * @param p999Micros their 99.9th percentile
 */
record Sample(double ratePerSecond, double p50Micros, double p99Micros, double p999Micros) {

    /** The bytes written to the disk per byte of keys and values and per node. */
    static final String DEVICE_BYTES = "deviceBytesPerByte";

    static Sample of(Latencies latencies, double seconds) {
        return new Sample(
                latencies.count() / seconds,
                latencies.percentile(50),
                latencies.percentile(99),
                latencies.percentile(99.9));
    }

    /** Returns the figures by name. */
    Map<String, Double> figures() {
        return Map.of(
                Series.PER_SECOND,
                ratePerSecond,
                Series.P50_MICROS,
                p50Micros,
                Series.P99_MICROS,
                p99Micros,
                Series.P999_MICROS,
                p999Micros);
    }
}
