package dev.varve.client;

import dev.varve.protocol.ErrorCode;
import java.time.Duration;

/**
 * The server was overloaded, not ready or away behind its gateway for longer than the client retries. Nothing was
 * applied.
 */
public final class OverloadedException extends VarveException {
    private static final long serialVersionUID = 1L;

    private final Duration retryAfter;
    private final String code;

    OverloadedException(String message, Duration retryAfter, String code) {
        super(message, null);
        this.retryAfter = retryAfter;
        this.code = code;
    }

    /** Returns whether the server reported this error. */
    boolean is(ErrorCode error) {
        return code.equals(error.code());
    }

    /** Returns how long the server asked to wait before the next attempt, or zero if it did not say. */
    public Duration retryAfter() {
        return retryAfter;
    }

    /** Returns the stable name of the server's error, such as {@code no-leader}; empty if the server sent none. */
    public String code() {
        return code;
    }
}
