package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * The log no longer has the changes from which {@link Changes} should go on, or the store has lost writes that the
 * reader has seen. A program that keeps a copy of the data reads all of it again.
 */
public final class CompactedException extends StoreException {

    private static final long serialVersionUID = 1L;

    private final long oldest;

    CompactedException(String message, long oldest, @Nullable Throwable cause) {
        super(Kind.COMPACTED, message, cause);
        this.oldest = oldest;
    }

    /** The lowest position from which {@link Store#changes} can go on. */
    public long oldest() {
        return oldest;
    }
}
