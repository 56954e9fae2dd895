package dev.varve.storage.index;

import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;

/**
 * The memory that the stores of a node share for hot keys and blocks: one {@link BlockCache}, and one hash table for
 * the {@link KeyCache}s of all stores. Thread-safe.
 *
 * <p>Beyond 80 MiB, both grow only as far as the open tables {@linkplain CacheDemand can fill them}. So with little
 * data, a large cache takes no more memory than a small one.
 */
public final class CacheMemory {

    /** The hash table takes this part of the memory. */
    private static final int TABLE_DIVISOR = 16;

    /** A smaller cache has two buckets. */
    private static final long SMALL_BYTES = 64 << 10;

    private static final int BUCKETS_MAX = 1 << 21;

    /** The memory that a cache may take whatever the size of the data. */
    private static final long FIRST_BYTES = 80 << 20;

    /** The number of keys for which the hash table may grow whatever the size of the data. */
    static final long FIRST_KEYS = KeyBuckets.keysFor(bucketsFor(FIRST_BYTES));

    private final BlockCache blocks;
    private final KeyBuckets buckets;

    /** Guarded by {@link #blocks}, like the following fields. */
    private final List<KeyCache> stores = new ArrayList<>();

    private long opened;

    /** True if a store that is closed now has changed the buckets since they were cleared. */
    private boolean usedBefore;

    /**
     * Creates an empty cache.
     *
     * @param bytes memory for the hash table, the pages and the blocks
     * @param filterBytes see {@link BlockCache#BlockCache(long, long)}
     */
    public CacheMemory(long bytes, long filterBytes) {
        this(bytes, FIRST_BYTES, filterBytes);
    }

    /** Creates a cache that starts like one of {@code firstBytes}. */
    CacheMemory(long bytes, long firstBytes, long filterBytes) {
        int count = bucketsFor(bytes);
        int doublings = 0; // A table of whole layers has the same load in all buckets.
        while (count >> doublings > bucketsFor(firstBytes)) {
            doublings++;
        }
        this.buckets = new KeyBuckets(count >> doublings, doublings);
        this.blocks = new BlockCache(frameBytes(bytes), frameBytes(firstBytes), filterBytes);
    }

    private static int bucketsFor(long bytes) {
        return bytes < SMALL_BYTES ? 2 : (int) Math.min(BUCKETS_MAX, bytes / TABLE_DIVISOR / KeyBuckets.BUCKET_BYTES);
    }

    private static long frameBytes(long bytes) {
        return Math.max(0, bytes - (long) bucketsFor(bytes) * KeyBuckets.BUCKET_BYTES);
    }

    /** Returns the bytes of the hash table's buckets that are in use. */
    long tableBytes() {
        return (long) buckets.count() * KeyBuckets.BUCKET_BYTES;
    }

    /** The cache of blocks. */
    public BlockCache blocks() {
        return blocks;
    }

    /** Adds a store. It gets a number that no earlier store had, even if it has the same files. */
    public KeyCache open() {
        synchronized (blocks) {
            KeyCache keys = new KeyCache(blocks, buckets, opened++);
            stores.add(keys);
            return keys;
        }
    }

    /** Gives the frames of a store to the others. After the last store, returns all memory to the system. */
    public void close(KeyCache keys) {
        synchronized (blocks) {
            if (stores.remove(keys)) {
                usedBefore |= keys.isUsed();
                if (stores.isEmpty()) {
                    clear();
                    keys.cleared();
                }
                keys.close();
            }
        }
    }

    /** Drops all keys and blocks, and returns their memory to the system. Concurrent readers get a miss. */
    public void clear() {
        synchronized (blocks) {
            if (usedBefore || stores.stream().anyMatch(KeyCache::isUsed)) {
                buckets.clear();
            }
            usedBefore = false;
            stores.forEach(KeyCache::cleared);
            VarHandle.releaseFence(); // A reader that sees a discarded page also sees the changed buckets.
            blocks.clear();
        }
    }
}
