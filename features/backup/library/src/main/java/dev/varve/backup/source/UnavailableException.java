package dev.varve.backup.source;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A node cannot answer now: it is unreachable, busy, or not the leader. The message says which. */
public final class UnavailableException extends IOException {

    private static final long serialVersionUID = 1L;

    /** What the failure says about further requests. */
    public enum Reason {
        /** The node did not answer, so requests for other shards are likely to fail too. */
        SILENT,

        /** The node has no replica of the shard, or does not lead it. Waiting for it is of no use. */
        NO_REPLICA,
        OTHER
    }

    private final Reason reason;

    public UnavailableException(String message, @Nullable Throwable cause) {
        this(Reason.OTHER, message, cause);
    }

    public UnavailableException(Reason reason, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.reason = reason;
    }

    public Reason reason() {
        return reason;
    }
}
