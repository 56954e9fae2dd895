package dev.varve.storage.index;

/**
 * Reports the new entries of a memtable to the {@link KeyCache}. Several keys are looked for together and share one
 * hold of the lock, so that their misses in the processor's caches overlap. Not thread-safe.
 */
public final class CacheUpdates {
    private static final int KEYS_MAX = 32;

    private final KeyCache keys;
    private final byte[] key = new byte[KeyRecord.KEY_BYTES_MAX];
    private final int[] candidates = new int[KEYS_MAX];
    private final long[] hashes = new long[KEYS_MAX];
    private final long[] prefetched = new long[KEYS_MAX];

    public CacheUpdates(KeyCache keys) {
        this.keys = keys;
    }

    /**
     * Reports the new entries before they become visible.
     *
     * @param version number of a version that has the memtable
     */
    public void report(Memtable memtable, long version) {
        int first = memtable.reported;
        int end = memtable.entries();
        if (first == end) {
            return;
        }
        Nodes nodes = memtable.nodes();
        keys.beginWrites(nodes.revision(Nodes.address(nodes.arrival(end - 1))));
        for (int from = first; from < end && keys.isUsed(); from += KEYS_MAX) {
            int count = select(nodes, from, Math.min(end, from + KEYS_MAX));
            if (count > 0) {
                update(nodes, count, version);
            }
        }
        memtable.reported = end;
    }

    /** Collects the arrivals whose keys the cache may have, and returns their number. */
    private int select(Nodes nodes, int from, int to) {
        int count = 0;
        for (int number = from; number < to; number++) {
            int node = Nodes.address(nodes.arrival(number));
            if (nodes.keyLength(node) <= key.length) {
                nodes.copyKey(node, key);
                candidates[count] = node;
                hashes[count] = BloomFilter.hash(key, nodes.keyLength(node));
                prefetched[count] = hashes[count];
                count++;
            }
        }
        if (count > 1) {
            keys.prefetch(prefetched, count);
        }
        int kept = 0;
        for (int i = 0; i < count; i++) {
            candidates[kept] = candidates[i];
            hashes[kept] = hashes[i];
            kept += keys.mayHold(hashes[i]) ? 1 : 0;
        }
        return kept;
    }

    private void update(Nodes nodes, int count, long version) {
        synchronized (keys.blocks()) {
            for (int i = 0; i < count; i++) {
                keys.update(nodes, candidates[i], hashes[i], version);
            }
        }
    }
}
