package dev.varve.storage.files;

/** Receives measurements of the state machine, and tells it how much clients use the store. */
public interface StateListener {

    /**
     * The log was synced.
     *
     * @param nanos duration of the fsync
     * @param writes number of client writes that it covered
     * @param bytes bytes of log that it covered
     */
    void forced(long nanos, int writes, long bytes);

    /**
     * A memtable was flushed.
     *
     * @param nanos duration of the flush
     * @param entries number of entries in the table
     * @param bytes size of the table
     */
    void flushed(long nanos, long entries, long bytes);

    /**
     * Tables were merged or rewritten.
     *
     * @param nanos duration of the merge
     * @param readBytes bytes of tables that were read
     * @param writtenBytes bytes of tables that were written
     * @param movedBytes bytes of values that were moved to other files
     */
    void compacted(long nanos, long readBytes, long writtenBytes, long movedBytes);

    /** The load of clients so far, counted in reads of single keys. */
    default long load() {
        return 0;
    }
}
