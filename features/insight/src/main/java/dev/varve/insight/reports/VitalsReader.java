package dev.varve.insight.reports;

import com.sun.management.OperatingSystemMXBean;
import dev.varve.http.metrics.ProcessUsage;
import dev.varve.http.metrics.SharedBytes;
import dev.varve.http.metrics.Totals;
import dev.varve.http.traffic.GcPauses;
import dev.varve.protocol.HistorySeries;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreStats;
import java.lang.management.ManagementFactory;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the {@link Vitals} of a server. That may wait for the disk. Used by one thread. */
public final class VitalsReader {

    private static final Logger logger = LoggerFactory.getLogger(VitalsReader.class);

    /** Summing up a large store takes time. While nobody writes, its sizes are read only so often. */
    private static final long IDLE_STATS_NANOS = TimeUnit.SECONDS.toNanos(9);

    private final ServedStore served;
    private final LongSupplier ticker;
    private final Supplier<Totals> totals;
    private final Map<HistorySeries, LongSupplier> more;

    /** The last sizes of each store, by its shard. */
    private Map<Integer, Sizes> sizes = Map.of();

    private final SharedBytes shared = new SharedBytes();

    private record Sizes(StoreStats stats, long keptLogBytes, long nanos) {}

    /** Loaded by the first reading, so that it does not delay the start of the server. */
    private static final class Beans {
        static final Object SYSTEM = ManagementFactory.getOperatingSystemMXBean();
    }

    /** Creates the reader. {@code more} has the gauges that neither the store nor the process knows. */
    public VitalsReader(
            ServedStore served, LongSupplier ticker, Supplier<Totals> totals, Map<HistorySeries, LongSupplier> more) {
        this.served = served;
        this.ticker = ticker;
        this.totals = totals;
        this.more = Map.copyOf(more);
    }

    Vitals read() {
        Vitals vitals = new Vitals(
                ticker.getAsLong(),
                totals.get(),
                new EnumMap<>(HistorySeries.class),
                new EnumMap<>(HistorySeries.class),
                new HashMap<>());
        more.forEach((series, gauge) -> vitals.gauges().put(series, (double) gauge.getAsLong()));
        readProcess(vitals);
        try {
            readStore(vitals);
        } catch (StoreException e) {
            logger.debug("The store is being replaced", e);
        }
        return vitals;
    }

    private void readStore(Vitals vitals) {
        ClusterView view = served.view();
        boolean leads = view.cluster() == null || view.node().equals(view.leader());
        vitals.gauges().put(HistorySeries.LEADER, leads ? 1.0 : 0.0);
        vitals.silentLags().putAll(SilentLags.of(view));
        Map<Integer, Sizes> now = new HashMap<>();
        List<Replica> replicas = served.replicas();
        for (Replica replica : replicas) {
            Sizes each = sizes(replica.store(), vitals.nanos());
            now.put(replica.store().state().shard(), each);
            boolean retired = replica.isRetired();
            StoreStats stats = each.stats;
            long delayNanos = stats.flushDelayNanos()
                    + stats.mergeDelayNanos()
                    + stats.spaceDelayNanos()
                    + replica.replicaDelayNanos();
            add(vitals.counters(), HistorySeries.WRITTEN_BYTES, stats.bytesWritten());
            vitals.counters().merge(HistorySeries.WRITE_DELAY, delayNanos / 1e9, Double::sum);
            add(vitals.gauges(), HistorySeries.FILE_BYTES, stats.fileBytes());
            add(vitals.gauges(), HistorySeries.RETIRED_BYTES, retired ? stats.fileBytes() : 0);
            if (!retired) {
                add(vitals.gauges(), HistorySeries.LIVE_BYTES, stats.liveBytes());
                add(vitals.gauges(), HistorySeries.KEPT_LOG_BYTES, each.keptLogBytes);
                add(vitals.gauges(), HistorySeries.LAG, Math.max(0, replica.lag()));
            }
        }
        SharedBytes.Sums linked = shared.of(replicas);
        vitals.gauges().computeIfPresent(HistorySeries.FILE_BYTES, (_, sum) -> Math.max(0, sum - linked.all()));
        vitals.gauges()
                .computeIfPresent(HistorySeries.RETIRED_BYTES, (_, sum) -> Math.max(0, sum - linked.ofRetired()));
        sizes = now;
    }

    private Sizes sizes(Store store, long nanos) {
        Sizes known = sizes.get(store.state().shard());
        return known != null && known.stats.revision() == store.revision() && nanos - known.nanos < IDLE_STATS_NANOS
                ? known
                : new Sizes(store.stats(), store.state().keptLogBytes(), nanos);
    }

    private static void add(Map<HistorySeries, Double> sums, HistorySeries series, long value) {
        sums.merge(series, (double) value, Double::sum);
    }

    private void readProcess(Vitals vitals) {
        Runtime runtime = Runtime.getRuntime();
        vitals.gauges().put(HistorySeries.HEAP_BYTES, (double) (runtime.totalMemory() - runtime.freeMemory()));
        vitals.gauges().put(HistorySeries.RESIDENT_BYTES, ProcessUsage.residentBytes());
        if (Beans.SYSTEM instanceof OperatingSystemMXBean system) {
            vitals.counters().put(HistorySeries.PROCESSOR, system.getProcessCpuTime() / 1e9);
        }
        vitals.counters().put(HistorySeries.GC_PAUSE, GcPauses.jvmMillis() / 1e3);
    }
}
