package dev.varve.storage.log;

import java.io.IOException;

/** The log failed during this write. When the log is reopened, the write may or may not be there. */
public final class OutcomeUnknownException extends IOException {

    private static final long serialVersionUID = 1L;

    public OutcomeUnknownException(Throwable cause) {
        super("the log failed during this write, which may or may not have been written: " + cause.getMessage(), cause);
    }
}
