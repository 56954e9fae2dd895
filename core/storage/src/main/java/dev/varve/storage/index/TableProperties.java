package dev.varve.storage.index;

/** The names in a table's properties block, in their order. Numbers are varints. */
final class TableProperties {

    /** Number of entries. */
    static final String ENTRIES = "entries";
    /** Last index key. */
    static final String LARGEST_KEY = "key.largest";
    /** First index key. */
    static final String SMALLEST_KEY = "key.smallest";
    /** Highest revision. */
    static final String MAX_REVISION = "revision.max";
    /** Lowest revision. */
    static final String MIN_REVISION = "revision.min";
    /** For each segment, its u64 id and the u64 number of bytes that the table points to. See {@link TableSegments}. */
    static final String SEGMENTS = "segments";
    /** Number of tombstones. */
    static final String TOMBSTONES = "tombstones";

    private TableProperties() {}
}
