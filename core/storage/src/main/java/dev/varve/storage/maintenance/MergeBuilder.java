package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.compaction.MergeRequest;
import dev.varve.storage.compaction.RemovedRuns;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.MergingCursor;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** Prepares merges: decides which tables a merge reads, and which entries it keeps. Thread-safe. */
final class MergeBuilder {

    private final ReadHorizon readers;
    private final CompactionPicker picker;
    private final Supplier<Set<Long>> victims;

    /** @param victims returns the ids of the segments whose values every merge moves */
    MergeBuilder(ReadHorizon readers, CompactionPicker picker, Supplier<Set<Long>> victims) {
        this.readers = readers;
        this.picker = picker;
        this.victims = victims;
    }

    /**
     * Prepares the merge for a compaction that is not a move.
     *
     * @param tables the tables of a version that has the tables of the compaction
     * @param damaged ids of tables that must not be read
     * @param cancelled see {@link MergeRequest}
     */
    MergeRequest build(Compaction due, Levels tables, Set<Long> damaged, BooleanSupplier cancelled) throws IOException {
        if (due.isGathering()) {
            return gathering(due, tables, cancelled);
        }
        return due.isRewriting() ? rewriting(due, tables, damaged, cancelled) : merging(due, tables, cancelled);
    }

    /**
     * Merges neighbours in level 0 into one table of level 0. Tombstones stay, since older tables of level 0 may have
     * any key.
     */
    private MergeRequest gathering(Compaction due, Levels tables, BooleanSupplier cancelled) throws IOException {
        List<TableReader> upper = readers(due.upper(), byId(tables));
        LiveVersions live = readers.live(ranges(upper, List.of()), (key, length) -> true);
        return new MergeRequest(
                0,
                source(due, upper, List.of()),
                () -> true,
                null,
                null,
                live,
                live.rangeTombstones(),
                Long.MAX_VALUE,
                victims.get(),
                cancelled);
    }

    private MergeRequest merging(Compaction due, Levels tables, BooleanSupplier cancelled) throws IOException {
        Map<Long, TableReader> byId = byId(tables);
        List<TableReader> upper = readers(due.upper(), byId);
        List<TableReader> lower = readers(due.lower(), byId);
        FragmentSource ranges = ranges(upper, lower);
        LiveVersions live = readers.live(ranges, tables.below(due.target()));
        RemovedRuns removed = RemovedRuns.of(
                picker.flushBytes(),
                live,
                tables.settledRevision(due),
                due.inputs().map(MergeBuilder::tombstones).toList(),
                tables.below(due).elsewhere(ranges));
        return new MergeRequest(
                due.target(),
                source(due, upper, lower),
                () -> true,
                null,
                null,
                live,
                live.rangeTombstones(),
                picker.outputBytes(tables.infos(), due.target()),
                victims.get(),
                cancelled,
                removed);
    }

    private static RemovedRuns.Source tombstones(TableInfo table) {
        return new RemovedRuns.Source(table.tombstones(), table.minRevision(), table.maxRevision());
    }

    /**
     * Rewrites a table in its level, without pointers to victims, and without the entries that newer versions above it
     * hide. Damaged tables above it are ignored.
     */
    private MergeRequest rewriting(Compaction due, Levels tables, Set<Long> damaged, BooleanSupplier cancelled)
            throws IOException {
        TableInfo table = due.upper().getFirst();
        TableReader own = readers(due.upper(), byId(tables)).getFirst();
        List<List<TableReader>> runs = new ArrayList<>(tables.runsAbove(due.level(), table, damaged));
        runs.add(List.of(own));
        List<IndexCursor> sources = new ArrayList<>();
        runs.forEach(run -> sources.add(new LevelCursor(run, TableReader::sequentialCursor)));
        MergingCursor merged = new MergingCursor(sources);
        LiveVersions live = readers.live(FragmentSource.ofRuns(runs), tables.below(due.target()));
        return new MergeRequest(
                due.target(),
                merged,
                () -> merged.source() == sources.size() - 1,
                table.smallestKey(),
                table.largestKey(),
                live,
                live.rangeTombstones(own.rangeTombstones()),
                Long.MAX_VALUE,
                victims.get(),
                cancelled);
    }

    private static IndexCursor source(Compaction due, List<TableReader> upper, List<TableReader> lower)
            throws IOException {
        List<IndexCursor> sources = new ArrayList<>();
        if (due.level() == 0) {
            for (TableReader table : upper) {
                sources.add(new LevelCursor(List.of(table), TableReader::sequentialCursor));
            }
        } else {
            sources.add(new LevelCursor(upper, TableReader::sequentialCursor));
        }
        if (!lower.isEmpty()) {
            sources.add(new LevelCursor(lower, TableReader::sequentialCursor));
        }
        return new MergingCursor(sources);
    }

    private static FragmentSource ranges(List<TableReader> upper, List<TableReader> lower) {
        List<FragmentSource> sources = new ArrayList<>();
        upper.forEach(table -> sources.add(table.rangeTombstones()));
        sources.add(FragmentSource.ofRun(lower));
        return FragmentSource.union(sources);
    }

    private static Map<Long, TableReader> byId(Levels tables) {
        Map<Long, TableReader> byId = new HashMap<>();
        tables.all().forEach(table -> byId.put(table.info().id(), table));
        return byId;
    }

    private static List<TableReader> readers(List<TableInfo> infos, Map<Long, TableReader> byId) {
        List<TableReader> readers = new ArrayList<>();
        for (TableInfo info : infos) {
            TableReader reader = byId.get(info.id());
            if (reader == null) {
                throw new IllegalArgumentException("table " + info.id() + " no longer exists");
            }
            readers.add(reader);
        }
        return readers;
    }
}
