package dev.varve.insight.findings;

/**
 * Remembers the commit index of each of the last seconds. The number of entries that a node lacks does not show
 * whether it lags, because a busy cluster always has thousands in transit. Their age does. Thread-safe.
 */
final class CommitHistory {

    /** More than the age of the oldest status with which a node still counts as reachable. */
    static final int SECONDS = 5;

    private final long[] indexes = new long[SECONDS + 1];
    private int next;

    /** Must be called once a second. */
    synchronized void add(long commitIndex) {
        indexes[next] = commitIndex;
        next = (next + 1) % indexes.length;
    }

    /** Returns an index that was committed at least {@value #SECONDS} seconds ago; 0 if none is known. */
    synchronized long overdue() {
        return indexes[next];
    }
}
