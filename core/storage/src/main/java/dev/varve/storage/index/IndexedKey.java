package dev.varve.storage.index;

import java.util.Arrays;

/**
 * A version of a user's key with an indexed deadline. A newer version may hide it.
 *
 * @param indexKey empty for the place before all keys with this deadline
 */
@SuppressWarnings("ArrayRecordComponent") // Compared only by its order.
public record IndexedKey(long deadlineMicros, byte[] indexKey, long revision) {

    private static final byte[] NO_KEY = {};

    /** Returns the place before all keys with a deadline. */
    public static IndexedKey before(long deadlineMicros) {
        return new IndexedKey(deadlineMicros, NO_KEY, 0);
    }

    /** Returns the key without its keyspace. */
    public byte[] key() {
        return indexKey.length == 0 ? NO_KEY : IndexKey.key(indexKey, indexKey.length);
    }

    /** Compares by deadline, and then by key. */
    public static int compare(IndexedKey one, IndexedKey other) {
        int order = Long.compare(one.deadlineMicros, other.deadlineMicros);
        return order != 0 ? order : Arrays.compareUnsigned(one.indexKey, other.indexKey);
    }
}
