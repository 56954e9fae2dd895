package dev.varve.storage.log;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Maps the index of an entry to its position in the log. Stores the offset of every 32nd entry, in 4 bytes. A reader
 * finds the others by skipping records from there. Thread-safe.
 */
final class EntryIndex {

    private static final int STRIDE = 32;

    /** Runs of entries with consecutive indexes in one segment, by their first index. Guarded by this. */
    private final TreeMap<Long, Run> runs = new TreeMap<>();

    /** The entries before the first run, which were not read when the log was opened; null if there are none. */
    private volatile @Nullable EarlierEntries earlier;

    /**
     * True if the next entry must start a run, because truncated entries lie between it and the last one. Guarded by
     * this.
     */
    private boolean broken;

    private static final class Run {
        private final int segmentNumber;
        private final long first;
        private long last;
        private int[] offsets = new int[4];

        Run(int segmentNumber, long first) {
            this.segmentNumber = segmentNumber;
            this.first = first;
            this.last = first - 1;
        }

        void add(int offset) {
            last++;
            if ((last - first) % STRIDE == 0) {
                int slot = (int) ((last - first) / STRIDE);
                if (slot == offsets.length) {
                    offsets = Arrays.copyOf(offsets, 2 * slot);
                }
                offsets[slot] = offset;
            }
        }
    }

    /** A position from which an entry is found by skipping {@code skip} entries. */
    record Start(long position, int skip) {}

    /** The first indexed entry of a segment. */
    record Begin(int segmentNumber, long index) {}

    /** Sets the entries that precede the first added one. Called before any entry is added. */
    void follow(EarlierEntries entries) {
        earlier = entries;
    }

    /** Adds the position of an entry. It must be the first entry, or follow the last one. */
    synchronized void add(long index, long position) {
        Map.Entry<Long, Run> last = runs.lastEntry();
        Run run = last == null ? null : last.getValue();
        if (run == null
                || broken
                || run.segmentNumber != LogPosition.segmentNumber(position)
                || run.last != index - 1) {
            run = new Run(LogPosition.segmentNumber(position), index);
            runs.put(index, run);
            broken = false;
        }
        run.add(LogPosition.offset(position));
    }

    /** Returns where to look for an entry, which must lie between the first and the last. May read segments. */
    Start find(long index) throws IOException {
        EarlierEntries before = earlier;
        if (before != null && before.reach(index)) {
            return before.find(index);
        }
        Start start = lookUp(index);
        if (start == null) {
            throw new IllegalArgumentException("the log has no entry " + index);
        }
        return start;
    }

    /** Returns where to look for an entry that was added, or null if it was not. */
    synchronized @Nullable Start lookUp(long index) {
        Map.Entry<Long, Run> entry = runs.floorEntry(index);
        if (entry == null || entry.getValue().last < index) {
            return null;
        }
        Run run = entry.getValue();
        long distance = index - run.first;
        return new Start(
                LogPosition.of(run.segmentNumber, run.offsets[(int) (distance / STRIDE)]), (int) (distance % STRIDE));
    }

    /**
     * Returns the last entry that follows this one in its segment with nothing between them; 0 if that is not known
     * without reading segments.
     */
    long lastOfRun(long index) {
        EarlierEntries before = earlier;
        if (before != null && before.reach(index)) {
            return before.lastOfRun(index);
        }
        synchronized (this) {
            Map.Entry<Long, Run> entry = runs.floorEntry(index);
            return entry == null || entry.getValue().last < index ? 0 : entry.getValue().last;
        }
    }

    /** Returns the first indexed entry of each segment, in descending order. Some may be truncated already. */
    synchronized List<Begin> begins() {
        List<Begin> begins = new ArrayList<>();
        runs.descendingMap().values().forEach(run -> begins.add(new Begin(run.segmentNumber, run.first)));
        if (earlier != null) {
            earlier.addBegins(begins);
        }
        return begins;
    }

    /** Removes all entries above {@code lastKept}. */
    synchronized void truncateSuffix(long lastKept) {
        broken = true;
        runs.tailMap(lastKept + 1, true).clear();
        Map.Entry<Long, Run> last = runs.lastEntry();
        if (last != null) {
            last.getValue().last = Math.min(last.getValue().last, lastKept);
        }
        if (earlier != null) {
            earlier.truncateSuffix(lastKept);
        }
    }

    /** May remove entries below {@code firstKept}. Entries in the same run as {@code firstKept} stay. */
    synchronized void truncatePrefix(long firstKept) {
        runs.values().removeIf(run -> run.last < firstKept);
        if (earlier != null) {
            earlier.truncatePrefix(firstKept);
        }
    }

    /**
     * See {@link Log#firstOfLast}.
     *
     * @param size returns the size of a segment by its number
     */
    synchronized long firstOfLast(long bytes, IntToLongFunction size) {
        long first = 0;
        long counted = 0;
        int segment = -1;
        for (Begin begin : begins()) {
            if (begin.segmentNumber != segment) {
                if (counted >= bytes) {
                    break;
                }
                segment = begin.segmentNumber;
                counted += size.applyAsLong(segment);
            }
            first = begin.index;
        }
        return first;
    }

    /** Returns the number of the oldest segment that is needed to find entries, or -1 if there are none. */
    synchronized int oldestSegment() {
        int before = earlier == null ? -1 : earlier.oldestSegment();
        if (before >= 0) {
            return before;
        }
        return runs.isEmpty() ? -1 : runs.firstEntry().getValue().segmentNumber;
    }
}
