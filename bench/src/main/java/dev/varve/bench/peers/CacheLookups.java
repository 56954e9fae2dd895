package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The lookups that the cache of hot keys has answered and missed since a Varve server started. */
record CacheLookups(double hits, double misses) {

    /** The percentage of a workload's lookups that the cache of hot keys did not answer. */
    static final String MISS_PERCENT = "cacheMissPercent";

    /** With this percentage of misses, a row does not measure reads from memory. */
    private static final int IN_MEMORY_PERCENT_MAX = 2;

    /** Returns why the figures of a workload are not those of reads from memory, or null if they are. */
    static @Nullable String problemInMemory(Map<String, Double> figures) {
        double missed = figures.getOrDefault(MISS_PERCENT, 0.0);
        return missed < IN_MEMORY_PERCENT_MAX
                ? null
                : Report.decimal(missed) + " % of the lookups missed the cache, but a row in memory must stay below "
                        + IN_MEMORY_PERCENT_MAX + " %. If the keys do not fit into the cache, lower --keys.";
    }

    /** Reads the metrics of a server. A peer has no lookups. */
    static CacheLookups of(Processes processes, RedisService service) {
        return parse(MetricsText.of(processes, service).text());
    }

    static CacheLookups parse(String metrics) {
        MetricsText page = new MetricsText(metrics);
        return new CacheLookups(
                page.values("varve_key_cache_hits_total").sum(),
                page.values("varve_key_cache_misses_total").sum());
    }

    /** Returns the figure {@link #MISS_PERCENT} of the lookups since an earlier moment, if there were any. */
    Map<String, Double> since(CacheLookups earlier) {
        double missed = misses - earlier.misses;
        double all = missed + hits - earlier.hits;
        return all > 0 ? Map.of(MISS_PERCENT, 100 * missed / all) : Map.of();
    }
}
