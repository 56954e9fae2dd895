package dev.varve.http.metrics;

import com.sun.management.UnixOperatingSystemMXBean;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.lang.management.BufferPoolMXBean;
import java.lang.management.GarbageCollectorMXBean;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.util.List;

/** The metrics of the JVM and its process: memory, garbage collections, threads, and open files. */
final class JvmMetrics {

    private JvmMetrics() {}

    static List<MetricSnapshot> collect() {
        MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
        GaugeSnapshot.Builder used = GaugeSnapshot.builder()
                .name("jvm_memory_used_bytes")
                .help("Memory in use: heap, nonheap, and buffers outside both.");
        used.dataPoint(point(memory.getHeapMemoryUsage().getUsed(), "heap"));
        used.dataPoint(point(memory.getNonHeapMemoryUsage().getUsed(), "nonheap"));
        for (BufferPoolMXBean pool : ManagementFactory.getPlatformMXBeans(BufferPoolMXBean.class)) {
            used.dataPoint(point(pool.getMemoryUsed(), "buffers " + pool.getName()));
        }
        CounterSnapshot.Builder collections =
                CounterSnapshot.builder().name("jvm_gc_collections").help("Garbage collections.");
        CounterSnapshot.Builder seconds =
                CounterSnapshot.builder().name("jvm_gc_seconds").help("Time spent in garbage collections.");
        for (GarbageCollectorMXBean collector : ManagementFactory.getGarbageCollectorMXBeans()) {
            Labels labels = Labels.of("gc", collector.getName());
            collections.dataPoint(Snapshots.counterPoint((double) Math.max(0, collector.getCollectionCount()), labels));
            seconds.dataPoint(Snapshots.counterPoint(Math.max(0, collector.getCollectionTime()) / 1e3, labels));
        }
        UnixOperatingSystemMXBean system =
                ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix ? unix : null;
        return List.of(
                used.build(),
                Snapshots.gauge(
                        "jvm_memory_heap_max_bytes",
                        "Maximum size of the heap.",
                        memory.getHeapMemoryUsage().getMax()),
                collections.build(),
                seconds.build(),
                Snapshots.gauge(
                        "jvm_threads",
                        "Live threads.",
                        ManagementFactory.getThreadMXBean().getThreadCount()),
                Snapshots.gauge(
                        "process_open_fds",
                        "Open files and connections.",
                        system == null ? 0 : system.getOpenFileDescriptorCount()),
                Snapshots.gauge(
                        "process_max_fds",
                        "Maximum number of open files and connections.",
                        system == null ? 0 : system.getMaxFileDescriptorCount()),
                Snapshots.gauge(
                        "process_start_time_seconds",
                        "Start time of the process, in seconds since 1970.",
                        ManagementFactory.getRuntimeMXBean().getStartTime() / 1e3));
    }

    private static GaugeDataPointSnapshot point(long bytes, String area) {
        return new GaugeDataPointSnapshot((double) bytes, Labels.of("area", area), null);
    }
}
