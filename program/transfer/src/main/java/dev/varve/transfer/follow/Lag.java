package dev.varve.transfer.follow;

import java.util.ArrayDeque;
import java.util.Deque;

/** How long the target takes to get what its source has, from samples of the source's offset. Thread-safe. */
final class Lag {

    /** A target that is far behind needs no fine samples. */
    private static final int SAMPLES_MAX = 10_000;

    private record Sample(long nanos, long offset) {}

    /** The samples that the target has not reached. */
    private final Deque<Sample> ahead = new ArrayDeque<>();

    private long applied;
    private long lastNanos;
    private boolean isKnown;

    /** Forgets the samples, since the offsets may belong to another history. */
    synchronized void reset(long appliedOffset) {
        ahead.clear();
        applied = appliedOffset;
        isKnown = false;
    }

    /** The source had this offset after this time. */
    synchronized void sample(long nowNanos, long offset) {
        if (offset <= applied) {
            lastNanos = 0;
        } else if (ahead.size() < SAMPLES_MAX) {
            ahead.addLast(new Sample(nowNanos, offset));
        }
        isKnown = true;
    }

    synchronized void applied(long nowNanos, long offset) {
        applied = offset;
        while (!ahead.isEmpty() && ahead.getFirst().offset <= offset) {
            lastNanos = Math.max(1, nowNanos - ahead.removeFirst().nanos);
        }
    }

    /** Returns 0 only if the target had everything at the last sample, and -1 without a sample. */
    synchronized long nanos(long nowNanos) {
        if (!isKnown) {
            return -1;
        }
        return ahead.isEmpty() ? lastNanos : Math.max(Math.max(1, lastNanos), nowNanos - ahead.getFirst().nanos);
    }
}
