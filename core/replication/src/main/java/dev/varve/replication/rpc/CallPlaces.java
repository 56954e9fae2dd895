package dev.varve.replication.rpc;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Shares the calls that this node has under way. A callee takes only so many calls and bytes of one node, for all its
 * users together. So the slow calls of one user could otherwise keep out all others, and also locks and Raft's own
 * messages. Thread-safe.
 */
public final class CallPlaces {

    /** With the reserve, this stays far below the 1,024 calls that a callee takes. */
    static final int PLACES = 256;

    /** A call takes a further place for each so many bytes. */
    private static final int PLACE_BYTES = 64 << 10;

    /** By the id of a shard, or for shard 0 by the name of a node. */
    private final Map<Object, FairBudget> budgets = new ConcurrentHashMap<>();

    CallPlaces() {}

    /**
     * Takes the places for a call.
     *
     * @return the task to run once when the call has ended, or null if the tenant has its share
     */
    public @Nullable Runnable tryTake(String node, int shard, Tenant tenant, int bytes) {
        FairBudget places = budgets.computeIfAbsent(shard == 0 ? node : shard, _ -> new FairBudget(PLACES, PLACES / 4));
        int taken = Math.min(PLACES, 1 + bytes / PLACE_BYTES);
        return places.tryTake(tenant, taken) ? () -> places.release(tenant, taken) : null;
    }

    /** Forgets a shard that is gone. */
    public void forget(int shard) {
        budgets.remove(shard);
    }
}
