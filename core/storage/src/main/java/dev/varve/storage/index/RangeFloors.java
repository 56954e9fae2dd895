package dev.varve.storage.index;

import dev.varve.storage.format.RowKeys;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * Tells the {@link KeyCache} which of its entries a range delete may have hidden. The floor of a key is at least the
 * revision of the last range delete that contained the key.
 *
 * <p>A range delete raises the floor of its whole keyspace. The exception is a range within the rows of one collection,
 * which is frequent. It raises the floor of that collection, and of the few others that share its hash.
 *
 * <p>Thread safety: one thread raises floors, any thread reads them.
 */
final class RangeFloors {

    private static final int KEYSPACES = 4;
    private static final int COLLECTIONS = 4096;

    private final AtomicLongArray keyspaces = new AtomicLongArray(KEYSPACES);
    private final AtomicLongArray collections = new AtomicLongArray(COLLECTIONS);

    /** The highest of all floors. */
    private volatile long highest;

    /** Notes the delete of the index keys from {@code start} to {@code end}, exclusive, within one keyspace. */
    void raise(byte[] start, byte[] end, long revision) {
        int prefix = collectionPrefix(start);
        if (prefix > 0 && endsWithin(start, prefix, end)) {
            collections.set(collection(start, prefix), revision);
        } else {
            keyspaces.set(keyspace(start), revision);
        }
        highest = revision;
    }

    /** True if a range delete after the given revision may have contained the key. */
    boolean isAbove(byte[] indexKey, long revision) {
        if (highest <= revision) {
            return false;
        }
        if (keyspaces.get(keyspace(indexKey)) > revision) {
            return true;
        }
        int prefix = collectionPrefix(indexKey);
        return prefix > 0 && collections.get(collection(indexKey, prefix)) > revision;
    }

    /** The length of the part of a row's index key that names its collection; negative for any other key. */
    private static int collectionPrefix(byte[] indexKey) {
        // The byte of the keyspace is not 0, so it counts as a part of the collection's key.
        return IndexKey.isRow(indexKey, indexKey.length) ? RowKeys.prefixLength(indexKey) : -1;
    }

    /** True if all keys from {@code start} to {@code end} share the first {@code prefix} bytes. */
    private static boolean endsWithin(byte[] start, int prefix, byte[] end) {
        byte[] afterAll = Arrays.copyOf(start, prefix);
        afterAll[prefix - 1]++;
        return Arrays.compareUnsigned(end, afterAll) <= 0;
    }

    private static int keyspace(byte[] indexKey) {
        return indexKey[0] & (KEYSPACES - 1);
    }

    private static int collection(byte[] indexKey, int prefix) {
        return (int) BloomFilter.hash(indexKey, prefix) & (COLLECTIONS - 1);
    }
}
