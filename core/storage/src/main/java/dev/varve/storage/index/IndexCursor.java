package dev.varve.storage.index;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over index entries in both directions. Before the first positioning, and after a move that found no entry,
 * the cursor has no entry. Then only positioning is allowed.
 *
 * <p>Not thread-safe. Keys are not copied: {@link #keyBytes} is valid until the next move.
 */
public interface IndexCursor {

    /**
     * Moves to the first entry whose key is at least {@code indexKey}; null for the first entry of all. False if there
     * is none.
     */
    boolean seek(byte @Nullable [] indexKey) throws IOException;

    /**
     * Moves to the last entry whose key is less than {@code indexKey}; null for the last entry of all. False if there
     * is none.
     */
    boolean seekBefore(byte @Nullable [] indexKey) throws IOException;

    /** Moves to the next entry; false if there is none. */
    boolean next() throws IOException;

    /** Moves to the previous entry; false if there is none. */
    boolean previous() throws IOException;

    /** An array that starts with the index key of the entry. */
    byte[] keyBytes();

    /** Length of the index key. */
    int keyLength();

    /** The revision of the entry. */
    long revision();

    /** A copy of the entry. */
    IndexEntry entry() throws IOException;
}
