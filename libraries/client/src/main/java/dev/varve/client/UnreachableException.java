package dev.varve.client;

import org.jspecify.annotations.Nullable;

/** The client could not connect to any of the addresses, or it is closed. Nothing was applied. */
public final class UnreachableException extends VarveException {
    private static final long serialVersionUID = 1L;

    UnreachableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
