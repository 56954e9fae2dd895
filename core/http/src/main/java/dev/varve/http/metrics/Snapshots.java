package dev.varve.http.metrics;

import io.prometheus.metrics.model.snapshots.ClassicHistogramBuckets;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Exemplars;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.HistogramSnapshot.HistogramDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToLongFunction;

/** Creates metric snapshots from numbers that are counted elsewhere. */
public final class Snapshots {

    private Snapshots() {}

    public static MetricSnapshot gauge(String name, String help, double value) {
        return gauge(name, help, value, Labels.EMPTY);
    }

    public static MetricSnapshot gauge(String name, String help, double value, Labels labels) {
        return GaugeSnapshot.builder()
                .name(name)
                .help(help)
                .dataPoint(new GaugeDataPointSnapshot(value, labels, null))
                .build();
    }

    /** One metric for each name: gauges of the same name differ in their labels. */
    public static List<MetricSnapshot> gauges(List<Gauge> gauges) {
        Map<String, GaugeSnapshot.Builder> byName = new LinkedHashMap<>();
        for (Gauge gauge : gauges) {
            byName.computeIfAbsent(
                            gauge.name(),
                            name -> GaugeSnapshot.builder().name(name).help(gauge.help()))
                    .dataPoint(new GaugeDataPointSnapshot((double) gauge.value().getAsLong(), gauge.labels(), null));
        }
        return byName.values().stream()
                .map(builder -> (MetricSnapshot) builder.build())
                .toList();
    }

    /** Creates a gauge that is always 1 and has the information in its label. */
    static MetricSnapshot labelled(String name, String help, String label, String text) {
        return gauge(name, help, 1, Labels.of(label, text));
    }

    public static MetricSnapshot gauge(String name, String help, long value) {
        return gauge(name, help, (double) value);
    }

    public static MetricSnapshot counter(String name, String help, long value) {
        return counter(name, help, (double) value);
    }

    /** Creates a counter that sums the replicas of this node. */
    public static <T> MetricSnapshot counter(String name, String help, ReplicaSums<T> sums, ToLongFunction<T> value) {
        return counter(name, help, sums.count(name, value));
    }

    /** Creates a counter. The name must not end in {@code _total}, which is added. */
    public static MetricSnapshot counter(String name, String help, double value) {
        return CounterSnapshot.builder()
                .name(name)
                .help(help)
                .dataPoint(counterPoint(value, Labels.EMPTY))
                .build();
    }

    public static CounterDataPointSnapshot counterPoint(double value, Labels labels) {
        return new CounterDataPointSnapshot(value, labels, null, 0);
    }

    static HistogramDataPointSnapshot histogramPoint(double[] bounds, long[] counts, double sum, Labels labels) {
        return new HistogramDataPointSnapshot(
                ClassicHistogramBuckets.of(bounds, counts), sum, labels, Exemplars.EMPTY, 0);
    }
}
