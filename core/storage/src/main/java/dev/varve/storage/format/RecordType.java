package dev.varve.storage.format;

import org.jspecify.annotations.Nullable;

/** The types of records in the log. Codes never change. */
public enum RecordType {
    /** Client writes. Takes an index, and a revision for each write. */
    WRITES(1, true),
    /** An empty entry that a new leader appends. Takes an index. */
    NO_OP(2, true),
    /** The members of the Raft group, as one opaque frame. Takes an index. */
    CONFIGURATION(3, true),
    /**
     * Truncates the group's log: all entries above the header's index are void, and later entries reuse their indexes.
     * Takes no index.
     */
    TRUNCATION(4, false),
    /**
     * Resets the group's log to a snapshot: its entries continue after the header's index, whatever came before. Takes
     * no index.
     */
    RESET(5, false),
    /** The last record of a segment whose successor is in use. Takes no index. */
    SEAL(6, false),
    /** Records only up to where the log was durable. Takes no index. */
    DURABLE(7, false);

    private static final RecordType[] BY_CODE = new RecordType[8];

    static {
        for (RecordType type : values()) {
            BY_CODE[type.code] = type;
        }
    }

    private final int code;
    private final boolean entry;

    RecordType(int code, boolean entry) {
        this.code = code;
        this.entry = entry;
    }

    /** The number in the record header. */
    public int code() {
        return code;
    }

    /** True if the record is a Raft entry, which takes an index. */
    public boolean isEntry() {
        return entry;
    }

    /** The type with this code, or null. */
    public static @Nullable RecordType of(int code) {
        return code >= 0 && code < BY_CODE.length ? BY_CODE[code] : null;
    }
}
