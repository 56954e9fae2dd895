package dev.varve.storage.versions;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.compaction.RemovedRuns;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.KeyDigests;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.MergingCursor;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.Misses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The tables by level: level 0 newest first, the others by key. {@code dev.varve.storage.compaction} explains levels.
 * Immutable.
 *
 * @param levels the tables of each level
 */
public record Levels(List<List<TableReader>> levels) {

    private static final Comparator<TableReader> BY_KEY =
            (a, b) -> Arrays.compareUnsigned(a.info().smallestKey(), b.info().smallestKey());

    /**
     * Puts tables into their levels.
     *
     * @param tables oldest first
     * @param levelOf the level of each table that is not in level 0, by its id
     */
    public static Levels of(List<TableReader> tables, Map<Long, Integer> levelOf) {
        List<List<TableReader>> levels = new ArrayList<>();
        for (int level = 0; level < CompactionPicker.LEVELS; level++) {
            int wanted = level;
            List<TableReader> members = tables.reversed().stream()
                    .filter(table -> levelOf.getOrDefault(table.info().id(), 0) == wanted)
                    .toList();
            members.forEach(table -> table.setLevel(wanted));
            levels.add(level == 0 ? members : members.stream().sorted(BY_KEY).toList());
        }
        return new Levels(List.copyOf(levels));
    }

    /** A copy with a newer table in level 0. */
    Levels withNewest(TableReader table) {
        List<TableReader> young = new ArrayList<>();
        young.add(table);
        young.addAll(levels.getFirst());
        return with(0, young);
    }

    /** A copy without some tables, and with others in one of the lower levels. */
    Levels with(Set<TableReader> removed, List<TableReader> added, int level) {
        List<List<TableReader>> changed = new ArrayList<>();
        for (List<TableReader> tables : levels) {
            changed.add(
                    tables.stream().filter(table -> !removed.contains(table)).toList());
        }
        List<TableReader> members = new ArrayList<>(changed.get(level));
        added.forEach(table -> table.setLevel(level));
        members.addAll(added);
        members.sort(BY_KEY);
        return new Levels(List.copyOf(changed)).with(level, members);
    }

    /**
     * Checks a change before the manifest records it. Lookups miss keys in a level whose tables overlap.
     *
     * @param removed ids of the tables that leave their levels
     * @throws IllegalStateException if an added table would overlap another table in a level below level 0
     */
    void requireDisjoint(Set<Long> removed, List<TableInfo> added, int level) {
        if (level == 0) {
            return;
        }
        Set<Long> addedIds = added.stream().map(TableInfo::id).collect(Collectors.toSet());
        Stream<TableInfo> kept =
                levels.get(level).stream().map(TableReader::info).filter(table -> !removed.contains(table.id()));
        List<TableInfo> members = Stream.concat(kept, added.stream())
                .sorted(Comparator.comparing(TableInfo::smallestKey, Arrays::compareUnsigned))
                .toList();
        for (int i = 1; i < members.size(); i++) {
            TableInfo before = members.get(i - 1);
            TableInfo after = members.get(i);
            int order = Arrays.compareUnsigned(before.largestKey(), after.smallestKey());
            // The largest key may be the end of a range tombstone, which does not include it.
            boolean overlap = order > 0 || (order == 0 && before.rangeTombstones() == 0);
            if (overlap && (addedIds.contains(before.id()) || addedIds.contains(after.id()))) {
                throw new IllegalStateException(
                        "tables " + before.id() + " and " + after.id() + " would overlap in level " + level);
            }
        }
    }

    /** A copy in which one table, or none, replaces some neighbours of level 0. */
    Levels withGathered(Set<TableReader> gathered, List<TableReader> result) {
        List<TableReader> young = new ArrayList<>();
        boolean placed = false;
        for (TableReader table : levels.getFirst()) {
            if (!gathered.contains(table)) {
                young.add(table);
            } else if (!placed) {
                young.addAll(result);
                placed = true;
            }
        }
        return with(0, young);
    }

    private Levels with(int level, List<TableReader> tables) {
        List<List<TableReader>> changed = new ArrayList<>(levels);
        changed.set(level, tables.stream().toList()); // One class for all sizes, so that compiled code stays valid.
        return new Levels(List.copyOf(changed));
    }

    /** All tables. */
    public List<TableReader> all() {
        return levels.stream().flatMap(List::stream).toList();
    }

    /** The number of tables in level 0. */
    public int young() {
        return levels.getFirst().size();
    }

    /** The metadata of the tables in the manifest. */
    public List<List<TableInfo>> infos() {
        return levels.stream()
                .map(tables -> tables.stream().map(TableReader::info).toList())
                .toList();
    }

    /** Digests for keys like those of the tables, derived from the first and last key of each table. */
    KeyDigests usualDigests() {
        return all().isEmpty()
                ? KeyDigests.PLAIN
                : KeyDigests.like(sorted(TableInfo::smallestKey), sorted(TableInfo::largestKey));
    }

    private List<byte[]> sorted(Function<TableInfo, byte[]> key) {
        return all().stream()
                .map(table -> key.apply(table.info()))
                .sorted(Arrays::compareUnsigned)
                .toList();
    }

    /** True if the key lies in the range of a table below the level. */
    private boolean mayHoldBelow(int level, byte[] key, int keyLength) {
        byte[] indexKey = Arrays.copyOf(key, keyLength);
        for (int below = level + 1; below < levels.size(); below++) {
            if (LevelCursor.candidate(levels.get(below), indexKey) != null) {
                return true;
            }
        }
        return false;
    }

    /** Tells which keys the tables below a level may have, so that tombstones without an effect can be dropped. */
    public LiveVersions.Depths below(int level) {
        return new LiveVersions.Depths() {
            @Override
            public boolean mayHold(byte[] key, int keyLength) {
                return mayHoldBelow(level, key, keyLength);
            }

            @Override
            public boolean mayHoldWithin(byte[] start, byte[] end) {
                for (List<TableReader> tables : levels.subList(level + 1, levels.size())) {
                    int first = LevelCursor.find(tables, start);
                    if (first < tables.size() && overlaps(tables.get(first), start, end)) {
                        return true;
                    }
                }
                return false;
            }
        };
    }

    /**
     * Opens these tables for a merge that does not rewrite them, but checks whether they have other keys. Null if there
     * are no tables.
     */
    public RemovedRuns.Elsewhere.@Nullable Opener elsewhere(FragmentSource merged) {
        return all().isEmpty()
                ? null
                : () -> new RemovedRuns.Elsewhere(
                        new MergingCursor(List.copyOf(cursors(TableReader::cursor))),
                        FragmentSource.union(List.of(merged, FragmentSource.ofRuns(withRangeTombstones())))
                                .cursor());
    }

    /** The tables below a merge that it does not rewrite, and that overlap its key range. */
    public Levels below(Compaction merge) {
        KeyStretch range = range(merge);
        List<List<TableReader>> below = new ArrayList<>();
        for (int level = 0; level < levels.size(); level++) {
            below.add(
                    level <= merge.target()
                            ? List.of()
                            : levels.get(level).stream()
                                    .filter(table -> overlaps(table, range.start(), range.end()))
                                    .toList());
        }
        return new Levels(List.copyOf(below));
    }

    /**
     * The newest revision as of which a merge and the tables {@linkplain #below below} it determine which keys exist in
     * its range. All entries of other tables and memtables in that range have this revision or a later one.
     */
    public long settledRevision(Compaction merge) {
        KeyStretch range = range(merge);
        Set<Long> merged = merge.inputs().map(TableInfo::id).collect(Collectors.toSet());
        long settled = infos().stream()
                .flatMap(List::stream)
                .mapToLong(TableInfo::maxRevision)
                .max()
                .orElse(0);
        for (List<TableReader> tables : levels.subList(0, merge.target() + 1)) {
            for (TableReader table : tables) {
                if (!merged.contains(table.info().id()) && overlaps(table, range.start(), range.end())) {
                    settled = Math.min(settled, table.info().minRevision());
                }
            }
        }
        return settled;
    }

    /** The key range of a merge, from the first to the last key of its tables. */
    private static KeyStretch range(Compaction merge) {
        byte[] smallest = merge.inputs()
                .map(TableInfo::smallestKey)
                .min(Arrays::compareUnsigned)
                .orElseThrow();
        byte[] largest = merge.inputs()
                .map(TableInfo::largestKey)
                .max(Arrays::compareUnsigned)
                .orElseThrow();
        return new KeyStretch(smallest, KeyStretch.behind(largest));
    }

    /** The tables with range tombstones, in runs without overlap that are sorted by key. */
    List<List<TableReader>> withRangeTombstones() {
        List<List<TableReader>> runs = new ArrayList<>();
        for (int level = 0; level < levels.size(); level++) {
            List<TableReader> tables = levels.get(level).stream()
                    .filter(table -> table.info().rangeTombstones() > 0)
                    .toList();
            if (level == 0) {
                tables.forEach(table -> runs.add(List.of(table)));
            } else if (!tables.isEmpty()) {
                runs.add(tables);
            }
        }
        return List.copyOf(runs);
    }

    /** Like {@link TableReader#mayHold}, for all tables. */
    public boolean mayHold(byte[] indexKey, long hash) throws IOException {
        for (TableReader table : candidates(indexKey)) {
            if (table.mayHold(indexKey, hash)) {
                return true;
            }
        }
        return false;
    }

    /** True if {@link #mayHold} can answer for the key without reading a file. */
    public boolean answersFromMemory(byte[] indexKey) {
        return candidates(indexKey).stream().allMatch(table -> table.answersFromMemory(indexKey));
    }

    /** The tables that a lookup asks, newest first. */
    private List<TableReader> candidates(byte[] indexKey) {
        List<TableReader> candidates = new ArrayList<>(levels.getFirst());
        for (List<TableReader> tables : levels.subList(1, levels.size())) {
            TableReader table = LevelCursor.candidate(tables, indexKey);
            if (table != null) {
                candidates.add(table);
            }
        }
        return candidates;
    }

    /** Like {@link TableReader#get}, for all tables. */
    @Nullable
    public IndexEntry get(byte[] indexKey, long hash, long maxRevision, boolean resident, @Nullable Misses misses)
            throws IOException {
        for (TableReader table : levels.getFirst()) {
            IndexEntry entry = table.get(indexKey, hash, maxRevision, resident, misses);
            if (entry != null) {
                return entry;
            }
        }
        for (int level = 1; level < levels.size(); level++) {
            TableReader table = LevelCursor.candidate(levels.get(level), indexKey);
            IndexEntry entry = table == null ? null : table.get(indexKey, hash, maxRevision, resident, misses);
            if (entry != null) {
                return entry;
            }
        }
        return null;
    }

    /**
     * A cursor for each table of level 0, and for each other level that has tables, newest first. {@code opener}
     * creates the cursors over tables.
     */
    List<LevelCursor> cursors(LevelCursor.Opener opener) {
        List<LevelCursor> cursors = new ArrayList<>();
        for (List<TableReader> run : runs()) {
            cursors.add(new LevelCursor(run, opener));
        }
        return cursors;
    }

    /** Each table of level 0, and each other level that has tables, newest first. */
    List<List<TableReader>> runs() {
        List<List<TableReader>> runs = new ArrayList<>();
        for (TableReader table : levels.getFirst()) {
            runs.add(List.of(table));
        }
        for (List<TableReader> tables : levels.subList(1, levels.size())) {
            if (!tables.isEmpty()) {
                runs.add(tables);
            }
        }
        return runs;
    }

    /**
     * The tables of higher levels that overlap a table, in runs without overlap that are sorted by key, newest first.
     *
     * @param level the level of the table
     * @param without ids of tables to leave out
     */
    public List<List<TableReader>> runsAbove(int level, TableInfo table, Set<Long> without) {
        byte[] end = Arrays.copyOf(table.largestKey(), table.largestKey().length + 1);
        List<List<TableReader>> runs = new ArrayList<>();
        for (int above = 0; above < level; above++) {
            List<TableReader> tables = levels.get(above).stream()
                    .filter(reader -> overlaps(reader, table.smallestKey(), end)
                            && !without.contains(reader.info().id()))
                    .toList();
            if (above == 0) {
                tables.forEach(reader -> runs.add(List.of(reader)));
            } else if (!tables.isEmpty()) {
                runs.add(tables);
            }
        }
        return runs;
    }

    private static boolean overlaps(TableReader table, byte @Nullable [] start, byte @Nullable [] end) {
        return (end == null || Arrays.compareUnsigned(table.info().smallestKey(), end) < 0)
                && (start == null || Arrays.compareUnsigned(table.info().largestKey(), start) >= 0);
    }
}
