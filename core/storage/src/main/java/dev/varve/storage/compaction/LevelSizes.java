package dev.varve.storage.compaction;

import static dev.varve.storage.compaction.CompactionPicker.LEVELS;
import static dev.varve.storage.compaction.CompactionPicker.YOUNG_TABLES;

import dev.varve.storage.index.TableInfo;
import java.util.List;

/**
 * The sizes that the levels have, and the sizes that they and their tables should have. Immutable.
 *
 * <p>A <i>unit</i> is what one flush writes: the size of the largest table of levels 0 and 1.
 *
 * <p>The targets come from the bottom, as with RocksDB's dynamic levels. The target of each level is the target of the
 * next one divided by {@value #GROWTH}, and the last level counts with the size of the largest level. So the upper
 * levels hold an eighth of the keys at any size of the store. When that would give level 1 more than
 * {@value #TOP_UNITS} units, the last level exceeds its own target, and the store gets one more level.
 */
final class LevelSizes {

    /** The target of a level divided by the target of the level above. */
    static final int GROWTH = 8;

    /** The largest target of level 1, in units. It bounds a merge of level 0. */
    static final int TOP_UNITS = 16;

    /** A unit is at least the size of a memtable divided by this. Otherwise tiny flushes would build small levels. */
    private static final int SMALLEST_UNIT = 32;

    /** A memtable needs about this many bytes for its smallest entries. */
    private static final int MEMTABLE_ENTRY_BYTES = 64;

    private final long memtableBytes;
    private final long unit;
    private final long[] bytes = new long[LEVELS];
    private final double[] targets = new double[LEVELS];
    private final double entryBytes;

    /** Takes one pass over the tables. */
    LevelSizes(List<List<TableInfo>> levels, long memtableBytes) {
        this.memtableBytes = memtableBytes;
        long largestTable = 0;
        long largestLevel = 0;
        long allBytes = 0;
        long entries = 0;
        int last = 1;
        for (int level = 0; level < LEVELS; level++) {
            for (TableInfo table : levels.get(level)) {
                bytes[level] += table.sizeBytes();
                entries += table.entries();
                largestTable = level <= 1 ? Math.max(largestTable, table.sizeBytes()) : largestTable;
            }
            allBytes += bytes[level];
            if (level > 0 && bytes[level] > 0) {
                last = level;
                largestLevel = Math.max(largestLevel, bytes[level]);
            }
        }
        this.unit = Math.clamp(largestTable, Math.max(1, memtableBytes / SMALLEST_UNIT), memtableBytes);
        this.entryBytes = (double) allBytes / Math.max(1, entries);
        for (int level = 1; level < LEVELS; level++) {
            double fromTop = TOP_UNITS * unit * Math.pow(GROWTH, level - 1);
            double fromBottom = largestLevel / Math.pow(GROWTH, last - level);
            double least = (double) YOUNG_TABLES * unit;
            if (level >= last) {
                targets[level] = fromTop;
            } else if (level == 1) {
                targets[level] = Math.clamp(fromBottom, least, fromTop);
            } else { // A store that has shrunk has more levels than it needs. Tables move through those unchanged.
                targets[level] = fromBottom < least ? 1 : fromBottom;
            }
        }
    }

    long unit() {
        return unit;
    }

    /** The size of a level's tables together. */
    long bytes(int level) {
        return bytes[level];
    }

    /** The size that a level below level 0 should not reach. */
    double targetBytes(int level) {
        return targets[level];
    }

    /**
     * The size at which a merge into a level starts a new table. In level 1 it is a little less than a unit, so that
     * merges do not increase the unit. It doubles with each further level, up to the bytes or the entries that a
     * memtable can hold. So writing a table takes no more heap in a merge than it may take in a flush.
     */
    long tableBytes(int level) {
        long most = (long) (memtableBytes * Math.min(1, entryBytes / MEMTABLE_ENTRY_BYTES));
        return Math.clamp(most, unit, unit << (level - 1)) * 7 / 8;
    }
}
