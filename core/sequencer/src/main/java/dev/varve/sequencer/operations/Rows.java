package dev.varve.sequencer.operations;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rows of one collection: a map from suffixes to values, sorted by the unsigned bytes of the suffixes. Every change
 * also changes the collection's key, which keeps its deadline. Arrays are not copied, and nobody may modify them.
 *
 * <p>A collection without rows does not exist, unless it is a stream or a {@link ChunkedString}: the next look at its
 * key finds nothing. Until then, rows can still be added. Like the {@link KeyView}, any method may stop the operation
 * by an {@link Error}.
 */
public interface Rows {

    KeyType type();

    /** Returns the number of rows. */
    long count();

    /** Returns the size of all suffixes and values. */
    long sizeBytes();

    /**
     * Returns what the type keeps in the head, such as the ends of a list. Empty in a new collection. The fields of a
     * stream begin with its number of entries, as 8 big-endian bytes.
     */
    byte[] fields();

    void setFields(byte[] fields);

    /** Returns the value of a row, or null if there is no such row. */
    byte @Nullable [] get(byte[] suffix);

    /** Returns the length of a row's value, or -1 if there is no such row. */
    int length(byte[] suffix);

    /** Sets a row, and returns whether it is new. */
    boolean put(byte[] suffix, byte[] value);

    /** Adds a row that is known not to exist. That needs no read. */
    void add(byte[] suffix, byte[] value);

    /** Sets a row that is known to exist with a value of this length. That needs no read. */
    default void replace(byte[] suffix, int formerLength, byte[] value) {
        put(suffix, value);
    }

    /**
     * Returns the array to which this command has set a row, if it has not left the command yet; or null. A caller
     * that never shares the arrays of its rows may modify this one.
     */
    default byte @Nullable [] draft(byte[] suffix) {
        return null;
    }

    /** Deletes a row, and returns whether it existed. */
    boolean delete(byte[] suffix);

    /** Deletes a row that is known to exist with a value of this length. That needs no read. */
    void remove(byte[] suffix, int length);

    /**
     * Deletes the rows from one suffix (inclusive) to another (exclusive), and returns their number. Many rows take one
     * range tombstone, so the size of a write does not limit them. Counting them takes a {@link #scan}.
     */
    long deleteRange(byte[] from, byte[] to);

    /**
     * Visits the rows from one suffix (inclusive) to another (exclusive). The visitor may read rows, but not change
     * this collection. In a large collection this needs a thread of the read pool, unless a write scans a few rows
     * that are in memory.
     */
    void scan(byte[] from, byte[] to, boolean descending, Visitor visitor);

    /** Visits all rows: those of a small collection in the order of insertion, otherwise in ascending order. */
    void forEach(Visitor visitor);

    /**
     * Returns the number of rows from one suffix (inclusive) to another (exclusive). If both begin with the same byte,
     * only the first question reads all these rows, and later ones take logarithmic time.
     *
     * @param readsMax lets the method return -1 after it has read about so many rows that were not counted yet
     */
    default long count(byte[] from, byte[] to, long readsMax) {
        long[] count = {0};
        scan(from, to, false, _ -> ++count[0] <= readsMax);
        return count[0] <= readsMax ? count[0] : -1;
    }

    /**
     * Returns the suffix of the row that a {@link #scan} would visit after so many others, or null if it has no more.
     * The costs are those of {@link #count(byte[], byte[], long)}.
     */
    default byte @Nullable [] suffixAt(byte[] from, byte[] to, boolean descending, long index) {
        List<byte[]> found = new ArrayList<>(1);
        long[] skipped = {0};
        scan(from, to, descending, row -> skipped[0]++ < index || !found.add(row.suffix()));
        return found.isEmpty() ? null : found.getFirst();
    }

    /** Returns whether the head lists all rows, so that visiting all is cheap. */
    boolean isSmall();

    /** Receives rows. */
    @FunctionalInterface
    interface Visitor {

        /** Returns whether to go on. The row is valid only during the call; its arrays stay valid. */
        boolean visit(Row row);
    }

    /** A row that is visited. Its value is read only on demand. */
    interface Row {

        byte[] suffix();

        int length();

        byte[] value();
    }
}
