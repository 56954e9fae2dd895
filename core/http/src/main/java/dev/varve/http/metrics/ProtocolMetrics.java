package dev.varve.http.metrics;

import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;

/** The requests of one protocol on one event loop, by command. Only that loop writes; any thread may read. */
public final class ProtocolMetrics {

    /** The name of all commands and routes that the server does not have. */
    public static final String UNKNOWN = "unknown";

    private final AtomicLongArray buckets = new AtomicLongArray(LatencyBuckets.COUNT);
    private final AtomicLong nanos = new AtomicLong();
    private final AtomicLong slow = new AtomicLong();
    private final Map<String, CommandCounter> byName = new ConcurrentHashMap<>();
    private final IdentityHashMap<Object, CommandCounter> byIdentity = new IdentityHashMap<>();

    void answered(int bucket, long latencyNanos) {
        buckets.lazySet(bucket, buckets.getPlain(bucket) + 1);
        nanos.lazySet(nanos.getPlain() + latencyNanos);
    }

    /** Counts a request that was slow. */
    public void wasSlow() {
        slow.lazySet(slow.getPlain() + 1);
    }

    /**
     * Returns the counter of a command.
     *
     * @param command a constant of the server, never something that a client has sent. That bounds the series
     * @param name returns its label, when it is first used
     */
    public <T> CommandCounter command(T command, Function<T, String> name) {
        CommandCounter counter = byIdentity.get(command);
        if (counter == null) {
            counter = byName.computeIfAbsent(name.apply(command), CommandCounter::new);
            byIdentity.put(command, counter);
        }
        return counter;
    }

    /** Returns the counts of all loops, by the name of the command. */
    public static SortedMap<String, CommandCounter.Counts> commands(List<LoopMetrics> loops, Protocol protocol) {
        SortedMap<String, CommandCounter.Counts> sums = new TreeMap<>();
        for (LoopMetrics loop : loops) {
            loop.of(protocol)
                    .byName
                    .forEach((name, counter) -> sums.merge(name, counter.counts(), CommandCounter.Counts::plus));
        }
        return sums;
    }

    static List<MetricSnapshot> collect(List<LoopMetrics> loops) {
        HistogramSnapshot.Builder latencies = HistogramSnapshot.builder()
                .name("varve_protocol_request_duration_seconds")
                .help("Time from the head of a request to its answer, by protocol.");
        CounterSnapshot.Builder slow = counter("varve_slow_requests", "Requests that took longer than --slow-request.");
        CounterSnapshot.Builder answered = counter("varve_commands", "Answered requests by command or route.");
        CounterSnapshot.Builder errors = counter(
                "varve_command_errors", "Requests that were answered with an error, including 404 and 412 of HTTP.");
        CounterSnapshot.Builder seconds = counter("varve_command_seconds", "Sum of the times of answered requests.");
        for (Protocol protocol : Protocol.values()) {
            Labels labels = Labels.of("protocol", protocol.label());
            long[] counts = new long[LatencyBuckets.COUNT];
            long nanos = 0;
            long slowCount = 0;
            for (LoopMetrics loop : loops) {
                ProtocolMetrics metrics = loop.of(protocol);
                for (int bucket = 0; bucket < counts.length; bucket++) {
                    counts[bucket] += metrics.buckets.get(bucket);
                }
                nanos += metrics.nanos.get();
                slowCount += metrics.slow.get();
            }
            latencies.dataPoint(Snapshots.histogramPoint(LatencyBuckets.boundsSeconds(), counts, nanos / 1e9, labels));
            slow.dataPoint(Snapshots.counterPoint((double) slowCount, labels));
            commands(loops, protocol).forEach((name, sum) -> {
                Labels both = labels.add("command", name);
                answered.dataPoint(Snapshots.counterPoint((double) (sum.carriedOut() + sum.rejected()), both));
                errors.dataPoint(Snapshots.counterPoint((double) (sum.failed() + sum.rejected()), both));
                seconds.dataPoint(Snapshots.counterPoint(sum.nanos() / 1e9, both));
            });
        }
        return List.of(latencies.build(), slow.build(), answered.build(), errors.build(), seconds.build());
    }

    private static CounterSnapshot.Builder counter(String name, String help) {
        return CounterSnapshot.builder().name(name).help(help);
    }
}
