package dev.varve.storage;

import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.versions.ValuePart;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads keys of every type, and the rows of collections, for the modules of the server. Thread-safe.
 *
 * <p>A point read returns null if there is no such key or row. A <em>resident</em> read never waits for the disk. It
 * returns {@link Stored#COLD} instead, and also for a value of more than 64 KiB.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface StoredKeys {

    /** Only a longer string can be read in {@linkplain #part parts}. */
    int WHOLE_BYTES_MAX = ValuePart.WHOLE_BYTES_MAX;

    /**
     * Reads as of a snapshot of a store, without the keys that it hides. {@link StoreReader#newest} reads as of now.
     */
    static StoredKeys of(Snapshot snapshot) {
        if (snapshot instanceof StoreSnapshot own) {
            return own.stored();
        }
        throw new IllegalArgumentException("the snapshot is not one of a store");
    }

    /** Reads a key. The result has the value if that is a head, or has at most {@code lengthMax} bytes. */
    @Nullable
    Stored key(byte[] key, int lengthMax, boolean resident);

    /**
     * Reads some keys as {@link #key} does, and waits for the disk or for other nodes only a few times.
     *
     * @return the results of the first keys; at least one
     */
    default List<@Nullable Stored> several(List<byte[]> keys, int lengthMax) {
        return Collections.singletonList(key(keys.getFirst(), lengthMax, false));
    }

    /**
     * Reads a small part of a long string, from one offset (inclusive) to another (exclusive). The value of the result
     * is that part, and its length that of the string.
     *
     * <p>Returns null if the caller must read the whole {@link #key} instead. That happens for the first part of each
     * string, since its one checksum must be verified once.
     */
    default @Nullable Stored part(byte[] key, int from, int to, boolean resident) {
        return null;
    }

    /** Reads only what the index knows of a key. The result has no value. */
    @Nullable
    Stored find(byte[] key, boolean resident);

    /**
     * Returns whether a key has this deadline, and expires without a deadline row. A resident read returns null if it
     * would have to wait.
     */
    default @Nullable Boolean isIndexed(byte[] key, long deadlineMicros, boolean resident) {
        return false;
    }

    /** Announces point reads of some keys. These may then take less time together. */
    default void expect(List<byte[]> keys) {}

    /**
     * Tells a listener of each point read that is about to wait for the disk, except for a page of a mapped file. From
     * then on only one thread may use these keys. Keys that are not those of a snapshot on this node ignore the call.
     */
    default void reportMisses(Miss.Listener listener) {}

    /** Reads a row. The result has the value if that has at most {@code lengthMax} bytes. */
    @Nullable
    Stored row(byte[] rowKey, int lengthMax, boolean resident);

    /**
     * Walks the keys of a range, strings and collections.
     *
     * @param readAhead true if most values will be needed, so that reading them together pays
     */
    StoredCursor keys(KeyRange range, Order order, boolean readAhead);

    /** Walks the rows from one key (inclusive) to another (exclusive); see {@link #keys}. */
    StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead);

    /**
     * Walks rows on a thread that must not wait. The guard covers the moves of the cursor, but not the reading of a
     * value that the cursor does not {@linkplain StoredCursor#hasValue have}.
     */
    @SuppressWarnings("exports")
    default StoredCursor guardedRows(byte[] from, byte[] to, Order order, ScanGuard guard) {
        guard.beforeDisk();
        return rows(from, to, order, false);
    }
}
