package dev.varve.storage.compaction;

import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * The disk space of a store and the part of it that is live, computed from the manifest. Immutable.
 *
 * <p>Live bytes are counted before compression, the bytes of files as they are. So compression makes room.
 *
 * <p>Newer entries may hide some of what tables point to. The upper limit is the number of entries in tables above that
 * are newer than the table's regarded revision (see {@link Hiding}). A table has hidden entries of its own only if they
 * were needed for older revisions when it was written.
 *
 * @param fileBytes size of all segments and tables
 * @param liveBytes bytes that tables point to, the tables themselves, and the log that no table covers yet
 * @param hiddenBytes upper limit of the bytes that tables point to, but newer entries or tombstones in other tables
 *     hide
 * @param likelyHiddenBytes estimate of these bytes if overwritten keys are chosen at random
 * @param referenced number of bytes that tables point to, by segment id
 */
public record SpaceUse(
        long fileBytes, long liveBytes, long hiddenBytes, long likelyHiddenBytes, SegmentBytes referenced) {

    /**
     * A segment that may be collected.
     *
     * @param id its id
     * @param sizeBytes bytes of its frames, or of its file
     * @param originalBytes size of the frames without compression
     */
    public record Collectable(long id, long sizeBytes, long originalBytes) {

        /** The size without compression of the frames to which tables point. */
        public long liveBytes(SegmentBytes referenced) {
            double expansion = sizeBytes == 0 ? 1 : Math.max(1, (double) originalBytes / sizeBytes);
            return (long) (referenced.bytesIn(id) * expansion);
        }
    }

    /** Further facts about tables, which tell how much of them is hidden. */
    @FunctionalInterface
    public interface Hiding {
        /**
         * The regarded revision of a table: entries up to this revision were taken into account when the table was last
         * written, so it has nothing that they hide.
         */
        long regarded(TableInfo table);

        /** The part of the table that was kept only for readers that no longer exist, 0 to 1. */
        default double released(TableInfo table) {
            return 0;
        }

        /** The lowest revision that is read, or may be read later. */
        default long oldestRead() {
            return 0;
        }

        /** The number of revisions from one to another, both inclusive, without those that the store has skipped. */
        default long revisions(long first, long last) {
            return last - first + 1;
        }

        /** Upper limit of the part of the table that the range tombstones of a table above it cover, 0 to 1. */
        default double covered(TableInfo table, TableInfo upper) {
            return 1;
        }
    }

    /**
     * Computes the space use.
     *
     * @param levels the tables of each level
     * @param referenced number of bytes that they point to, by segment id
     * @param segments the segments that may be collected
     * @param otherBytes bytes of the other segments, which count as live
     * @param hiding further facts about the tables
     * @param overwriting the part of a table's entries that overwrite or delete a key in an older table
     */
    public static SpaceUse of(
            List<List<TableInfo>> levels,
            SegmentBytes referenced,
            List<Collectable> segments,
            long otherBytes,
            Hiding hiding,
            ToDoubleFunction<TableInfo> overwriting) {
        long tableBytes = levels.stream().mapToLong(Compaction::sizeBytes).sum();
        long files = tableBytes + otherBytes;
        long liveValues = 0;
        for (Collectable segment : segments) {
            files += segment.sizeBytes();
            liveValues += segment.liveBytes(referenced);
        }
        // A byte that a table points to stands for so many live bytes that can be collected, on average.
        double weight = (double) liveValues / Math.max(1, referenced.total());
        double hidden = 0;
        double likelyHidden = 0;
        Map<Long, Double> hits = hits(levels, overwriting);
        for (int level = 0; level < levels.size(); level++) {
            for (TableInfo table : levels.get(level)) {
                double bytes = table.pointedBytes() * weight;
                double released = hiding.released(table);
                double ownBytes = Math.max(released, spentShare(levels, level, table, hiding)) * table.sizeBytes();
                double most = hiddenShare(levels, level, table, hiding);
                double likely = Math.min(most, likelyHiddenShare(levels, level, table, hiding, hits));
                hidden += bytes * most + ownBytes;
                likelyHidden += bytes * Math.max(released, likely) + ownBytes;
            }
        }
        return new SpaceUse(
                files, tableBytes + otherBytes + liveValues, (long) hidden, (long) likelyHidden, referenced);
    }

    /**
     * Upper limit of the part of a table's entries that is hidden. It adds up the entries that were kept for readers
     * that no longer exist, one entry for each newer entry above it, and what range tombstones above it cover.
     *
     * @param level the level of the table
     */
    static double hiddenShare(List<List<TableInfo>> levels, int level, TableInfo table, Hiding hiding) {
        double later = laterEntries(levels, level, table, hiding) / Math.max(1, table.entries());
        double ranges = covering(levels, level, table, hiding).stream()
                .mapToDouble(upper -> hiding.covered(table, upper))
                .sum();
        return Math.min(1, hiding.released(table) + later + ranges);
    }

    /**
     * The part of a table of mostly tombstones that hides nothing any more, since collection has emptied the tables
     * below. A rewrite drops all these tombstones.
     */
    static double spentShare(List<List<TableInfo>> levels, int level, TableInfo table, Hiding hiding) {
        boolean isSpent = level > 0
                && 2 * table.tombstones() > table.entries()
                && table.maxRevision() <= hiding.oldestRead()
                && !CompactionPicker.overlapsBelow(level, table, levels);
        return isSpent ? (double) table.tombstones() / table.entries() : 0;
    }

    /** The tables above a table whose range tombstones may hide entries of it. */
    static List<TableInfo> covering(List<List<TableInfo>> levels, int level, TableInfo table, Hiding hiding) {
        long regarded = hiding.regarded(table);
        return above(levels, level, table).stream()
                .filter(upper -> upper.rangeTombstones() > 0 && upper.maxRevision() > regarded)
                .toList();
    }

    /** Estimates how many entries above a table lie in its key range and are newer than its regarded revision. */
    private static double laterEntries(List<List<TableInfo>> levels, int level, TableInfo table, Hiding hiding) {
        long regarded = hiding.regarded(table);
        double entries = 0;
        for (TableInfo upper : above(levels, level, table)) {
            double later = laterPart(upper, regarded, hiding) * upper.entries();
            entries +=
                    later / (level == 0 ? 1 : overlapping(levels, level, upper).size());
        }
        return entries;
    }

    /** The part of a table's revisions that is later than a given one. */
    private static double laterPart(TableInfo table, long revision, Hiding hiding) {
        long from = Math.max(revision + 1, table.minRevision());
        long last = table.maxRevision();
        if (from > last || from == table.minRevision()) {
            return from > last ? 0 : 1;
        }
        return Math.min(1, (double) hiding.revisions(from, last) / hiding.revisions(table.minRevision(), last));
    }

    /**
     * The probability that an entry of a table is hidden. If n random writes hit m keys, a key is missed with a
     * probability of about exp(-n / m).
     */
    private static double likelyHiddenShare(
            List<List<TableInfo>> levels, int level, TableInfo table, Hiding hiding, Map<Long, Double> hits) {
        long regarded = hiding.regarded(table);
        double hit = 0;
        for (TableInfo upper : above(levels, level, table)) {
            hit += laterPart(upper, regarded, hiding) * hits.getOrDefault(upper.id(), 0.0);
        }
        return 1 - Math.exp(-hit);
    }

    /**
     * The number of entries of each table that overwrite or delete an older key, divided by the number of keys below
     * the table; by table id.
     */
    private static Map<Long, Double> hits(List<List<TableInfo>> levels, ToDoubleFunction<TableInfo> overwriting) {
        Map<Long, Double> hits = new HashMap<>();
        Map<Long, Double> newKeys = new HashMap<>(); // The keys of each table that no table below it has.
        for (int level = levels.size() - 1; level >= 0; level--) {
            for (TableInfo table : levels.get(level).reversed()) {
                double keys = 0;
                // Tables of level 0 overlap, so the older ones count as below. The others are not in the map yet.
                for (int below = level == 0 ? 0 : level + 1; below < levels.size(); below++) {
                    for (TableInfo lower : overlapping(levels, below, table)) {
                        keys += newKeys.getOrDefault(lower.id(), 0.0);
                    }
                }
                double taking = keys == 0 ? 0 : overwriting.applyAsDouble(table) * table.entries();
                hits.put(table.id(), taking / Math.max(1, keys));
                newKeys.put(table.id(), table.entries() - taking);
            }
        }
        return hits;
    }

    /** The tables that may hide entries of a table. For a table of level 0 they are in its own level. */
    private static List<TableInfo> above(List<List<TableInfo>> levels, int level, TableInfo table) {
        List<TableInfo> above = new ArrayList<>();
        for (int upper = 0; upper < Math.max(1, level); upper++) {
            above.addAll(overlapping(levels, upper, table));
        }
        return above;
    }

    /** The tables of a level that have keys in the range of a table. */
    private static List<TableInfo> overlapping(List<List<TableInfo>> levels, int level, TableInfo table) {
        return level == 0
                ? levels.getFirst().stream()
                        .filter(young -> overlap(young, table))
                        .toList()
                : CompactionPicker.overlapping(table.smallestKey(), table.largestKey(), levels.get(level));
    }

    private static boolean overlap(TableInfo a, TableInfo b) {
        return Arrays.compareUnsigned(a.largestKey(), b.smallestKey()) >= 0
                && Arrays.compareUnsigned(b.largestKey(), a.smallestKey()) >= 0;
    }

    /** The estimate of the live data, without what newer entries hide. */
    public long likelyLiveBytes() {
        return liveBytes - likelyHiddenBytes;
    }

    /** Number of bytes of a segment to which no table points. */
    long dead(Collectable segment) {
        return Math.max(0, segment.sizeBytes() - referenced.bytesIn(segment.id()));
    }
}
