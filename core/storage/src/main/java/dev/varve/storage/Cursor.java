package dev.varve.storage;

import dev.varve.storage.format.Attributes;

/**
 * Walks the entries of a range in key order (or against it) as of one revision, while writes go on. Starts before the
 * first entry.
 *
 * <p>A cursor reads ahead in bounded chunks, and holds neither files nor memtables between them. So a cursor that waits
 * for a slow client costs only its current chunk. It also keeps the versions of its revision, until it is closed or
 * older than {@link StoreOptions#snapshotAge}. Not thread-safe, but one thread may hand it to another.
 */
public interface Cursor extends AutoCloseable {

    /**
     * Moves to the next entry.
     *
     * @return false when there is none; then {@link #key} and the like may not be called
     * @throws StoreException if the next entry cannot be read; it is not skipped
     */
    boolean next();

    /**
     * The length of the next value if it has more than 256 KiB and was not read yet, else 0. A program with many open
     * cursors can free memory for the value before {@link #next} reads it. If the result is not 0, the cursor has no
     * current entry any more.
     *
     * @throws StoreException as {@link #next}
     */
    int longValueAhead();

    /** The key of the current entry; the caller may keep the array. */
    byte[] key();

    /**
     * The type of the current key: {@code string}, or for a collection of a server's Redis clients {@code hash},
     * {@code set}, {@code list}, {@code zset} or {@code stream}.
     */
    default String type() {
        return Attributes.STRING;
    }

    /** True if the current key holds a string, and so has a value. */
    default boolean isString() {
        return type().equals(Attributes.STRING);
    }

    /**
     * The value of the current entry; the caller may keep the array.
     *
     * @throws StoreException of the {@linkplain StoreException#isWrongType wrong type} if the key holds a collection
     */
    byte[] value();

    /** The revision of the write that set the current value. */
    long revision();

    /** The deadline of the current key in microseconds since 1970, or 0 if it has none. */
    default long deadlineMicros() {
        return 0;
    }

    /** The revision as of which this cursor reads. */
    long snapshotRevision();

    /** True if {@link #next} can be answered from what was already read, without touching the disk. */
    boolean hasBuffered();

    @Override
    void close();
}
