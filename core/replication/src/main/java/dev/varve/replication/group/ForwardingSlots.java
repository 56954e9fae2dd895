package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.RequestId;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Names for the commands that a node forwards. Each slot names one command at a time and is free again when that
 * command is answered. So the leader remembers at most one command for each slot. The numbers in the names ascend, so a
 * delayed message cannot be mistaken for the slot's current command. Thread-safe.
 */
final class ForwardingSlots {

    private final long session;
    private final int capacity;

    @GuardedBy("this")
    private final Deque<Integer> free = new ArrayDeque<>();

    @GuardedBy("this")
    private int used;

    @GuardedBy("this")
    private long lastNumber;

    /**
     * Creates the slots.
     *
     * @param session a random number that differs from that of every other node and of every earlier process of this
     *     node
     */
    ForwardingSlots(long session, int capacity) {
        this.session = session;
        this.capacity = capacity;
    }

    /** Takes a slot, with the name of its next command. Returns null if all slots are taken. */
    @Nullable
    synchronized Slot take() {
        Integer known = free.poll();
        if (known == null && used == capacity) {
            return null;
        }
        int slot = known == null ? used++ : known;
        return new Slot(this, slot, RequestId.ofNode(session, slot, ++lastNumber));
    }

    private synchronized void free(int slot) {
        free.push(slot);
    }

    /** A taken slot. Its command may move on to another router. */
    record Slot(ForwardingSlots owner, int number, RequestId id) {

        /** Frees the slot, because its command is answered. */
        void free() {
            owner.free(number);
        }
    }
}
