package dev.varve.replication.group;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.function.BooleanSupplier;

/** The memory for the commands that all {@link CommandRouter}s of a node hold. Thread-safe. */
public final class WaitingRoom {

    private static final int WAITING_MAX = 1 << 16;
    private static final long WAITING_BYTES_MAX = 64 << 20;

    private final FairBudget bytes = new FairBudget(WAITING_BYTES_MAX, WAITING_BYTES_MAX / 8);
    private final BooleanSupplier shared;
    private volatile boolean hasShards;

    /** Creates an empty room; {@code shared} returns whether the node has several routers. */
    public WaitingRoom(BooleanSupplier shared) {
        this.shared = shared;
    }

    /** Notes that the node has the router of a shard, perhaps without a replica. */
    void share() {
        hasShards = true;
    }

    private boolean isShared() {
        return hasShards || shared.getAsBoolean();
    }

    /** Returns the failure of a command that finds no room. */
    static StoreException overloaded() {
        return new StoreException(
                Kind.OVERLOADED,
                "too many writes wait for the leader, the limits are " + WAITING_MAX + " writes and "
                        + WAITING_BYTES_MAX + " bytes; try again later");
    }

    /** Returns the part of a new router. */
    Part newPart() {
        return new Part();
    }

    /** The largest command must fit beside small ones. The memory for requests has counted all of it. */
    private static long roomBytes(RoutedCommand routed) {
        return Math.clamp(routed.sizeBytes, WAITING_BYTES_MAX / WAITING_MAX, ForwardingTurns.FREE_BYTES);
    }

    /** The part of the room that one router holds. Guarded by that router's lock. */
    final class Part {

        private long heldBytes;

        /** A shard without a leader leaves a quarter of the room to other shards, unless the tenant holds little. */
        boolean tryTake(RoutedCommand routed) {
            boolean hasEnough = heldBytes >= WAITING_BYTES_MAX / 4 * 3
                    && isShared()
                    && bytes.held(routed.tenant()) + roomBytes(routed) > WAITING_BYTES_MAX / 16;
            if (hasEnough || !bytes.tryTake(routed.tenant(), roomBytes(routed))) {
                return false;
            }
            heldBytes += roomBytes(routed);
            return true;
        }

        void charge(RoutedCommand routed) {
            bytes.charge(routed.tenant(), roomBytes(routed));
            heldBytes += roomBytes(routed);
        }

        void release(RoutedCommand routed) {
            bytes.release(routed.tenant(), roomBytes(routed));
            heldBytes -= roomBytes(routed);
        }

        /** Charges a command that is being forwarded, if the node has several routers. */
        void keepIfShared(RoutedCommand routed) {
            if (isShared()) {
                routed.keepsRoom = true;
                charge(routed);
            }
        }

        void releaseKept(RoutedCommand routed) {
            if (routed.keepsRoom) {
                routed.keepsRoom = false;
                release(routed);
            }
        }
    }
}
