package dev.varve.storage.log;

import java.util.Map;
import java.util.TreeMap;

/**
 * The terms of consecutive entries, stored as runs. A term changes only with the leader, so there are few runs. Not
 * thread-safe.
 */
public final class TermRuns {

    /** Maps the index of the first entry of a run to its term. */
    private final TreeMap<Long, Long> runs = new TreeMap<>();

    private long last;

    /** Removes everything, and continues after this index. */
    public void reset(long lastIndex) {
        runs.clear();
        last = lastIndex;
    }

    /** Copies the contents of the other object. */
    public void copyOf(TermRuns other) {
        runs.clear();
        runs.putAll(other.runs);
        last = other.last;
    }

    /** Adds the next entry. */
    public void append(long index, long term) {
        Map.Entry<Long, Long> run = runs.lastEntry();
        if (run == null || run.getValue() != term) {
            runs.put(index, term);
        }
        last = index;
    }

    /** Removes the entries above this index. */
    public void truncateSuffix(long lastKept) {
        runs.tailMap(lastKept, false).clear();
        last = Math.min(last, lastKept);
    }

    /** Removes the entries below this index, but only whole runs. */
    public void truncatePrefix(long firstKept) {
        Long start = runs.floorKey(firstKept);
        if (start != null) {
            runs.headMap(start, false).clear();
        }
    }

    /** Returns the term of an entry, or 0 if it lies after the last one or before the known ones. */
    public long term(long index) {
        Map.Entry<Long, Long> run = index > last ? null : runs.floorEntry(index);
        return run == null ? 0 : run.getValue();
    }
}
