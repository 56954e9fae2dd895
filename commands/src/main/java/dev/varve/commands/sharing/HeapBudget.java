package dev.varve.commands.sharing;

import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;

/**
 * The limit for all budgets of a node together. Each budget allows the largest work of its kind, so their capacities
 * add up to more than the heap. This class adds up what they hold now, and those that can grow large ask it first:
 *
 * <ul>
 *   <li>Large requests and answers wait while the sum is above a third of the heap. A write is copied several times
 *       after that, and a leader also gets the writes of other nodes.
 *   <li>Scripts, transactions and locks that need much memory fail above three quarters. They hold keys and other
 *       memory, so they must not wait. The gap keeps a flood of requests from starving them.
 * </ul>
 *
 * <p>The last quarter is for the node itself, for small work, and for the garbage collector. Thread-safe.
 */
public final class HeapBudget {

    /** Work that holds up to this part of the heap is never refused here. */
    private static final int MODEST_DIVISOR = 128;

    /** The smallest region of G1. An object of half that size or more gets whole regions. */
    private static final int REGION_BYTES = 1 << 20;

    private static final int ARRAY_HEADER_BYTES = 16;

    private final long heapBytes;
    private final Map<Object, LongSupplier> parts = new ConcurrentHashMap<>();

    /** Creates a budget in which nothing counts. */
    public HeapBudget(long heapBytes) {
        this.heapBytes = heapBytes;
    }

    /** Returns the budget of the node that has a store. */
    public static HeapBudget of(Store store) {
        long heapBytes = store.state().environment().heapBytes();
        return store.state().resources().shared(HeapBudget.class, () -> new HeapBudget(heapBytes));
    }

    /** Returns how much of a small heap an array of bytes takes. That is 2 MiB for an array of 1 MiB. */
    public static long arrayBytes(long length) {
        long bytes = length + ARRAY_HEADER_BYTES;
        return bytes < REGION_BYTES / 2 ? length : Math.ceilDiv(bytes, REGION_BYTES) * REGION_BYTES;
    }

    /**
     * Counts the memory of an owner from now on, in place of what it has counted before.
     *
     * @param bytes is called under the locks of other budgets. It must be quick, and use no budget's lock
     */
    public void count(Object owner, LongSupplier bytes) {
        parts.put(owner, bytes);
    }

    /** Stops counting the memory of an owner. */
    public void forget(Object owner) {
        parts.remove(owner);
    }

    /** Returns what all owners hold now. */
    public long usedBytes() {
        long bytes = 0;
        for (LongSupplier part : parts.values()) {
            bytes += part.getAsLong();
        }
        return bytes;
    }

    /** Returns whether work that can wait may take so much more. */
    public boolean hasRoom(long bytes) {
        return usedBytes() + bytes <= heapBytes / 3;
    }

    /**
     * Returns whether work may keep memory that it has just taken. Taking it first keeps two threads from using the
     * same room.
     *
     * @param heldBytes all that the work, or its tenant, holds of that kind
     */
    public boolean mayKeep(long heldBytes) {
        return heldBytes <= heapBytes / MODEST_DIVISOR || usedBytes() <= heapBytes / 4 * 3;
    }

    /** Returns the failure of work that may not keep its memory. */
    public static StoreException full() {
        return new StoreException(
                StoreException.Kind.OVERLOADED,
                "the command needs more memory than the node has free; nothing was written. Try again when fewer large"
                        + " commands run, or start the server with a larger --memory");
    }
}
