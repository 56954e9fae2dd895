package dev.varve.replication.members;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * Decides when a node has caught up with the leader after its start. Until then the node is not ready, so a rolling
 * restart does not stop the next node. Thread-safe.
 *
 * <p>A busy leader is always a little ahead. So the node gets the end of the leader's log as a target, and has caught
 * up if it applies that entry within a round of {@value #ROUND_SECONDS} s. Otherwise the next round has a new target.
 * The decision is final: a later lag does not take a busy follower out of service.
 */
public final class InitialCatchUp {

    private static final long ROUND_SECONDS = 2;
    private static final long NO_TARGET = Long.MAX_VALUE;

    private final Ticker ticker;
    private volatile boolean complete;

    @GuardedBy("this")
    private long target = NO_TARGET;

    @GuardedBy("this")
    private long roundStartNanos;

    public InitialCatchUp(Ticker ticker) {
        this.ticker = ticker;
    }

    public boolean isComplete() {
        return complete;
    }

    /** Called when this node leads. A leader has applied all entries of earlier terms. */
    public void leading() {
        complete = true;
    }

    /**
     * Compares this node with the leader.
     *
     * @param appliedIndex the last entry that this node has applied
     * @param leaderIndex the last entry of the leader's log, by a recent report
     */
    public synchronized void compare(long appliedIndex, long leaderIndex) {
        long now = ticker.nanos();
        // A new leader may lack the uncommitted entry that was the target.
        if (leaderIndex < target || now - roundStartNanos > TimeUnit.SECONDS.toNanos(ROUND_SECONDS)) {
            target = leaderIndex;
            roundStartNanos = now;
        }
        if (appliedIndex >= target) {
            complete = true;
        }
    }
}
