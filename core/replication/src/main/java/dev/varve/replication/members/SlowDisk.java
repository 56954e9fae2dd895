package dev.varve.replication.members;

import java.util.concurrent.TimeUnit;

/**
 * Decides whether a leader should hand over because its disk is slow, since every write waits for the leader's disk.
 * Its fsyncs must have been {@value #FACTOR} times as slow as those of the other nodes, and at least 20 ms, at every
 * check for {@value #HOLD_SECONDS} seconds. After a transfer, this node does not hand over again for
 * {@value #REST_SECONDS} seconds. Otherwise leadership would wander while all disks are unsteady.
 *
 * <p>Not thread-safe.
 */
final class SlowDisk {

    private static final int FACTOR = 10;

    /** A shorter fsync time is never slow, because nobody would notice it. */
    private static final long MICROS_MIN = 20_000;

    private static final int HOLD_SECONDS = 10;
    private static final int REST_SECONDS = 60;

    private boolean slow;
    private long sinceNanos;
    private boolean gone;
    private long goneNanos;

    /**
     * Checks the fsync times.
     *
     * @param leads whether this node leads
     * @param ownMicros the 99th percentile of this node's fsync times; 0 if unknown
     * @param othersMicros the median of the other nodes' percentiles, the slower one of two; 0 if unknown
     * @return true if this node should hand over now
     */
    boolean look(boolean leads, long ownMicros, long othersMicros, long nowNanos) {
        if (!leads || othersMicros == 0 || ownMicros < MICROS_MIN || ownMicros <= FACTOR * othersMicros) {
            slow = false;
            return false;
        }
        if (!slow) {
            slow = true;
            sinceNanos = nowNanos;
        }
        return nowNanos - sinceNanos >= TimeUnit.SECONDS.toNanos(HOLD_SECONDS)
                && (!gone || nowNanos - goneNanos >= TimeUnit.SECONDS.toNanos(REST_SECONDS));
    }

    /** Called when this node hands over. */
    void goes(long nowNanos) {
        slow = false;
        gone = true;
        goneNanos = nowNanos;
    }
}
