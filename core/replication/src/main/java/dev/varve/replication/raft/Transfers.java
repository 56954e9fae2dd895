package dev.varve.replication.raft;

import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * Matches the transfers of leadership that a node begins with their outcomes. JRaft reports none: the leader stops, and
 * later it or another node leads. These events arrive in order, but perhaps after the next transfer has begun.
 */
public final class Transfers {

    /** The reason of a transfer because the node stops. */
    public static final String SHUTDOWN = "the node shuts down";

    public static final String REQUESTED = "an administrator asked for it";

    /** One transfer. Its successor is null if JRaft chooses it. */
    public record Transfer(@Nullable String successor, String reason) {

        /** Returns whether the transfer has reached its aim, if a node leads after it. */
        public boolean hasSucceeded(String from, String leader) {
            return !leader.equals(from) && (successor == null || successor.equals(leader));
        }
    }

    private final Queue<Transfer> begun = new ConcurrentLinkedQueue<>();
    private volatile @Nullable Transfer running;

    /** Called before JRaft gets a transfer, since the leader may stop before that call returns. */
    void begins(Transfer transfer) {
        begun.add(transfer);
    }

    void refused(Transfer transfer) {
        begun.remove(transfer);
    }

    /** Called by the state machine's thread when this node has stopped leading. */
    public void stopped() {
        running = begun.poll();
    }

    /** Called by that thread when any node leads. Returns the transfer that ends with this, or null. */
    public @Nullable Transfer ended() {
        Transfer last = running;
        running = null;
        return last;
    }
}
