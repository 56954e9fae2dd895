package dev.varve.server.net;

/**
 * The memory for requests and large answers. A quarter is reserved for small ones, because a large request holds memory
 * for its whole announced body, even while its client sends nothing. Thread-safe.
 */
public final class RequestMemory {

    private static final int SMALL_BYTES_MAX = 16 << 10;

    /** An answer has to fit into one buffer. */
    private static final long SHARE_BYTES_MAX = 1 << 30;

    private final MemoryBudget small;
    private final MemoryBudget large;
    private final long shareBytes;

    /** @param largestBytes the size of the largest request, which must always fit */
    public RequestMemory(long capacityBytes, long largestBytes) {
        // Makes room for a few small requests even if all limits are tiny.
        long bytes = Math.max(capacityBytes, 8L * SMALL_BYTES_MAX);
        small = new MemoryBudget(bytes / 4);
        large = new MemoryBudget(Math.max(bytes - bytes / 4, largestBytes));
        shareBytes = Math.min(SHARE_BYTES_MAX, Math.max(large.capacityBytes() / 6 * 5, largestBytes + SMALL_BYTES_MAX));
    }

    /** Returns whether memory of this size belongs to the budget of large requests. */
    public static boolean isLarge(long bytes) {
        return bytes > SMALL_BYTES_MAX;
    }

    /** The most that one connection may use for one answer, or keep in a {@link MemoryShare}. */
    public long shareBytes() {
        return shareBytes;
    }

    /** Returns the budget for a request or an answer of this size. Its memory must be released to the same budget. */
    public MemoryBudget of(long bytes) {
        return isLarge(bytes) ? large : small;
    }

    /** The budget of large requests and answers. */
    public MemoryBudget large() {
        return large;
    }

    /** Releases bytes that were reserved in one step. */
    public void release(long bytes) {
        of(bytes).release(bytes);
    }

    /** The memory in use. */
    public long usedBytes() {
        return small.usedBytes() + large.usedBytes();
    }

    /** The maximum memory in use. */
    public long capacityBytes() {
        return small.capacityBytes() + large.capacityBytes();
    }

    /** How many requests wait for memory. */
    public int waiting() {
        return small.waiting() + large.waiting();
    }
}
