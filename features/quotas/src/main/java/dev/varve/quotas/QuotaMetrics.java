package dev.varve.quotas;

import dev.varve.http.metrics.Snapshots;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.function.ToLongFunction;

/** The metrics of the quotas, if there are any. A label has the id of a quota, since its prefix is not for everyone. */
public final class QuotaMetrics {

    private QuotaMetrics() {}

    public static List<MetricSnapshot> collect(QuotaAdmin quotas) {
        List<QuotaUse> uses = quotas.uses();
        if (uses.isEmpty()) {
            return List.of();
        }
        return List.of(
                gauge(
                        "varve_quota_max_bytes",
                        "The limit of a quota.",
                        uses,
                        use -> use.quota().maxBytes()),
                gauge(
                        "varve_quota_used_bytes",
                        "Estimated bytes of the keys under a quota, in the whole cluster.",
                        uses.stream().filter(QuotaUse::isCounted).toList(),
                        QuotaUse::bytes),
                gauge(
                        "varve_quota_evictable_bytes",
                        "The part of the used bytes of a quota that eviction can free.",
                        uses.stream().filter(QuotaUse::isCounted).toList(),
                        QuotaUse::evictableBytes),
                counter(
                        "varve_quota_evicted_keys",
                        "Keys that this node has evicted.",
                        uses,
                        QuotaMeter.Tally::evictedKeys),
                counter(
                        "varve_quota_refused_writes",
                        "Writes that this node has refused because of a quota.",
                        uses,
                        QuotaMeter.Tally::refusedWrites),
                counter(
                        "varve_quota_slowed_writes",
                        "Writes that have waited on this node for a count or an eviction.",
                        uses,
                        QuotaMeter.Tally::slowedWrites),
                Snapshots.gauge(
                        "varve_quota_reads_bytes",
                        "Memory in which this node notes the last reads of the keys that can be evicted.",
                        quotas.readsBytes()));
    }

    private static MetricSnapshot gauge(String name, String help, List<QuotaUse> uses, ToLongFunction<QuotaUse> value) {
        GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name(name).help(help);
        for (QuotaUse use : uses) {
            gauge.dataPoint(new GaugeDataPointSnapshot((double) value.applyAsLong(use), labels(use), null));
        }
        return gauge.build();
    }

    private static MetricSnapshot counter(
            String name, String help, List<QuotaUse> uses, ToLongFunction<QuotaMeter.Tally> value) {
        CounterSnapshot.Builder counter = CounterSnapshot.builder().name(name).help(help);
        for (QuotaUse use : uses) {
            counter.dataPoint(Snapshots.counterPoint((double) value.applyAsLong(use.own()), labels(use)));
        }
        return counter.build();
    }

    private static Labels labels(QuotaUse use) {
        Quota quota = use.quota();
        return Labels.of(
                "quota",
                Integer.toString(quota.id()),
                "when_full",
                quota.whenFull().text());
    }
}
