package dev.varve.storage.compaction;

import dev.varve.storage.index.TableInfo;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Counts the tombstones that cursors pass in each table, and chooses the merges that drop them. A merge is due when
 * cursors have passed as many tombstones of its upper tables as it would read entries. So such merges never take more
 * work than the readers have already lost.
 *
 * <p>The tables of level 0 count together. Their tombstones survive the merge if deeper levels have the deleted keys,
 * or an old snapshot needs them. So the rule holds for each deeper table too. A table with nothing below it is merged
 * in its own level. Thread-safe.
 */
public final class PassedTombstones {

    /** Creating and fsyncing the files of a merge takes about as long as reading this many entries. */
    static final int MERGE_OVERHEAD_ENTRIES = 16_384;

    /** By the ids of tables. {@link #pick} removes the tables that are gone. */
    private final Map<Long, Long> counts = new ConcurrentHashMap<>();

    private final AtomicBoolean hasGrown = new AtomicBoolean();

    /** Counts tombstones that a cursor has passed in a table. */
    public void add(long tableId, long tombstones) {
        counts.merge(tableId, tombstones, Long::sum);
        hasGrown.set(true);
    }

    /** Returns whether a count has grown since the last call, so that a merge may have become due. */
    public boolean takeGrowth() {
        return hasGrown.getAndSet(false);
    }

    /** Like {@link CompactionPicker#pick}, for the merges that readers have made due. */
    public @Nullable Compaction pick(List<List<TableInfo>> levels, Set<Long> held) {
        if (counts.isEmpty()) {
            return null;
        }
        Set<Long> gone = new HashSet<>(counts.keySet());
        levels.forEach(tables -> tables.forEach(table -> gone.remove(table.id())));
        counts.keySet().removeAll(gone);

        Compaction young = CompactionPicker.young(levels, held);
        if (young != null
                && isPaid(
                        young, levels.getFirst().stream().mapToLong(this::count).sum())) {
            return young;
        }
        for (int level = 1; level < levels.size(); level++) {
            for (TableInfo table : levels.get(level)) {
                Compaction merge = count(table) < MERGE_OVERHEAD_ENTRIES ? null : merge(level, table, levels);
                if (merge != null
                        && isPaid(merge, count(table))
                        && merge.inputs().noneMatch(input -> held.contains(input.id()))) {
                    return merge;
                }
            }
        }
        return null;
    }

    private long count(TableInfo table) {
        return counts.getOrDefault(table.id(), 0L);
    }

    private static boolean isPaid(Compaction merge, long passed) {
        return passed
                >= MERGE_OVERHEAD_ENTRIES
                        + merge.inputs().mapToLong(TableInfo::entries).sum();
    }

    private static Compaction merge(int level, TableInfo table, List<List<TableInfo>> levels) {
        return CompactionPicker.overlapsBelow(level, table, levels)
                ? CompactionPicker.compaction(level, List.of(table), levels)
                : Compaction.inPlace(level, table);
    }
}
