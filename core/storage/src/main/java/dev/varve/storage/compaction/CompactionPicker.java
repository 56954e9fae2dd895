package dev.varve.storage.compaction;

import dev.varve.storage.index.TableInfo;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the tables to merge next, from sizes and key ranges alone.
 *
 * <p>Level 0 is due when it has {@value #YOUNG_TABLES} tables. Another level is due when it reaches its limit, which is
 * usually its {@linkplain LevelSizes target}. But a level may be far above its target after an upgrade, or after
 * deletes have emptied the last level. So from level 2 on, a limit starts at the size of its level, and falls by at
 * most one unit with each flush. The excess is then merged along with the writes, and not all at once.
 *
 * <p>Moves come first, since they only edit the manifest. A level that has reached its target moves all tables that
 * overlap nothing in the next level. That is also how a store gets one more level: each level moves down as a whole.
 *
 * <p>Then the level that exceeds its limit by the largest factor is merged. From level 0 all tables are merged. From
 * another level one table is merged: one with mostly tombstones, so that what it hides is dropped soon; otherwise the
 * one with the least overlap in the next level relative to its own size. So no merge takes long, and other merges that
 * become due do not wait. Keys that are written in order never overlap. Their tables are joined once, when they reach a
 * level whose tables are {@value #JOIN_RATIO} times as large.
 *
 * <p>Several compactions may run at once. Each avoids the tables that the others {@linkplain Compaction#held hold}. So
 * no table enters a level within the key range that a running compaction writes there:
 *
 * <ul>
 * <li>A merge includes all tables that it overlaps in its target level. Any other table that would enter its range
 * overlaps one of its inputs.
 * <li>A join has gaps between its inputs, and a table from the level above may enter a gap. The join holds that table.
 * <li>A merge of level 0 has gaps too. But it includes the oldest table, and no other table may pass that one.
 * <li>A move keeps the ranges of its tables, and a rewrite stays within the range of its table.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class CompactionPicker {

    /** Number of levels, level 0 included. */
    public static final int LEVELS = 7;

    /** The number of tables that makes level 0 due, and the smallest target of level 1 in units. */
    public static final int YOUNG_TABLES = 8;

    /**
     * The smallest number of tables that are merged within level 0 while a damaged table blocks merges into level 1.
     */
    private static final int GATHERED_TABLES = 4;

    /** Neighbours are joined instead of moved if the tables of the next level are this many times as large. */
    private static final int JOIN_RATIO = 6;

    /** A table with mostly tombstones is merged first if it overlaps at most this many full tables below it. */
    private static final int FIRST_TABLES = 18;

    /** A table with range tombstones counts as mostly tombstones up to a unit divided by this. */
    private static final int SMALL_DIVISOR = 4;

    /** When the store is idle, level 0 is merged if it overlaps at most this multiple of its own size. */
    private static final int IDLE_RATIO = 2;

    /** From this backlog on, writers are slowed. Merges that keep up stay near {@value #YOUNG_TABLES}. */
    private static final int BACKLOG_FROM = 20;

    /**
     * At this backlog, writers are slowed as much as possible. The range is wide, because the backlog grows by several
     * flushes during each merge of level 0. Seven flushes halve the writers' rate.
     */
    private static final int BACKLOG_TO = 76;

    /** The most that level 1 adds to the backlog. It is a debt of a quarter. */
    private static final int LEVEL_1_BACKLOG_MAX = 34;

    private final long tableBytes;

    /** For each level from level 2 on, the size that it may have whatever its target is. Replaced by each flush. */
    private volatile double[] tolerated = new double[LEVELS];

    /** @param tableBytes largest usual size of a flush */
    public CompactionPicker(long tableBytes) {
        this.tableBytes = tableBytes;
        Arrays.fill(tolerated, 2, LEVELS, Double.MAX_VALUE);
    }

    /** Reports a flush, which brings the limits closer to the targets. Called by one thread at a time. */
    public void flushed(List<List<TableInfo>> levels) {
        LevelSizes sizes = sizes(levels);
        double[] next = tolerated.clone();
        for (int level = 2; level < LEVELS; level++) {
            next[level] = Math.min(limit(level, sizes), (double) sizes.bytes(level)) - sizes.unit();
        }
        tolerated = next;
    }

    /** The largest usual size of a flush. */
    public long flushBytes() {
        return tableBytes;
    }

    /**
     * The next merge.
     *
     * @param levels the tables of each level: level 0 newest first, the others by key
     * @param held ids of tables that must stay as they are, since another merge uses them or they are damaged
     * @return null if nothing is due, or if what is due cannot be merged now
     */
    public @Nullable Compaction pick(List<List<TableInfo>> levels, Set<Long> held) {
        LevelSizes sizes = sizes(levels);
        for (int level = LEVELS - 2; level > 0; level--) {
            Compaction move = sizes.bytes(level) >= sizes.targetBytes(level) ? move(level, levels, held, sizes) : null;
            if (move != null) {
                return move;
            }
        }
        Compaction best = null;
        double highest = 1;
        for (int level = 0; level < LEVELS - 1; level++) {
            double score = score(level, levels, sizes);
            if (score >= highest) {
                Compaction candidate = level == 0 ? young(levels, held) : cheapest(level, levels, held, sizes);
                if (candidate != null) {
                    highest = Math.nextUp(score);
                    best = candidate;
                }
            }
        }
        return best;
    }

    /**
     * The next merge while nobody writes; null if there is none. Tables with mostly tombstones come first, since
     * merging them frees space. Then comes level 0, so that reads search fewer tables, unless too much of level 1 would
     * have to be rewritten.
     */
    public @Nullable Compaction pickWhenIdle(List<List<TableInfo>> levels, Set<Long> held) {
        for (int level = 0; level < LEVELS - 1; level++) {
            int own = level;
            Compaction removing = levels.get(level).stream()
                    .filter(table -> mostlyRemoves(table) && overlapsBelow(own, table, levels))
                    .map(table -> own == 0 ? young(levels, held) : free(compaction(own, List.of(table), levels), held))
                    .filter(candidate ->
                            candidate != null && candidate.upper().stream().anyMatch(CompactionPicker::mostlyRemoves))
                    .findFirst()
                    .orElse(null);
            if (removing != null) {
                return removing;
            }
        }
        Compaction young = levels.getFirst().size() < 2 ? null : young(levels, held);
        return young == null
                        || young.upper().size() < 2
                        || Compaction.sizeBytes(young.lower()) > IDLE_RATIO * Compaction.sizeBytes(young.upper())
                ? null
                : young;
    }

    /**
     * A merge within level 0 while damaged tables block merges of level 0 into level 1. It merges neighbours that are
     * newer than every damaged table. It includes a table only if that is not larger than all newer ones together. So
     * an entry is rewritten only when its table has doubled in size.
     *
     * @param held ids of tables that must stay as they are, damaged ones included
     * @param damaged ids of damaged tables
     * @return null if no damaged table is in the way, or if there are too few tables to merge
     */
    public @Nullable Compaction pickAround(List<List<TableInfo>> levels, Set<Long> held, Set<Long> damaged) {
        List<TableInfo> young = levels.getFirst();
        boolean isBelow = young.stream().noneMatch(table -> damaged.contains(table.id()));
        if (damaged.isEmpty() || young.isEmpty() || (isBelow && young(levels, damaged) != null)) {
            return null;
        }
        int taken = 0;
        long bytes = 0;
        while (taken < young.size() && !held.contains(young.get(taken).id())) {
            long next = young.get(taken).sizeBytes();
            if (taken > 0 && next > bytes) {
                break;
            }
            bytes += next;
            taken++;
        }
        return taken < GATHERED_TABLES ? null : Compaction.gathering(young.subList(0, taken));
    }

    private static boolean mostlyRemoves(TableInfo table) {
        return table.rangeTombstones() > 0 || 2 * table.tombstones() > table.entries();
    }

    /**
     * True if a table has hardly anything but tombstones: more than half of its entries, or range tombstones and few
     * entries.
     */
    private static boolean hasLittleElse(TableInfo table, long unit) {
        return 2 * table.tombstones() > table.entries()
                || (table.rangeTombstones() > 0 && table.sizeBytes() <= unit / SMALL_DIVISOR);
    }

    /** True if a table in a lower level has keys in the range of this table. */
    public static boolean overlapsBelow(int level, TableInfo table, List<List<TableInfo>> levels) {
        return levels.subList(level + 1, LEVELS).stream()
                .anyMatch(below -> !overlapping(table.smallestKey(), table.largestKey(), below)
                        .isEmpty());
    }

    /**
     * The flushes that wait in level 0, or have been merged into level 1 and exceed its limit. A merge of level 0 does
     * not change this number, and a merge of level 1 lowers it by one. So it changes in small steps. Level 1 alone
     * never stops writers, since a start with less memory lowers its limit at once.
     */
    public double backlog(List<List<TableInfo>> levels) {
        LevelSizes sizes = sizes(levels);
        double excessUnits = (sizes.bytes(1) - limit(1, sizes)) / sizes.unit();
        return levels.getFirst().size() + Math.clamp(excessUnits, 0, LEVEL_1_BACKLOG_MAX);
    }

    /** How far merging is behind, from 0 to 1, given a {@link #backlog}. */
    public static double debt(double backlog) {
        return Math.clamp((backlog - BACKLOG_FROM) / (BACKLOG_TO - BACKLOG_FROM), 0, 1);
    }

    /** True if a level is due, whether it can be merged now or not. */
    public boolean isDue(List<List<TableInfo>> levels) {
        return highestScore(levels) >= 1;
    }

    /** How urgent merges are: 0 if no level exceeds its limit, 1 if a level exceeds twice its limit. */
    public double urgency(List<List<TableInfo>> levels) {
        return Math.clamp(highestScore(levels) - 1, 0, 1);
    }

    private double highestScore(List<List<TableInfo>> levels) {
        LevelSizes sizes = sizes(levels);
        double highest = 0;
        for (int level = 0; level < LEVELS - 1; level++) {
            highest = Math.max(highest, score(level, levels, sizes));
        }
        return highest;
    }

    /** The size at which a merge into a level below level 0 starts a new table. */
    public long outputBytes(List<List<TableInfo>> levels, int level) {
        return sizes(levels).tableBytes(level);
    }

    private LevelSizes sizes(List<List<TableInfo>> levels) {
        return new LevelSizes(levels, tableBytes);
    }

    private double score(int level, List<List<TableInfo>> levels, LevelSizes sizes) {
        if (level == 0) {
            return (double) levels.getFirst().size() / YOUNG_TABLES;
        }
        // A level that should be empty is due with any table, but no more urgent than a level 1 of that size.
        double limit = limit(level, sizes);
        return 1 + (sizes.bytes(level) - limit) / Math.max(limit, (double) YOUNG_TABLES * sizes.unit());
    }

    /** The limit of a level below level 0, in bytes. */
    private double limit(int level, LevelSizes sizes) {
        return Math.max(sizes.targetBytes(level), tolerated[level]);
    }

    /**
     * A merge of the tables of level 0 that are older than every held one. A newer table must not move below an older
     * one. If the oldest table overlaps no other, as with keys written in order, it is moved alone.
     */
    static @Nullable Compaction young(List<List<TableInfo>> levels, Set<Long> held) {
        List<TableInfo> all = levels.getFirst();
        int from = all.size();
        while (from > 0 && !held.contains(all.get(from - 1).id())) {
            from--;
        }
        if (from == all.size()) {
            return null;
        }
        List<TableInfo> young = all.subList(from, all.size());
        Compaction oldest = compaction(0, List.of(young.getLast()), levels);
        boolean alone = oldest.isMove()
                && young.subList(0, young.size() - 1).stream().noneMatch(table -> overlap(table, young.getLast()));
        return free(alone ? oldest : compaction(0, young, levels), held);
    }

    /** A merge of the whole level 0, which must not be empty. */
    public static Compaction allYoung(List<List<TableInfo>> levels) {
        return compaction(0, levels.getFirst(), levels);
    }

    private static boolean overlap(TableInfo a, TableInfo b) {
        return Arrays.compareUnsigned(a.largestKey(), b.smallestKey()) >= 0
                && Arrays.compareUnsigned(a.smallestKey(), b.largestKey()) <= 0;
    }

    /** A move of all tables of a level that overlap nothing in the next level; null if there is none. */
    private static @Nullable Compaction move(
            int level, List<List<TableInfo>> levels, Set<Long> held, LevelSizes sizes) {
        List<TableInfo> below = levels.get(level + 1);
        long smallBytes = below.isEmpty() ? 0 : sizes.tableBytes(level + 1) / JOIN_RATIO;
        List<TableInfo> moved = levels.get(level).stream()
                .filter(table -> table.sizeBytes() > smallBytes
                        && table.rangeTombstones() == 0
                        && overlapping(table.smallestKey(), table.largestKey(), below)
                                .isEmpty()
                        && !held.contains(table.id()))
                .toList();
        return moved.isEmpty() ? null : new Compaction(level, moved, List.of());
    }

    private static @Nullable Compaction cheapest(
            int level, List<List<TableInfo>> levels, Set<Long> held, LevelSizes sizes) {
        List<TableInfo> tables = levels.get(level);
        long outputBytes = sizes.tableBytes(level + 1);
        int best = -1;
        double lowest = Double.MAX_VALUE;
        for (int i = 0; i < tables.size(); i++) {
            TableInfo table = tables.get(i);
            List<TableInfo> lower = overlapping(table.smallestKey(), table.largestKey(), levels.get(level + 1));
            long lowerBytes = Compaction.sizeBytes(lower);
            boolean first =
                    hasLittleElse(table, sizes.unit()) && lowerBytes > 0 && lowerBytes <= FIRST_TABLES * outputBytes;
            double ratio = first ? -1.0 / lowerBytes : (double) lowerBytes / table.sizeBytes();
            if (ratio < lowest && free(new Compaction(level, List.of(table), lower), held) != null) {
                best = i;
                lowest = ratio;
            }
        }
        if (best < 0) {
            return null;
        }
        List<TableInfo> upper = joinable(tables.subList(best, tables.size()), levels.get(level + 1), held, outputBytes);
        return upper.size() > 1
                ? Compaction.joining(level, upper)
                : compaction(level, List.of(tables.get(best)), levels);
    }

    /** The first tables of a list, as far as they are small, fit into one table, and together overlap nothing below. */
    private static List<TableInfo> joinable(
            List<TableInfo> tables, List<TableInfo> below, Set<Long> held, long outputBytes) {
        int count = 0;
        long bytes = 0;
        for (TableInfo table : tables) {
            bytes += table.sizeBytes();
            if (bytes > outputBytes
                    || table.sizeBytes() > outputBytes / JOIN_RATIO
                    || held.contains(table.id())
                    || !overlapping(tables.getFirst().smallestKey(), table.largestKey(), below)
                            .isEmpty()) {
                break;
            }
            count++;
        }
        return tables.subList(0, count);
    }

    private static @Nullable Compaction free(Compaction candidate, Set<Long> held) {
        return candidate.inputs().anyMatch(table -> held.contains(table.id())) ? null : candidate;
    }

    static Compaction compaction(int level, List<TableInfo> upper, List<List<TableInfo>> levels) {
        byte[] smallest = upper.getFirst().smallestKey();
        byte[] largest = upper.getFirst().largestKey();
        for (TableInfo table : upper) {
            smallest = Arrays.compareUnsigned(table.smallestKey(), smallest) < 0 ? table.smallestKey() : smallest;
            largest = Arrays.compareUnsigned(table.largestKey(), largest) > 0 ? table.largestKey() : largest;
        }
        return new Compaction(
                level, List.copyOf(upper), List.copyOf(overlapping(smallest, largest, levels.get(level + 1))));
    }

    /** The tables of a level below level 0 that have keys in a range, as a view. Takes two binary searches. */
    static List<TableInfo> overlapping(byte[] smallest, byte[] largest, List<TableInfo> tables) {
        int from = first(tables, table -> Arrays.compareUnsigned(table.largestKey(), smallest) >= 0);
        int to = first(tables, table -> Arrays.compareUnsigned(table.smallestKey(), largest) > 0);
        return tables.subList(from, Math.max(from, to));
    }

    /** The index of the first table for which a condition holds. It must also hold for all later ones. */
    private static int first(List<TableInfo> tables, Predicate<TableInfo> condition) {
        int low = 0;
        int high = tables.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (condition.test(tables.get(middle))) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }
}
