package dev.varve.storage.versions;

import java.util.concurrent.atomic.LongAdder;

/**
 * Predicts how many entries the next range will return: as many as the shorter one of the last two. So a single long
 * range among short ones changes nothing. Thread-safe. If two ranges end at the same moment, one may be missed.
 */
public final class RangeLengths {

    private final LongAdder passed = new LongAdder();
    private volatile int last;
    private volatile int beforeLast;

    int expected() {
        return Math.min(last, beforeLast);
    }

    /** The number of keys that all ranges have passed, deleted ones included. */
    public long passedEntries() {
        return passed.sum();
    }

    void countPassed(int entries) {
        passed.add(entries);
    }

    /** Records the number of entries that a range returned before it was closed. */
    void ended(long entries) {
        beforeLast = last;
        last = (int) Math.min(entries, Integer.MAX_VALUE);
    }
}
