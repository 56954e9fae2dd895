package dev.varve.http;

import org.jspecify.annotations.Nullable;

/** The server could not be started. The message is for operators: it says what is wrong, where, and what to do. */
public final class StartupException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public StartupException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
