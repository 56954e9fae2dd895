package dev.varve.storage.index;

import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The newest entries of hot keys, found in constant time. A hash table ({@link KeyBuckets}) points to records
 * ({@link KeyRecord}) in pages. The pages are frames of the {@link BlockCache}, so keys and blocks share one budget and
 * one policy of eviction.
 *
 * <p>Each open store has its own object. The stores of a node share the hash table and the frames
 * ({@link CacheMemory}). A page has the records of one store, and no store accepts a record from another one's page.
 *
 * <p><b>Invariant:</b> a record has the newest applied entry of its key, unless a {@linkplain RangeFloors floor} is
 * above it. A tombstone stands for an absent key.
 *
 * <ul>
 * <li>Only reads add keys, and only if no write has been reported after the revision that they have read.
 * <li>A write updates the record of its key before it becomes visible. Keys that were never read cost it one
 * look at a bucket.
 * <li>A reader takes its revision first, and ignores a record with a newer one.
 * <li>Values move. So a pointer counts only in the version of the store in which it was found.
 * </ul>
 *
 * <p>Thread safety: one thread at a time reports writes; any thread reads and offers. A hit takes no lock. Changes take
 * the monitor of the block cache, which may evict a page whenever it adds a block.
 */
public final class KeyCache {

    /** One in 2^n misses is added while keys are being evicted, or if the key is absent. */
    private static final int SAMPLE_BITS = 2;

    /** Upper limit of {@link #pressure}. */
    private static final int PRESSURE_MAX = 1 << 12;

    /** From this length of an inline value on, a page holds nearly as many keys as a block. */
    private static final int DENSE_VALUE_BYTES = 64;

    private static final int PAGE_BYTES = BlockCache.FRAME_BYTES;

    private final BlockCache blocks;
    private final KeyBuckets buckets;
    private final long store;

    /** Changes the hashes, so that stores with the same keys do not displace each other. */
    private final long salt;

    private final RangeFloors floors = new RangeFloors();
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();
    private final BlockCache.Borrower borrower = this::evicted;

    /** Guarded by {@link #blocks}. */
    private final byte[] lockedKey = new byte[KeyRecord.KEY_BYTES_MAX];

    /** The revision of the last change whose report has started. */
    private volatile long written;

    /** False until the first key is offered, and again after {@link #cleared}. */
    private volatile boolean used;

    /** Guarded by {@link #blocks}. */
    private boolean closed;

    /** The page that takes new records, or -1. Guarded by {@link #blocks}. */
    private int openPage = -1;

    /** Bytes of records in the open page. Guarded by {@link #blocks}. */
    private int openBytes;

    /** Guarded by {@link #blocks}. */
    private int pages;

    /** The number of coming misses of which only a sample is added. Threads may lose each other's updates. */
    private int pressure;

    /** Chooses the sample. Threads may lose each other's updates. */
    private int sample;

    /**
     * Metrics of the cache.
     *
     * @param hits number of lookups that the cache answered
     * @param misses number of lookups that it did not
     * @param bytes bytes of its pages
     */
    public record Figures(long hits, long misses, long bytes) {}

    /** @param store a number that no other store of the node has had */
    KeyCache(BlockCache blocks, KeyBuckets buckets, long store) {
        this.blocks = blocks;
        this.buckets = buckets;
        this.store = store;
        this.salt = store * 0x9E3779B97F4A7C15L;
    }

    /** The number under which the store's blocks are cached. */
    public long store() {
        return store;
    }

    /** The cache of blocks that shares the memory. */
    public BlockCache blocks() {
        return blocks;
    }

    /** The current metrics. */
    public Figures figures() {
        synchronized (blocks) {
            return new Figures(hits.sum(), misses.sum(), (long) pages * PAGE_BYTES);
        }
    }

    /** Number of lookups of keys so far. */
    public long lookups() {
        return hits.sum() + misses.sum();
    }

    /** Notes that the buckets have been cleared. The caller holds the monitor of the block cache. */
    void cleared() {
        used = false;
        openPage = -1;
        pages = 0;
        pressure = 0;
    }

    /** Frees the store's pages and blocks, and adds no more keys. The caller holds the monitor of the block cache. */
    void close() {
        closed = true;
        blocks.drop(store, borrower);
    }

    /** True if the record at a place is this store's, and has the key. */
    private boolean isRecordOf(long place, byte[] indexKey, int length) {
        return blocks.isLentTo((int) (place / PAGE_BYTES), borrower)
                && KeyRecord.hasKey(page(place), offset(place), indexKey, length);
    }

    private ByteBuffer page(long place) {
        return blocks.memory(BlockCache.chunkOf(place / PAGE_BYTES));
    }

    private static int offset(long place) {
        return BlockCache.frameOf(place / PAGE_BYTES) + (int) (place & (PAGE_BYTES - 1));
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /**
     * Looks up a key.
     *
     * @param hash {@link BloomFilter#hash} of the index key
     * @param revision a revision that was visible before this call
     * @param version number of the version in which the caller would follow a pointer
     * @param wantsValue true if the result must have the inline value or the pointer. It may be asked about garbage
     * @return the entry as of the revision, without its checksum; a tombstone if the key is absent; null for a miss
     */
    public @Nullable IndexEntry get(
            byte[] indexKey, long hash, long revision, long version, Predicate<IndexEntry> wantsValue) {
        IndexEntry entry = used ? read(indexKey, hash ^ salt, revision, version, wantsValue) : null;
        (entry == null ? misses : hits).increment();
        return entry;
    }

    private @Nullable IndexEntry read(
            byte[] indexKey, long hash, long revision, long version, Predicate<IndexEntry> wantsValue) {
        long bucket = buckets.bucket(hash);
        long sequence = buckets.sequence(bucket);
        long slot = buckets.find(bucket, hash);
        long contents = slot == KeyBuckets.NONE ? 0 : buckets.get(slot);
        if (contents == 0 || (sequence & 1) != 0) {
            return null;
        }
        long place = KeyBuckets.place(contents);
        if (!isRecordOf(place, indexKey, indexKey.length)) {
            return null;
        }
        ByteBuffer page = page(place);
        int at = offset(place);
        IndexEntry entry = KeyRecord.entry(page, at);
        if (entry.revision() > revision || floors.isAbove(indexKey, KeyRecord.noted(page, at))) {
            return null;
        }
        if (!entry.isTombstone() && wantsValue.test(entry)) {
            entry = KeyRecord.withPayload(page, at, indexKey.length, entry, version);
        }
        if (entry == null || !buckets.holds(bucket, sequence)) {
            return null;
        }
        buckets.renew(slot, contents);
        blocks.hit((int) (place / PAGE_BYTES));
        return entry;
    }

    /**
     * Loads the buckets and records of some keys into the processor's cache. No load depends on that of another key, so
     * they wait for memory together.
     *
     * @param hashes those of the keys; the array is overwritten
     */
    public void prefetch(long[] hashes, int count) {
        if (!used) {
            return;
        }
        long sum = 0;
        for (int i = 0; i < count; i++) {
            hashes[i] ^= salt;
            sum += buckets.get(buckets.bucket(hashes[i]));
        }
        int found = 0;
        for (int i = 0; i < count; i++) {
            long slot = buckets.find(buckets.bucket(hashes[i]), hashes[i]);
            long contents = slot == KeyBuckets.NONE ? 0 : buckets.get(slot);
            if (contents != 0) {
                hashes[found++] = KeyBuckets.place(contents);
            }
        }
        for (int i = 0; i < found; i++) {
            sum += page(hashes[i]).get(offset(hashes[i]));
        }
        if (sum == Long.MIN_VALUE) { // The compiler must not drop the loads.
            sample++;
        }
    }

    // ---------------------------------------------------------------------------------------------------- filling

    /**
     * Offers the result of a lookup that the cache has missed. The cache may ignore it.
     *
     * <p>The method is long on purpose: the JVM then compiles it once, and not again inside each of its callers.
     *
     * @param found null if the key is absent; never {@link IndexEntry#COLD}
     * @param withValue true if an inline value should be cached, too
     * @param revision the revision that was read, which was the visible one when the lookup started
     * @param version number of the version that was read
     */
    public void offer(
            byte[] indexKey, long keyHash, @Nullable IndexEntry found, boolean withValue, long revision, long version) {
        long hash = keyHash ^ salt;
        boolean absent = found == null || found.isTombstone();
        if (written > revision || indexKey.length > KeyRecord.KEY_BYTES_MAX || blocks.chunkCount() == 0) {
            return;
        }
        byte[] value = found != null && withValue ? found.value() : null;
        if ((value != null && value.length > KeyRecord.VALUE_BYTES_MAX) || !admits(absent)) {
            return;
        }
        IndexEntry entry =
                found == null || absent ? new IndexEntry(EntryKind.TOMBSTONE, revision, 0, 0, 0, null) : found;
        ByteBuffer bytes = value == null ? null : ByteBuffer.wrap(value);
        synchronized (blocks) {
            if (closed) {
                return;
            }
            if (!used) {
                used = true;
            }
            int size = KeyRecord.sizeFor(indexKey.length, entry, bytes != null);
            long bucket = buckets.bucket(hash);
            long slot = buckets.find(bucket, hash);
            long place = slot == KeyBuckets.NONE ? -1 : KeyBuckets.place(buckets.get(slot));
            if (place < 0
                    || KeyRecord.size(page(place), offset(place)) < size
                    || !isRecordOf(place, indexKey, indexKey.length)) {
                place = append(indexKey, size);
            }
            if (place < 0) {
                return;
            }
            buckets.beginChange(bucket);
            // A writer sets `written` and then reads the bucket. So one of the two threads sees the other's change.
            VarHandle.fullFence();
            if (written <= revision) {
                KeyRecord.set(page(place), offset(place), entry, bytes, 0, revision, version);
                if (slot == KeyBuckets.NONE) {
                    slot = buckets.victim(bucket);
                    if (buckets.get(slot) != 0) {
                        press();
                    }
                }
                buckets.set(slot, hash, place);
            }
            buckets.endChange(bucket);
            buckets.grow(Math.max(CacheMemory.FIRST_KEYS, blocks.demand().entries()));
        }
    }

    /**
     * True if a lookup of this entry should not keep its block in the cache. Otherwise the blocks of hot keys would get
     * as many hits as pages do, and never make room for them. Smaller entries are much denser in blocks, so their
     * blocks compete with pages.
     */
    static boolean replacesBlock(byte[] indexKey, IndexEntry entry) {
        return entry.kind() == EntryKind.INLINE
                && entry.valueLength() >= DENSE_VALUE_BYTES
                && entry.valueLength() <= KeyRecord.VALUE_BYTES_MAX
                && indexKey.length <= KeyRecord.KEY_BYTES_MAX;
    }

    /** A key that is read often is soon in the sample. Most keys that are read once cost nothing. */
    private boolean admits(boolean absent) {
        int left = pressure;
        if (left > 0) {
            pressure = left - 1;
        } else if (!absent) {
            return true;
        }
        sample += 0x9E3779B9; // The golden ratio: the sample follows no period of the reads.
        return sample >>> (Integer.SIZE - SAMPLE_BITS) == 0;
    }

    /** Creates a record, and returns its place; -1 if there is no memory. May evict a page. */
    private long append(byte[] indexKey, int size) {
        if (openPage < 0 || openBytes + size > PAGE_BYTES) {
            int frame = blocks.lend(borrower);
            if (frame < 0) {
                return -1;
            }
            pages++;
            openPage = frame;
            openBytes = 0;
        }
        long place = (long) openPage * PAGE_BYTES + openBytes;
        KeyRecord.create(page(place), offset(place), size, indexKey);
        openBytes += size;
        if (openBytes < PAGE_BYTES) {
            page(place).putShort(offset(place) + size, (short) 0); // The size 0 ends the records of a page.
        }
        return place;
    }

    /** Frees the slots that point into a page, before its frame is reused. */
    private void evicted(int frame) {
        pages--;
        openPage = openPage == frame ? -1 : openPage;
        long place = (long) frame * PAGE_BYTES;
        long end = place + PAGE_BYTES;
        ByteBuffer page = page(place);
        for (; place < end && KeyRecord.size(page, offset(place)) > 0; place += KeyRecord.size(page, offset(place))) {
            long hash = BloomFilter.hash(lockedKey, KeyRecord.copyKey(page, offset(place), lockedKey)) ^ salt;
            long bucket = buckets.bucket(hash);
            long slot = buckets.find(bucket, hash);
            if (slot != KeyBuckets.NONE && KeyBuckets.place(buckets.get(slot)) == place) {
                buckets.beginChange(bucket);
                buckets.free(slot);
                buckets.endChange(bucket);
                press();
            }
        }
        VarHandle.releaseFence(); // A reader that sees the next contents of the frame also sees the changed buckets.
    }

    /** Notes that a key has been evicted. */
    private void press() {
        pressure = Math.min(PRESSURE_MAX, pressure + (1 << SAMPLE_BITS));
    }

    // ---------------------------------------------------------------------------------------------------- writing

    /** Must precede the report of changes up to this revision. Readers of earlier revisions then add no keys. */
    void beginWrites(long revision) {
        written = revision;
    }

    /** False if no change need be reported to {@link #update}. */
    boolean isUsed() {
        return used;
    }

    /** False if a change of the key with this hash need not be reported to {@link #update}. */
    boolean mayHold(long keyHash) {
        long hash = keyHash ^ salt;
        long bucket = buckets.bucket(hash);
        return (buckets.sequence(bucket) & 1) != 0
                || buckets.find(bucket, hash) != KeyBuckets.NONE
                || buckets.bucket(hash) != bucket; // A split may have moved the key meanwhile.
    }

    /**
     * Reports a change before it becomes visible. The caller holds the monitor of the block cache.
     *
     * @param version number of a version whose memtable has the node
     */
    void update(Nodes nodes, int node, long keyHash, long version) {
        long hash = keyHash ^ salt;
        long bucket = buckets.bucket(hash);
        long slot = buckets.find(bucket, hash);
        if (slot == KeyBuckets.NONE) {
            return;
        }
        long place = KeyBuckets.place(buckets.get(slot));
        ByteBuffer page = page(place);
        nodes.copyKey(node, lockedKey);
        buckets.beginChange(bucket);
        IndexEntry entry = nodes.entry(node, false);
        if (isRecordOf(place, lockedKey, nodes.keyLength(node)) && KeyRecord.hasRoom(page, offset(place), entry)) {
            KeyRecord.set(
                    page, offset(place), entry, nodes.buffer(), nodes.valueOffset(node), entry.revision(), version);
        } else {
            buckets.free(slot);
        }
        buckets.endChange(bucket);
    }

    /** Reports a range delete before it becomes visible: index keys within one keyspace, {@code end} exclusive. */
    public void deleteRange(byte[] start, byte[] end, long revision) {
        beginWrites(revision);
        floors.raise(start, end, revision);
    }
}
