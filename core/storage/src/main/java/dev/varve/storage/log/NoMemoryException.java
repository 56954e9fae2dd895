package dev.varve.storage.log;

import java.io.IOException;

/** There is not enough memory for a record. Nothing was written, and the log still accepts writes. */
public final class NoMemoryException extends IOException {

    private static final long serialVersionUID = 1L;

    NoMemoryException(String message, Throwable cause) {
        super(message, cause);
    }
}
