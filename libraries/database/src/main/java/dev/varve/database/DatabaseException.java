package dev.varve.database;

import org.jspecify.annotations.Nullable;

/**
 * A failed call. Nothing was written, unless the kind is {@link Kind#OUTCOME_UNKNOWN}. An error of the client or the
 * embedded store is the cause.
 */
public final class DatabaseException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** The kinds of failures. */
    public enum Kind {
        /** Other writers have changed what a transaction had read, in each attempt until its timeout. */
        CONFLICT,
        /** The write may or may not have been applied, as a whole. Read to find out. */
        OUTCOME_UNKNOWN,
        /** The store cannot be reached, is overloaded, or is closed. */
        UNAVAILABLE,
        /** The store has refused the call, for example because of a right, a limit or a full disk. */
        REFUSED,
        /** A stored key or value does not have the form of its table. */
        UNREADABLE,
        /** A watch cannot continue. Start a new one, and read the rows again. */
        POSITION_LOST,
        /** A lock that a transaction {@linkplain Transaction#require requires} is no longer held. */
        LOCK_LOST,
        /** The thread was interrupted. Its interrupt flag is set. */
        INTERRUPTED
    }

    private final Kind kind;

    /** Creates an exception. */
    public DatabaseException(Kind kind, @Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
        this.kind = kind;
    }

    /** Returns the kind of the failure. */
    public Kind kind() {
        return kind;
    }
}
