package dev.varve.backup.source;

import java.io.IOException;

/** The node has compacted the requested entries away. The archive continues at a new backup. */
public final class LogGoneException extends IOException {

    private static final long serialVersionUID = 1L;

    public LogGoneException(String message) {
        super(message);
    }
}
