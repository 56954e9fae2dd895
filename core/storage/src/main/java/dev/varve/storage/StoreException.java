package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * A request that the store could not serve. The message names what was wrong, the limit and the actual value where
 * there is one, and what to do about it.
 */
public sealed class StoreException extends RuntimeException permits CompactedException {

    private static final long serialVersionUID = 1L;

    /** The kinds of errors. Their names are stable, since users see them. */
    public enum Kind {
        /** The caller's error: a key, value, batch or option outside its bounds. Nothing was written. */
        INVALID_ARGUMENT,
        /** A key, value or batch larger than the store's limit. Nothing was written. */
        TOO_LARGE,
        /** The store has been closed. Nothing was written. */
        CLOSED,
        /** Another process, or another store in this process, has the directory open. */
        LOCKED,
        /** The directory cannot be created, read or written. */
        UNUSABLE_DIRECTORY,
        /** The files were written by a version that this one does not read. */
        UNSUPPORTED_VERSION,
        /** A file is damaged. The message names file and offset. The rest of the store stays readable. */
        CORRUPTION,
        /** No space is left. Nothing was written; reads go on, and writing resumes by itself when space returns. */
        DISK_FULL,
        /** Writers are ahead of the disk and the deadline or queue bound was met. Nothing was written. */
        OVERLOADED,
        /**
         * A write or an fsync of the log or the manifest failed earlier, or the store's directory was moved,
         * replaced or deleted. The store writes nothing more until it is opened again. Reads go on.
         */
        LOG_FAILED,
        /** The write or fsync of this change failed. The change may be there or not after the store is opened again. */
        OUTCOME_UNKNOWN,
        /**
         * Tables cannot be written, for another reason than space. Nothing was written. Writing resumes by itself when
         * the cause is gone.
         */
        BLOCKED,
        /**
         * The group of this store has no leader now, or another node leads it. Nothing was written; try again. The
         * group elects a leader as soon as a majority of its nodes reach each other.
         */
        NO_LEADER,
        /** The secret that the user of a server has sent is not valid any more. Nothing was written. */
        UNAUTHENTICATED,
        /** The user of a server may not do this. Nothing was written. */
        NOT_ALLOWED,
        /** The value to be incremented is no number. Nothing was written. */
        NOT_A_NUMBER,
        /** The incremented number would not fit into 64 bits. Nothing was written. */
        OUT_OF_RANGE,
        /** Another request had the same name. Nothing was written now. */
        REQUEST_REUSED,
        /** The store remembers as many named requests as its limit allows. Nothing was written. */
        REQUEST_TABLE_FULL,
        /**
         * The store has dropped old versions that the snapshot or cursor needs, because it is too old. Open a new one.
         */
        SNAPSHOT_EXPIRED,
        /** The log no longer has the next changes: see {@link CompactedException}. */
        COMPACTED,
        /** Any other input/output error. If it was a write, nothing was written. */
        IO
    }

    private static final String WRONG_TYPE = "wrong-type: ";

    private final Kind kind;
    private final String message;

    public StoreException(Kind kind, String message) {
        this(kind, message, null);
    }

    public StoreException(Kind kind, String message, @Nullable Throwable cause) {
        super(message, cause);
        this.kind = kind;
        this.message = message;
    }

    /** Creates the error for a request that needs a value, of a key that holds a collection. */
    public static StoreException wrongType(String message) {
        return new StoreException(Kind.INVALID_ARGUMENT, WRONG_TYPE + message);
    }

    /** True if the request needs a value, and its key holds a collection that a Redis client has created. */
    public boolean isWrongType() {
        return kind == Kind.INVALID_ARGUMENT && message.startsWith(WRONG_TYPE);
    }

    @Override
    public String getMessage() {
        return message;
    }

    /** The kind of the error. */
    public Kind kind() {
        return kind;
    }

    /** True if the store may have the write nevertheless. */
    public boolean outcomeUnknown() {
        return kind == Kind.OUTCOME_UNKNOWN;
    }
}
