package dev.varve.server.net;

/**
 * Memory that one connection keeps beyond a request, such as answers that its client has not read. It is a part of the
 * budget for large requests, and never all of it. Used only on the connection's event loop.
 */
public final class MemoryShare {

    /** The share grows and shrinks in such steps, so that it seldom needs the budget, which all threads use. */
    private static final long STEP_BYTES = 32 << 10;

    private final RequestMemory memory;
    private long heldBytes;

    public MemoryShare(RequestMemory memory) {
        this.memory = memory;
    }

    /** The memory that is reserved. */
    public long heldBytes() {
        return heldBytes;
    }

    /**
     * Reserves memory until the share has so many bytes. It never waits.
     *
     * @param urgent whether the share may pass requests that wait, and exceed the budget as they may
     * @return false if the bytes exceed {@link RequestMemory#shareBytes}, or are not free
     */
    public boolean tryHold(long bytes, boolean urgent) {
        if (bytes <= heldBytes) {
            return true;
        }
        long more = steps(bytes) - heldBytes;
        if (bytes > memory.shareBytes()
                || !(urgent ? memory.large().tryGrow(more) : memory.large().tryReserve(more))) {
            return false;
        }
        heldBytes += more;
        return true;
    }

    /** Frees what the share holds beyond so many bytes. */
    public void reduce(long bytes) {
        long kept = steps(Math.max(0, bytes));
        if (kept < heldBytes) {
            long freed = heldBytes - kept;
            heldBytes = kept;
            memory.large().release(freed);
        }
    }

    /** Takes over the memory of the current request, if that is a large one. */
    public void takeFrom(Intake intake) {
        if (RequestMemory.isLarge(intake.leaseBytes())) {
            heldBytes += intake.takeLease();
        }
    }

    /** Makes all that the share holds the memory of the current request. */
    public void giveTo(Intake intake) {
        if (RequestMemory.isLarge(heldBytes)) {
            intake.releaseLease();
            intake.addToLease(heldBytes);
            heldBytes = 0;
        }
    }

    /** Returns whether requests wait for the memory that shares hold. */
    public boolean isWanted() {
        return heldBytes > 0 && memory.large().waiting() > 0;
    }

    private static long steps(long bytes) {
        return Math.ceilDiv(bytes, STEP_BYTES) * STEP_BYTES;
    }
}
