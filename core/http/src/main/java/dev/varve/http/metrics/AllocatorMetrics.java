package dev.varve.http.metrics;

import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.Locale;
import java.util.function.ToLongFunction;

/** The counters of the node's {@link Allocator}, for each purpose. */
final class AllocatorMetrics {

    private AllocatorMetrics() {}

    static List<MetricSnapshot> collect(Allocator allocator) {
        CounterSnapshot.Builder refusals = CounterSnapshot.builder()
                .name("varve_allocator_refusals")
                .help("Charges that found no free memory. Most of them wait, and try again.");
        for (Purpose purpose : Purpose.values()) {
            refusals.dataPoint(Snapshots.counterPoint((double) allocator.refusals(purpose), label(purpose)));
        }
        return List.of(
                gauge("varve_allocator_used_bytes", "Heap that is charged for large buffers.", allocator::usedBytes),
                gauge(
                        "varve_allocator_limit_bytes",
                        "The share of the heap for a purpose. It can use more while others leave room.",
                        allocator::sureBytes),
                gauge("varve_allocator_waiting", "Requests and tasks that wait for memory.", allocator::waiting),
                refusals.build());
    }

    private static MetricSnapshot gauge(String name, String help, ToLongFunction<Purpose> value) {
        GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name(name).help(help);
        for (Purpose purpose : Purpose.values()) {
            gauge.dataPoint(new GaugeDataPointSnapshot((double) value.applyAsLong(purpose), label(purpose), null));
        }
        return gauge.build();
    }

    private static Labels label(Purpose purpose) {
        return Labels.of("purpose", purpose.name().toLowerCase(Locale.ROOT));
    }
}
