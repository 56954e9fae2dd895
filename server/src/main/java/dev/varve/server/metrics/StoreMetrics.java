package dev.varve.server.metrics;

import dev.varve.storage.Health;
import dev.varve.storage.KeyCacheStats;
import dev.varve.storage.ScrubStatus;
import dev.varve.storage.Store;
import dev.varve.storage.StoreStats;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;

/** The metrics of the store. */
final class StoreMetrics {

    private StoreMetrics() {}

    static List<MetricSnapshot> collect(Store store) {
        StoreStats stats = store.stats();
        KeyCacheStats keys = store.reader().keyCache();
        ScrubStatus scrub = store.scrubStatus();
        boolean ready = store.health().state() == Health.State.OK;
        return List.of(
                Snapshots.gauge("varve_ready", "1 if the store takes writes, else 0.", ready ? 1L : 0L),
                Snapshots.gauge("varve_revision", "Revision of the last visible write.", stats.revision()),
                Snapshots.counter("varve_writes", "Committed client writes.", stats.writes()),
                Snapshots.counter("varve_mutations", "Committed changes of keys.", stats.mutations()),
                Snapshots.counter(
                        "varve_written_bytes", "Bytes of keys and values in committed writes.", stats.bytesWritten()),
                Snapshots.gauge("varve_pending_writes", "Writes that are not committed yet.", stats.pendingWrites()),
                Snapshots.gauge(
                        "varve_pending_bytes",
                        "Bytes of log in writes that are not committed yet.",
                        stats.pendingBytes()),
                Snapshots.gauge("varve_log_segments", "Files of the log.", stats.logSegments()),
                Snapshots.gauge("varve_log_bytes", "Bytes of records in the log.", stats.logBytes()),
                Snapshots.gauge("varve_tables", "Sorted tables.", stats.tables()),
                Snapshots.gauge("varve_table_bytes", "Bytes in sorted tables.", stats.tableBytes()),
                Snapshots.counter("varve_compactions", "Merges of tables.", stats.compactions()),
                Snapshots.counter(
                        "varve_compacted_bytes", "Bytes of tables written by merges.", stats.compactedBytes()),
                writeDelays(stats),
                Snapshots.gauge(
                        "varve_damaged_tables",
                        "Tables that are not merged because they are damaged.",
                        stats.damagedTables()),
                Snapshots.gauge(
                        "varve_damaged_places",
                        "Damaged places in files.",
                        scrub.damages().size()),
                Snapshots.counter("varve_damage_found", "Damaged places found.", scrub.found()),
                Snapshots.counter("varve_damage_repaired", "Damaged places repaired.", scrub.repaired()),
                Snapshots.counter("varve_scrubs", "Completed scrubs of all files.", scrub.passes()),
                Snapshots.gauge(
                        "varve_value_segments",
                        "Value segments, which are files of values that were moved out of the log.",
                        stats.valueSegments()),
                Snapshots.gauge("varve_value_bytes", "Bytes in value segments.", stats.valueBytes()),
                Snapshots.counter(
                        "varve_moved_bytes",
                        "Bytes of values moved to other files to reclaim space.",
                        stats.movedBytes()),
                Snapshots.gauge("varve_file_bytes", "Bytes of log, value segments and tables.", stats.fileBytes()),
                Snapshots.gauge("varve_live_bytes", "Bytes of live data, as it was written.", stats.liveBytes()),
                Snapshots.gauge(
                        "varve_space_amplification",
                        "Ratio of the size of all files to the live data.",
                        stats.spaceAmplification()),
                Snapshots.gauge("varve_collected_segments", "Files whose space is being reclaimed.", stats.victims()),
                Snapshots.gauge(
                        "varve_uncollectable_segments",
                        "Files whose space cannot be reclaimed because they are damaged.",
                        stats.uncollectable()),
                Snapshots.gauge("varve_memtable_bytes", "Bytes in memtables.", stats.memtableBytes()),
                Snapshots.counter("varve_cache_hits", "Table blocks found in the cache.", stats.cacheHits()),
                Snapshots.counter("varve_cache_misses", "Table blocks read from files.", stats.cacheMisses()),
                Snapshots.gauge("varve_cache_bytes", "Bytes of table blocks in the cache.", stats.cacheBytes()),
                Snapshots.counter("varve_key_cache_hits", "Lookups answered by the cache of hot keys.", keys.hits()),
                Snapshots.counter("varve_key_cache_misses", "Lookups in memtables and tables.", keys.misses()),
                Snapshots.gauge("varve_key_cache_bytes", "Bytes of the cache that hold hot keys.", keys.bytes()),
                Snapshots.gauge("varve_open_snapshots", "Open snapshots and cursors.", stats.openSnapshots()),
                Snapshots.gauge("varve_open_seconds", "Time taken to open the store.", stats.openNanos() / 1e9));
    }

    private static MetricSnapshot writeDelays(StoreStats stats) {
        return CounterSnapshot.builder()
                .name("varve_write_delay_seconds")
                .help("Time for which writers were delayed because flushes, merges or space reclamation were behind.")
                .dataPoint(delay("flush", stats.flushDelayNanos()))
                .dataPoint(delay("merge", stats.mergeDelayNanos()))
                .dataPoint(delay("space", stats.spaceDelayNanos()))
                .build();
    }

    private static CounterDataPointSnapshot delay(String reason, long nanos) {
        return Snapshots.counterPoint(nanos / 1e9, Labels.of("reason", reason));
    }
}
