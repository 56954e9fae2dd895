package dev.varve.http.metrics;

import dev.varve.protocol.ErrorCode;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Sums the request metrics of all event loops. */
final class RequestMetrics {

    /** The errors for which packaging/monitoring/alarms.yml has an alarm. */
    private static final Set<ErrorCode> ALARMING = EnumSet.of(
            ErrorCode.CORRUPTION,
            ErrorCode.DISK_FULL,
            ErrorCode.INTERNAL,
            ErrorCode.LOG_FAILED,
            ErrorCode.NO_LEADER,
            ErrorCode.OUTCOME_UNKNOWN);

    private RequestMetrics() {}

    static List<MetricSnapshot> collect(List<LoopMetrics> loops) {
        CounterSnapshot.Builder requests = CounterSnapshot.builder()
                .name("varve_requests")
                .help("Answered requests by operation and outcome, which is ok or the code of the error.");
        HistogramSnapshot.Builder latencies = HistogramSnapshot.builder()
                .name("varve_request_duration_seconds")
                .help("Time from the head of a request to its answer, by operation.");
        for (OperationKind kind : OperationKind.values()) {
            outcomes(kind, loops)
                    .forEach((outcome, count) -> requests.dataPoint(
                            Snapshots.counterPoint(count, Labels.of("operation", kind.label(), "outcome", outcome))));
            long[] counts = new long[LatencyBuckets.COUNT];
            long nanos = 0;
            for (LoopMetrics loop : loops) {
                for (int bucket = 0; bucket < counts.length; bucket++) {
                    counts[bucket] += loop.of(kind).bucket(bucket);
                }
                nanos += loop.of(kind).nanos();
            }
            latencies.dataPoint(Snapshots.histogramPoint(
                    LatencyBuckets.boundsSeconds(), counts, nanos / 1e9, Labels.of("operation", kind.label())));
        }
        return List.of(
                requests.build(),
                latencies.build(),
                Snapshots.counter(
                        "varve_plain_requests",
                        "Answered requests that came without TLS, including probes.",
                        loops.stream().mapToLong(LoopMetrics::plain).sum()),
                Snapshots.counter(
                        "varve_anonymous_requests",
                        "Requests that came without a secret. Those that never need one, such as probes, do not count.",
                        loops.stream().mapToLong(LoopMetrics::anonymous).sum()));
    }

    /**
     * Returns the counts by outcome. Two errors may share a code. Errors that never happened are omitted, except those
     * with an alarm, because Prometheus detects an increase only if it has seen an earlier value.
     */
    private static Map<String, Long> outcomes(OperationKind kind, List<LoopMetrics> loops) {
        Map<String, Long> counts = new TreeMap<>();
        counts.put("ok", sum(kind, null, loops));
        for (ErrorCode error : ErrorCode.values()) {
            long count = sum(kind, error, loops);
            if (count > 0 || ALARMING.contains(error)) {
                counts.merge(error.code(), count, Long::sum);
            }
        }
        return counts;
    }

    private static long sum(OperationKind kind, @Nullable ErrorCode error, List<LoopMetrics> loops) {
        long sum = 0;
        for (LoopMetrics loop : loops) {
            sum += loop.of(kind).count(error);
        }
        return sum;
    }
}
