package dev.varve.backup.source;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A node cannot answer now: it is unreachable, busy, too old, or not the leader. The message says which. */
public final class UnavailableException extends IOException {

    private static final long serialVersionUID = 1L;

    public UnavailableException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
