package dev.varve.storage.compaction;

import dev.varve.storage.index.TableInfo;
import java.util.List;
import java.util.stream.Stream;

/**
 * A choice of tables to merge: into the next level, within level 0, or one table to rewrite in its level.
 *
 * @param level the level of the upper tables; the lower ones are in the next level
 * @param upper tables of level 0, newest first; or tables of another level, by key, which are neighbours unless
 *     they are moved
 * @param lower the tables of the next level that overlap them, by key
 * @param target the level of the result
 * @param joins whether the upper tables are merged although they could be moved, or stay where they are
 */
public record Compaction(int level, List<TableInfo> upper, List<TableInfo> lower, int target, boolean joins) {

    /** Creates a merge into a given level. */
    public Compaction(int level, List<TableInfo> upper, List<TableInfo> lower, int target) {
        this(level, upper, lower, target, false);
    }

    /** Creates a merge into the next level. */
    public Compaction(int level, List<TableInfo> upper, List<TableInfo> lower) {
        this(level, upper, lower, level + 1);
    }

    /** Creates a rewrite of a table in its own level, without the entries that higher levels hide. */
    static Compaction rewriting(int level, TableInfo table) {
        return new Compaction(level, List.of(table), List.of(), level);
    }

    /** Creates a merge of neighbours in level 0, newest first, into one table of level 0. */
    static Compaction gathering(List<TableInfo> tables) {
        return new Compaction(0, List.copyOf(tables), List.of(), 0);
    }

    /** Creates a merge of small neighbours into one table of the next level, in which they overlap nothing. */
    static Compaction joining(int level, List<TableInfo> tables) {
        return new Compaction(level, List.copyOf(tables), List.of(), level + 1, true);
    }

    /** Creates a merge of one table into its own level, which is not level 0. It drops tombstones like any merge. */
    static Compaction inPlace(int level, TableInfo table) {
        return new Compaction(level, List.of(table), List.of(), level, true);
    }

    /** True if garbage collection rewrites a table in its own level. */
    public boolean isRewriting() {
        return target == level && level > 0 && !joins;
    }

    /** True if tables of level 0 are merged into one table of level 0. */
    public boolean isGathering() {
        return target == 0;
    }

    /**
     * True if the upper tables can be moved to the next level without being rewritten. Tables with range tombstones are
     * always merged, since the tombstones may be dropped.
     */
    public boolean isMove() {
        return target > level
                && !joins
                && lower.isEmpty()
                && (level > 0 || upper.size() == 1)
                && upper.stream().allMatch(table -> table.rangeTombstones() == 0);
    }

    /** All tables that are read. */
    public Stream<TableInfo> inputs() {
        return Stream.concat(upper.stream(), lower.stream());
    }

    /**
     * The tables that other compactions must leave alone while this one runs. These are its inputs, and the tables that
     * have arrived between the inputs of a join. The result spans those gaps, so they would overlap it in its level.
     *
     * @param levels the current tables, which may be newer than those from which this compaction was chosen
     */
    public Stream<TableInfo> held(List<List<TableInfo>> levels) {
        if (!joins) {
            return inputs();
        }
        List<TableInfo> spanned = CompactionPicker.overlapping(
                upper.getFirst().smallestKey(), upper.getLast().largestKey(), levels.get(level));
        return Stream.concat(inputs(), spanned.stream());
    }

    /** Size of all tables that are read, in bytes. */
    public long inputBytes() {
        return sizeBytes(upper) + sizeBytes(lower);
    }

    static long sizeBytes(List<TableInfo> tables) {
        long bytes = 0;
        for (int i = 0; i < tables.size(); i++) {
            bytes += tables.get(i).sizeBytes();
        }
        return bytes;
    }
}
