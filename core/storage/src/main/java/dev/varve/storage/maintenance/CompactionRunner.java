package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.MergeRequest;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.files.StateListener;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Carries out compactions that {@link Compactor} has chosen: merges the tables, puts the new ones in their place, and
 * reports what that changed. Used by several threads, for different tables.
 */
final class CompactionRunner {

    private final Ticker ticker;
    private final VersionSet versions;
    private final VersionEditor editor;
    private final TableMerger merger;
    private final Collector collector;
    private final CompactionPicker picker;
    private final MergeBuilder merges;
    private final SharedWork work;
    private final StateListener listener;

    CompactionRunner(
            Ticker ticker,
            VersionSet versions,
            VersionEditor editor,
            TableMerger merger,
            Collector collector,
            CompactionPicker picker,
            ReadHorizon readers,
            SharedWork work,
            StateListener listener) {
        this.ticker = ticker;
        this.versions = versions;
        this.editor = editor;
        this.merger = merger;
        this.collector = collector;
        this.picker = picker;
        this.merges = new MergeBuilder(readers, picker, collector::victims);
        this.work = work;
        this.listener = listener;
    }

    /**
     * Carries out a compaction. If it fails, nothing has changed.
     *
     * @param damaged returns the ids of the tables that are excluded from merges
     * @param cancelled checked at each key
     */
    void run(Compaction due, Supplier<Set<Long>> damaged, BooleanSupplier cancelled) throws IOException {
        if (due.isMove()) {
            editor.moved(due);
            return;
        }
        // No other thread removes these tables. So the current version has them, even if it is not the one from which
        // they were chosen.
        try (VersionSet.Pin pin = versions.pin()) {
            merge(due, pin.tables(), damaged.get(), cancelled);
        }
    }

    private void merge(Compaction due, Levels tables, Set<Long> damaged, BooleanSupplier cancelled) throws IOException {
        long begin = ticker.nanos();
        Collector.Begin then = collector.begin();
        MergeRequest merge = merges.build(due, tables, damaged, new Steps(due, movedBytes(due, tables), cancelled));
        MergeResult result = then.resting() ? merger.writeAtRest(merge, collector::isQuiet) : merger.write(merge);
        editor.merged(due.inputs().map(TableInfo::id).collect(Collectors.toSet()), due.target(), result);
        if (due.isRewriting()) {
            collector.rewritten(due.upper().getFirst(), due.level(), tables, result);
        }
        collector.merged(due, result, then);
        collector.look();
        listener.compacted(
                ticker.nanos() - begin,
                due.inputBytes(),
                result.tables().stream().mapToLong(TableInfo::sizeBytes).sum(),
                result.movedBytes());
    }

    /** The bytes in victims to which the tables of a merge point. */
    private long movedBytes(Compaction merge, Levels tables) throws IOException {
        Set<Long> victims = collector.victims();
        Set<Long> inputs = merge.inputs().map(TableInfo::id).collect(Collectors.toSet());
        long bytes = 0;
        for (TableReader table : victims.isEmpty() ? List.<TableReader>of() : tables.all()) {
            bytes += inputs.contains(table.info().id()) ? table.segmentBytes().bytesIn(victims) : 0;
        }
        return bytes;
    }

    /** Checks at each key whether the merge was cancelled, and slows the merge from time to time. */
    private final class Steps implements BooleanSupplier {

        private static final int KEYS = 1024;

        private final BooleanSupplier cancelled;
        private final long bytes;
        private int keys;

        /** The tables for which {@link #urgency} was computed. */
        private @Nullable Levels known;

        private double urgency;

        Steps(Compaction merge, long moved, BooleanSupplier cancelled) {
            this.cancelled = cancelled;
            long entries = merge.inputs()
                    .mapToLong(table -> table.entries() + table.rangeTombstones())
                    .sum();
            this.bytes = (merge.inputBytes() + moved) * KEYS / Math.max(1, entries);
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // Comparing all tables would cost as much as the cache saves.
        public boolean getAsBoolean() {
            if (++keys % KEYS == 0) {
                collector.lookIfOwed();
                Levels tables = versions.tables();
                if (tables != known) {
                    known = tables;
                    urgency = picker.urgency(tables.infos());
                }
                // Another store's writers may be slowed until this merge ends its turn.
                boolean awaited = work.merges.isAwaitedUrgently() || work.collections.isAwaitedUrgently();
                work.pacer().pace(bytes, awaited ? 1 : Math.max(urgency, collector.debt()));
            }
            return cancelled.getAsBoolean();
        }
    }
}
