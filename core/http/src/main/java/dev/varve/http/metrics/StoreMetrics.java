package dev.varve.http.metrics;

import dev.varve.storage.StoreStats;
import dev.varve.storage.io.WriteStalls;
import io.prometheus.metrics.model.snapshots.CounterSnapshot;
import io.prometheus.metrics.model.snapshots.CounterSnapshot.CounterDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.function.ToLongBiFunction;
import java.util.function.ToLongFunction;

/** The metrics of the store, or the sums of all stores of a node with shards. */
final class StoreMetrics {

    private StoreMetrics() {}

    /** @param sharedBytes see {@link SharedBytes} */
    static List<MetricSnapshot> collect(ReplicaSums<ReplicaFigures> sums, long sharedBytes) {
        StoreStats node = sums.root().store();
        boolean ready = sums.all().allMatch(ReplicaFigures::takesWrites);
        long fileBytes = Math.max(0, sums.sum(each -> each.store().fileBytes()) - sharedBytes);
        long liveBytes = sums.sum(each -> each.retired() ? 0 : each.store().liveBytes());
        return List.of(
                Snapshots.gauge("varve_ready", "1 if the store takes writes, else 0.", ready ? 1L : 0L),
                Snapshots.gauge(
                        "varve_revision",
                        "Revision of the last visible write; with shards, the highest one on this node.",
                        sums.max(each -> each.store().revision())),
                Snapshots.counter(
                        "varve_writes",
                        "Committed client writes.",
                        sums,
                        each -> each.store().writes()),
                Snapshots.counter(
                        "varve_mutations",
                        "Committed changes of keys.",
                        sums,
                        each -> each.store().mutations()),
                Snapshots.counter(
                        "varve_written_bytes",
                        "Bytes of keys and values in committed writes.",
                        sums,
                        each -> each.store().bytesWritten()),
                Snapshots.gauge(
                        "varve_pending_writes",
                        "Writes that are not committed yet.",
                        sums.sum(each -> each.store().pendingWrites())),
                Snapshots.gauge(
                        "varve_pending_bytes",
                        "Bytes of log in writes that are not committed yet.",
                        sums.sum(each -> each.store().pendingBytes())),
                Snapshots.gauge(
                        "varve_log_segments",
                        "Files of the log.",
                        sums.sum(each -> each.store().logSegments())),
                Snapshots.gauge(
                        "varve_log_bytes",
                        "Bytes of records in the log.",
                        sums.sum(each -> each.store().logBytes())),
                Snapshots.gauge(
                        "varve_tables",
                        "Sorted tables.",
                        sums.sum(each -> each.store().tables())),
                Snapshots.gauge(
                        "varve_table_bytes",
                        "Bytes in sorted tables.",
                        sums.sum(each -> each.store().tableBytes())),
                Snapshots.counter(
                        "varve_compactions",
                        "Merges of tables.",
                        sums,
                        each -> each.store().compactions()),
                Snapshots.counter(
                        "varve_compacted_bytes",
                        "Bytes of tables written by merges.",
                        sums,
                        each -> each.store().compactedBytes()),
                writeDelays(sums),
                stalls(sums, "varve_write_stalls", "Times that all writes stood still.", WriteStalls::count, 1),
                stalls(
                        sums,
                        "varve_write_stall_seconds",
                        "Time for which all writes stood still.",
                        WriteStalls::nanos,
                        1e9),
                Snapshots.gauge(
                        "varve_damaged_tables",
                        "Tables that are not merged because they are damaged.",
                        sums.sum(each -> each.store().damagedTables())),
                Snapshots.gauge(
                        "varve_damaged_places",
                        "Damaged places in files.",
                        sums.sum(each -> each.scrub().damages().size())),
                Snapshots.counter(
                        "varve_damage_found",
                        "Damaged places found.",
                        sums,
                        each -> each.scrub().found()),
                Snapshots.counter(
                        "varve_damage_repaired",
                        "Damaged places repaired.",
                        sums,
                        each -> each.scrub().repaired()),
                Snapshots.counter(
                        "varve_scrubs",
                        "Completed scrubs of all files.",
                        sums,
                        each -> each.scrub().passes()),
                Snapshots.gauge(
                        "varve_value_segments",
                        "Value segments, which are files of values that were moved out of the log.",
                        sums.sum(each -> each.store().valueSegments())),
                Snapshots.gauge(
                        "varve_value_bytes",
                        "Bytes in value segments.",
                        sums.sum(each -> each.store().valueBytes())),
                Snapshots.counter(
                        "varve_moved_bytes",
                        "Bytes of values moved to other files to reclaim space.",
                        sums,
                        each -> each.store().movedBytes()),
                Snapshots.gauge("varve_file_bytes", "Bytes of log, value segments and tables.", fileBytes),
                Snapshots.gauge(
                        "varve_live_bytes",
                        "Bytes of live data before compression, including kept log and old values that no merge has dropped yet.",
                        liveBytes),
                Snapshots.gauge(
                        "varve_space_amplification",
                        "Ratio of the size of all files to the live data. Retired shards raise it until they are deleted.",
                        liveBytes == 0 ? 1 : (double) fileBytes / liveBytes),
                Snapshots.gauge(
                        "varve_collected_segments",
                        "Files whose space is being reclaimed.",
                        sums.sum(each -> each.store().victims())),
                Snapshots.gauge(
                        "varve_uncollectable_segments",
                        "Files whose space cannot be reclaimed because they are damaged.",
                        sums.sum(each -> each.store().uncollectable())),
                Snapshots.gauge(
                        "varve_memtable_bytes",
                        "Bytes in memtables.",
                        sums.sum(each -> each.store().memtableBytes())),
                Snapshots.counter("varve_cache_hits", "Table blocks found in the cache.", node.cacheHits()),
                Snapshots.counter("varve_cache_misses", "Table blocks read from files.", node.cacheMisses()),
                Snapshots.gauge("varve_cache_bytes", "Bytes of table blocks in the cache.", node.cacheBytes()),
                Snapshots.counter(
                        "varve_key_cache_hits",
                        "Lookups answered by the cache of hot keys.",
                        sums,
                        each -> each.keys().hits()),
                Snapshots.counter(
                        "varve_key_cache_misses",
                        "Lookups in memtables and tables.",
                        sums,
                        each -> each.keys().misses()),
                Snapshots.gauge(
                        "varve_key_cache_bytes",
                        "Bytes of the cache that hold hot keys.",
                        sums.sum(each -> each.keys().bytes())),
                Snapshots.gauge(
                        "varve_open_snapshots",
                        "Open snapshots and cursors.",
                        sums.sum(each -> each.store().openSnapshots())),
                Snapshots.gauge(
                        "varve_oldest_reader_age_seconds",
                        "Age of the oldest snapshot or cursor that keeps replaced or deleted data; 0 without one.",
                        sums.max(each -> each.store().oldestReaderNanos()) / 1e9),
                Snapshots.gauge("varve_open_seconds", "Time taken to open the store.", node.openNanos() / 1e9));
    }

    private static MetricSnapshot writeDelays(ReplicaSums<ReplicaFigures> sums) {
        return CounterSnapshot.builder()
                .name("varve_write_delay_seconds")
                .help(
                        "Time for which writers were delayed because flushes, merges, space reclamation or other nodes were behind.")
                .dataPoint(delay(sums, "flush", each -> each.store().flushDelayNanos()))
                .dataPoint(delay(sums, "merge", each -> each.store().mergeDelayNanos()))
                .dataPoint(delay(sums, "space", each -> each.store().spaceDelayNanos()))
                .dataPoint(delay(sums, "replica", ReplicaFigures::replicaDelayNanos))
                .build();
    }

    private static MetricSnapshot stalls(
            ReplicaSums<ReplicaFigures> sums,
            String name,
            String help,
            ToLongBiFunction<WriteStalls, WriteStalls.Reason> figure,
            double divisor) {
        CounterSnapshot.Builder counter = CounterSnapshot.builder().name(name).help(help);
        for (WriteStalls.Reason reason : WriteStalls.Reason.values()) {
            long sum = sums.count(name + " " + reason, each -> figure.applyAsLong(each.stalls(), reason));
            counter.dataPoint(Snapshots.counterPoint(sum / divisor, Labels.of("reason", reason.label())));
        }
        return counter.build();
    }

    private static CounterDataPointSnapshot delay(
            ReplicaSums<ReplicaFigures> sums, String reason, ToLongFunction<ReplicaFigures> delayNanos) {
        long nanos = sums.count(reason + " delay", delayNanos);
        return Snapshots.counterPoint(nanos / 1e9, Labels.of("reason", reason));
    }
}
