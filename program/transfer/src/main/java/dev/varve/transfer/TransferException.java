package dev.varve.transfer;

import org.jspecify.annotations.Nullable;

/** A transfer has failed. The message has the cause and the remedy, so no stack trace is needed. */
public final class TransferException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    public TransferException(String message) {
        this(message, null);
    }

    public TransferException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
