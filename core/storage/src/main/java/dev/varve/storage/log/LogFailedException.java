package dev.varve.storage.log;

import java.io.IOException;

/** An earlier write or fsync of the log failed. The log accepts no more writes until it is reopened. */
public final class LogFailedException extends IOException {

    private static final long serialVersionUID = 1L;

    public LogFailedException(Throwable cause) {
        super(
                "the log has failed and accepts no more writes until the store is reopened: " + cause.getMessage(),
                cause);
    }
}
