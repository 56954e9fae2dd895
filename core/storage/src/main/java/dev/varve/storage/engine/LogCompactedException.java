package dev.varve.storage.engine;

import java.io.IOException;

/** The log no longer has the client writes that follow a revision. */
public final class LogCompactedException extends IOException {

    private static final long serialVersionUID = 1L;

    private final long oldest;

    /** @param oldest the lowest revision behind which the log has all client writes */
    public LogCompactedException(long after, long oldest) {
        super("the log no longer has the changes that follow revision " + after + ", only those that follow " + oldest);
        this.oldest = oldest;
    }

    /** Returns the lowest revision behind which the log has all client writes. */
    public long oldest() {
        return oldest;
    }
}
