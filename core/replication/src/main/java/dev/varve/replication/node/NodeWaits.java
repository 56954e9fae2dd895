package dev.varve.replication.node;

import dev.varve.replication.group.GroupWaits;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Periods;
import org.jspecify.annotations.Nullable;

/**
 * The long waits of a node within some period, whichever requests they concerned.
 *
 * @param disk when the log was being written and fsynced
 * @param pacing when writes were delayed
 * @param group null on a single server
 */
public record NodeWaits(
        Periods disk, Periods pacing, @Nullable GroupWaits group) {

    public static final NodeWaits NONE = new NodeWaits(Periods.NONE, Periods.NONE, null);

    /** Returns the waits for a shard that has no replica on this node: all of the time belongs to its leader. */
    public static NodeWaits elsewhere(long fromNanos, long toNanos) {
        Periods whole = Periods.of(fromNanos, toNanos);
        return new NodeWaits(Periods.NONE, Periods.NONE, new GroupWaits(whole, Periods.NONE, whole));
    }

    /** Returns the waits between two times of the ticker. Never waits for the disk. */
    public static NodeWaits of(Replica replica, long fromNanos, long toNanos) {
        try {
            StateMachine state = replica.store().state();
            return new NodeWaits(
                    state.log().diskWaits().during(fromNanos, toNanos),
                    state.pacer().waits().during(fromNanos, toNanos),
                    replica.groupWaits(fromNanos, toNanos));
        } catch (StoreException e) { // The store is being replaced.
            return NONE;
        }
    }
}
