package dev.varve.storage.compaction;

import dev.varve.storage.index.TableInfo;
import dev.varve.storage.versions.TimeLine;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link CompactionPicker} makes of a store whose keys are written at random or in order, without any data: a
 * table is a range of the keys between 0 and 1, and how many of them it has. A merge of tables that hold the shares a,
 * b, ... of the keys of a range makes one with the share 1 - (1 - a)(1 - b)... of them.
 */
final class CompactionSimulation {

    /** Bytes that one flush writes. */
    static final long UNIT = 1_000_000;

    /** As with values of 1 KiB, the memtable is much larger than its table, which has only keys and pointers. */
    private static final long MEMTABLE = 32 * UNIT;

    private static final Comparator<TableInfo> BY_KEY = Comparator.comparingDouble(CompactionSimulation::from);
    private static final int ENTRY_BYTES = 30;
    private static final double ALL = 1L << 62;

    private final CompactionPicker picker = new CompactionPicker(MEMTABLE);
    private final List<List<TableInfo>> levels = new ArrayList<>();
    private final double keysBytes;
    private boolean ascending;
    private double ascendingFrom;
    private long ids;
    private long flushes;
    private double written;
    private double runs;
    private int runsMax;
    private long jobBytesMax;
    private double spaceMax;
    private double upperShareMax;
    private double flushWrittenMax;

    /** @param units how much all keys take, each once, in flushes */
    CompactionSimulation(int units) {
        this.keysBytes = (double) units * UNIT;
        for (int i = 0; i < CompactionPicker.LEVELS; i++) {
            levels.add(new ArrayList<>());
        }
    }

    /** Makes each further flush hold the keys after those of the flush before. */
    CompactionSimulation ascending() {
        ascending = true;
        return this;
    }

    /** Fills a level with tables of one unit, which are spread evenly over the keys below {@code end}. */
    CompactionSimulation with(int level, int tables, double end) {
        for (int i = 0; i < tables; i++) {
            levels.get(level).add(table(end * i / tables, end * (i + 1) / tables, UNIT));
        }
        return this;
    }

    /** Flushes so often, and merges after each flush until nothing is due; what is told begins anew. */
    CompactionSimulation run(int count) {
        flushes = 0;
        written = 0;
        runs = 0;
        runsMax = 0;
        jobBytesMax = 0;
        spaceMax = 0;
        upperShareMax = 0;
        flushWrittenMax = 0;
        for (int i = 0; i < count; i++) {
            double before = written;
            flush();
            merge();
            flushWrittenMax = Math.max(flushWrittenMax, written - before);
        }
        return this;
    }

    private void flush() {
        double from = ascendingFrom;
        ascendingFrom += ascending ? UNIT / keysBytes : 0;
        levels.getFirst().addFirst(table(from, ascending ? ascendingFrom : 1, flushBytes()));
        picker.flushed(levels);
        written += flushBytes();
        flushes++;
    }

    private double flushBytes() {
        return ascending ? UNIT : keysBytes * -Math.expm1(-UNIT / keysBytes);
    }

    /**
     * Lets writers fill memtables as fast as the debt allows, beside one slow thread that merges. The writers' rate
     * falls from eight memtables a second to a 32nd, as with the default sizes.
     *
     * @param mergedUnits how much a merge reads in a second
     * @return the memtables that were filled in each second
     */
    double[] runPaced(int seconds, double mergedUnits) {
        int steps = 10;
        double[] filled = new double[seconds];
        double fill = 0;
        double leftBytes = 0;
        Compaction running = null;
        for (int step = 0; step < seconds * steps; step++) {
            double debt = CompactionPicker.debt(picker.backlog(levels) + fill);
            double added = TimeLine.between(8, 1.0 / 32, debt) / steps;
            filled[step / steps] += added;
            fill += added;
            if (fill >= 1) {
                fill--;
                flush();
            }
            leftBytes -= mergedUnits * UNIT / steps;
            if (running != null && leftBytes <= 0) {
                finish(running);
                running = null;
            }
            if (running == null) {
                running = next();
                leftBytes = running == null ? 0 : leftBytes + (running.isMove() ? 0 : running.inputBytes());
            }
        }
        return filled;
    }

    private void finish(Compaction due) {
        jobBytesMax = Math.max(jobBytesMax, due.isMove() ? 0 : due.inputBytes());
        List<TableInfo> result = due.isMove() ? due.upper() : union(due);
        written += due.isMove() ? 0 : Compaction.sizeBytes(result);
        levels.get(due.level()).removeAll(Set.copyOf(due.upper()));
        List<TableInfo> below = levels.get(due.level() + 1);
        below.removeAll(Set.copyOf(due.lower()));
        for (TableInfo table : result) {
            below.add(-1 - Collections.binarySearch(below, table, BY_KEY), table);
        }
    }

    private void merge() {
        for (Compaction due = next(); due != null; due = next()) {
            finish(due);
        }
        int now = levels.getFirst().size()
                + (int) levels.stream()
                        .skip(1)
                        .filter(level -> !level.isEmpty())
                        .count();
        runs += now;
        runsMax = Math.max(runsMax, now);
        LongSummaryStatistics sizes =
                levels.stream().mapToLong(Compaction::sizeBytes).summaryStatistics();
        spaceMax = Math.max(spaceMax, sizes.getSum() / keysBytes);
        upperShareMax = Math.max(upperShareMax, 1 - (double) sizes.getMax() / sizes.getSum());
    }

    private @Nullable Compaction next() {
        return picker.pick(levels, Set.of());
    }

    private List<TableInfo> union(Compaction due) {
        List<TableInfo> inputs = due.inputs().toList();
        TreeSet<Double> bounds = new TreeSet<>();
        inputs.forEach(table -> bounds.addAll(List.of(from(table), to(table))));
        long tableBytes = picker.outputBytes(levels, due.target());
        List<TableInfo> result = new ArrayList<>();
        double begin = bounds.getFirst();
        double bytes = 0;
        for (double from = begin; from < bounds.getLast(); ) {
            double to = bounds.higher(from);
            double dense = density(inputs, from, to);
            double room = (tableBytes - bytes) / dense;
            if (from + room < to) {
                result.add(table(begin, from + room, (double) tableBytes));
                from += room;
                begin = from;
                bytes = 0;
            } else {
                bytes += dense * (to - from);
                from = to;
            }
        }
        if (bytes >= 1) {
            result.add(table(begin, bounds.getLast(), bytes));
        }
        return result;
    }

    /** Bytes of distinct keys per width of range. */
    private double density(List<TableInfo> inputs, double from, double to) {
        double missing = 1;
        for (TableInfo table : inputs) {
            if (from(table) <= from && to(table) >= to) {
                missing *= Math.max(0, 1 - table.sizeBytes() / (to(table) - from(table)) / keysBytes);
            }
        }
        return Math.max(1, keysBytes * (1 - missing));
    }

    private TableInfo table(double from, double to, double bytes) {
        return new TableInfo(
                ++ids,
                Math.round(bytes),
                Math.round(bytes / ENTRY_BYTES),
                0,
                key(from),
                key(Math.nextDown(to)),
                1,
                1,
                0);
    }

    private static byte[] key(double at) {
        return ByteBuffer.allocate(8).putLong((long) (at * ALL)).array();
    }

    private static double from(TableInfo table) {
        return ByteBuffer.wrap(table.smallestKey()).getLong() / ALL;
    }

    private static double to(TableInfo table) {
        return Math.nextUp(ByteBuffer.wrap(table.largestKey()).getLong() / ALL);
    }

    /** Bytes written by flushes and merges for each byte that was flushed. */
    double writeAmplification() {
        return written / flushes / flushBytes();
    }

    /** In how many places a key may have to be looked for, on average. */
    double runs() {
        return runs / flushes;
    }

    /** The same at most. */
    int runsMax() {
        return runsMax;
    }

    /** The largest merge, in flushes. */
    double jobUnitsMax() {
        return (double) jobBytesMax / UNIT;
    }

    /** Bytes of tables for each byte of distinct keys, at most. */
    double spaceMax() {
        return spaceMax;
    }

    /** The part of the tables' bytes that is outside the largest level, at most. */
    double upperShareMax() {
        return upperShareMax;
    }

    /** The most that was written between two flushes, in flushes. */
    double flushWrittenUnitsMax() {
        return flushWrittenMax / UNIT;
    }

    int tables() {
        return levels.stream().mapToInt(List::size).sum();
    }

    @Override
    public String toString() {
        return String.format(
                "write amplification %.2f, runs %.1f, at most %d, space %.2f, largest merge %.1f units,"
                        + " %d tables, %.2f in upper levels, at most %.0f units written for a flush",
                writeAmplification(),
                runs(),
                runsMax,
                spaceMax,
                jobUnitsMax(),
                tables(),
                upperShareMax,
                flushWrittenUnitsMax());
    }
}
