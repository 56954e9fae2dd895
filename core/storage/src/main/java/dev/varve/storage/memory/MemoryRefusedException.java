package dev.varve.storage.memory;

/** An {@link Account} cannot grow now. It holds what it held before. */
public final class MemoryRefusedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final long neededBytes;
    private final boolean isFinal;

    MemoryRefusedException(long neededBytes, long bytesMax) {
        super(
                neededBytes > bytesMax
                        ? "the request needs " + neededBytes + " bytes of memory at once, and the node has " + bytesMax
                                + " for all requests; start the server with a larger --memory"
                        : "the request needs " + neededBytes + " bytes of memory, and the node has too few free; try"
                                + " again when fewer large requests run, or start the server with a larger --memory",
                null,
                false,
                false);
        this.neededBytes = neededBytes;
        this.isFinal = neededBytes > bytesMax;
    }

    /** What the account would have held in all. The work should wait for this amount. */
    public long neededBytes() {
        return neededBytes;
    }

    /** Returns whether the need exceeds what an idle node has, so that no wait can help. */
    public boolean isFinal() {
        return isFinal;
    }
}
