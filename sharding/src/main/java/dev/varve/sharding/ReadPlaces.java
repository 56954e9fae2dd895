package dev.varve.sharding;

import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Limits the calls that the reads of this node have under way to each shard. A callee takes only so many calls and
 * bytes of one node, for all its users together. So the slow reads of one user could otherwise keep out all other
 * reads, and the locks of spanning writes. Thread-safe.
 */
public final class ReadPlaces {

    /** With the reserve, this stays far below the 1,024 calls that a callee takes. */
    static final int PLACES = 256;

    /** A call takes a further place for each so many bytes. */
    private static final int PLACE_BYTES = 64 << 10;

    private final Map<Integer, FairBudget> byShard = new ConcurrentHashMap<>();

    ReadPlaces() {}

    /**
     * Takes the places for a call. A read that gets none tries again after a pause.
     *
     * @return the task to run once when the call has ended, or null if the tenant has its share
     */
    public @Nullable Runnable tryTake(int shard, Tenant tenant, int bytes) {
        FairBudget places = byShard.computeIfAbsent(shard, _ -> new FairBudget(PLACES, PLACES / 4));
        int taken = Math.min(PLACES, 1 + bytes / PLACE_BYTES);
        return places.tryTake(tenant, taken) ? () -> places.release(tenant, taken) : null;
    }
}
