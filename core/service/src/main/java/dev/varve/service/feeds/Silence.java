package dev.varve.service.feeds;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a reader of the logs has waited too long for a leader or a replica. The limit covers an election. The
 * time in which a job holds the reader's shards does not count, unless the job is stuck. Thread-safe.
 */
public final class Silence {

    /** A job that holds a shard for longer has lost a majority. The reader then ends, and names the shard. */
    private static final long JOB_NANOS_MAX = TimeUnit.MINUTES.toNanos(1);

    /** The election timeout for which the usual limits are chosen. */
    private static final int USUAL_ELECTION_MILLIS = 500;

    /** A leader's silence is noticed within two timeouts, and its successor may fail too. */
    private static final int TIMEOUTS = 4;

    private final long limitNanos;

    private volatile boolean wasHeld;
    private volatile long heldNanos;

    /**
     * @param usual the limit with the default election timeout
     * @param electionMillis the election timeout of this node; 0 on a single server
     */
    Silence(Duration usual, int electionMillis) {
        this.limitNanos = usual.plusMillis((long) TIMEOUTS * Math.max(0, electionMillis - USUAL_ELECTION_MILLIS))
                .toNanos();
    }

    public long limitNanos() {
        return limitNanos;
    }

    /** Returns the limit in whole seconds, for messages. */
    public long limitSeconds() {
        return TimeUnit.NANOSECONDS.toSeconds(limitNanos);
    }

    /**
     * Returns whether a silence has exceeded the limit. The caller repeats this while the silence lasts.
     *
     * @param isHeld see {@link RangeLogs#isHeldByJob}
     */
    public boolean isTooLong(long sinceNanos, long nowNanos, boolean isHeld) {
        if (isHeld) {
            heldNanos = nowNanos;
            wasHeld = true;
        }
        long silentNanos = nowNanos - sinceNanos;
        boolean isExcused = wasHeld && nowNanos - heldNanos < limitNanos && silentNanos < limitNanos + JOB_NANOS_MAX;
        return silentNanos >= limitNanos && !isExcused;
    }
}
