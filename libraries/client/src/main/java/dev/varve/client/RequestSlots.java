package dev.varve.client;

import java.security.SecureRandom;
import java.util.ArrayDeque;
import java.util.Base64;

/**
 * Names writes, so that the server recognises repetitions and applies each write once. A name has the form
 * {@code @SESSION/SLOT/NUMBER}. Each slot has one write in flight, and the numbers of its writes ascend. So the server
 * has to remember only one write for each slot.
 *
 * <p>Thread-safe.
 */
final class RequestSlots {

    private static final int SLOTS = 1 << 16;
    private static final int SESSION_BYTES = 16;

    /** A slot in use, which belongs to one write at a time. */
    static final class Slot {
        private final String prefix;
        private long number;

        private Slot(String prefix) {
            this.prefix = prefix;
        }

        /** Returns the name of the write that has the slot. */
        String name() {
            return prefix + number;
        }
    }

    /** How the write of a slot has ended. */
    enum End {
        ANSWERED,
        /** The server has no room for another slot of this user. Slots that it knows still work, and are used first. */
        NO_ROOM,
        /**
         * The write may still be in progress. The server would let the next write of the slot wait for it, so the slot
         * is used again only when there is no other.
         */
        UNKNOWN
    }

    private final ArrayDeque<Slot> free = new ArrayDeque<>();

    /** The slots of writes that may still be in progress, oldest first. */
    private final ArrayDeque<Slot> unsettled = new ArrayDeque<>();

    private String session = "";
    private int made;

    /** Takes a slot for the next write. Fewer than 65,536 can be taken at a time. */
    synchronized Slot take() {
        Slot slot = free.poll();
        if (slot == null) {
            slot = made < SLOTS ? new Slot("@" + session() + "/" + made++ + "/") : unsettled.remove();
        }
        slot.number++;
        return slot;
    }

    /** Returns the slot of a write. */
    synchronized void release(Slot slot, End end) {
        switch (end) {
            case ANSWERED -> free.addFirst(slot);
            case NO_ROOM -> free.addLast(slot);
            case UNKNOWN -> unsettled.add(slot);
        }
    }

    private String session() {
        if (session.isEmpty()) {
            byte[] id = new byte[SESSION_BYTES];
            new SecureRandom().nextBytes(id);
            session = Base64.getUrlEncoder().withoutPadding().encodeToString(id);
        }
        return session;
    }
}
