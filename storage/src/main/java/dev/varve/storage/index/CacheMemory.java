package dev.varve.storage.index;

import java.lang.invoke.VarHandle;
import java.util.ArrayList;
import java.util.List;

/**
 * The memory that the stores of a node share for hot keys and blocks: one {@link BlockCache}, and one hash table for
 * the {@link KeyCache}s of all stores. Thread-safe.
 */
public final class CacheMemory {

    /** The hash table takes this part of the memory. */
    private static final int TABLE_DIVISOR = 16;

    /** A smaller cache has two buckets. */
    private static final long SMALL_BYTES = 64 << 10;

    private static final int BUCKETS_MAX = 1 << 21;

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
        int count =
                bytes < SMALL_BYTES ? 2 : (int) Math.min(BUCKETS_MAX, bytes / TABLE_DIVISOR / KeyBuckets.BUCKET_BYTES);
        this.buckets = new KeyBuckets(count);
        this.blocks = new BlockCache(Math.max(0, bytes - (long) count * KeyBuckets.BUCKET_BYTES), filterBytes);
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
