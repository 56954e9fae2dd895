package dev.varve.backup.source;

import java.io.IOException;

/** The node has ended a hold, or has restarted. A backup continues with a new hold. */
public final class HoldEndedException extends IOException {

    private static final long serialVersionUID = 1L;

    public HoldEndedException(String message) {
        super(message);
    }
}
