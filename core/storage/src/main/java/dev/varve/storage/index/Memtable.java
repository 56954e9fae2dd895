package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import dev.varve.storage.io.LazyMemory;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The newest entries of the index: {@link Nodes} in one piece of memory outside the heap. A hash table finds single
 * keys, and a {@link SkipList} gives their order.
 *
 * <p><b>Hash table.</b> A bucket is one word. It has the newest node of its keys, which leads to the earlier ones, and
 * a filter with three bits for each key. So a key that the memtable does not have mostly costs one cache miss. Lookups
 * of other keys skip the versions of a key that is written often. A lookup never links, and takes no lock.
 *
 * <p><b>Order.</b> Sorting many nodes costs much less than searching the place of each. So new nodes are linked only
 * when a cursor needs them, which is often that of the flush. While clients use the order, the thread that adds links
 * its nodes {@linkplain #endBatch by itself}, so that they need not wait.
 *
 * <p>Thread safety: one thread adds, any number of threads read. Readers may meet entries of writes that are not yet
 * visible, and ignore them by revision.
 */
public final class Memtable {
    /**
     * A batch leaves fewer nodes unlinked, which bounds the time that a reader spends on them. The order counts as
     * unused when so many entries were added after its last use.
     */
    static final int UNLINKED_MAX = 1 << 17;

    /** So many versions of hot keys are linked at the end of a batch, if they are most of the unlinked nodes. */
    static final int REPEATED_MAX = 1 << 10;

    /** A use of the order is noted only after so many more entries, since readers would contend for the field. */
    private static final int NOTED_ENTRIES = 1 << 10;

    /** Bytes of memory for each bucket. */
    private static final int BUCKET_BYTES = 512;

    /** After so many nodes of a bucket, a lookup goes on in the skip list as soon as that has the remaining ones. */
    private static final int PASSED_NODES = 32;

    /** A lookup that has to pass so many nodes counts as a use of the order. */
    private static final int PASSED_NODES_SLOW = 1 << 12;

    /** A node whose address is so much lower is probably still in the processor's cache. */
    private static final int RECENT_ADDRESSES = 1 << 15;

    private final MemorySegment memory;
    private final Nodes nodes;
    private final KeyDigests digests;
    private final SkipList list;
    private final MemtableDeadlines deadlines;
    private final MemtableRanges ranges;

    /** The filter is in the upper half of a bucket, and the node in the lower one. */
    private final long[] buckets;

    private long used = 8L * Nodes.HEAD + Nodes.FIELD_BYTES;
    private long seed = 0x9E3779B97F4A7C15L;
    private int count;
    private int rowCount;

    /** At most so many unlinked nodes have the key of a recent node. */
    private int repeated;

    /** The number of entries that {@link CacheUpdates} has reported. For the thread that adds. */
    int reported;

    /** The counters are set with release semantics. A volatile write would wait for the cache misses of the node. */
    private final AtomicInteger entries = new AtomicInteger();

    /** Counted after {@link #entries}, unless nobody reads the memtable yet. */
    private final AtomicInteger rows = new AtomicInteger();

    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicLong logBytes = new AtomicLong();
    /** The number of entries up to which each batch is linked at its end. */
    private volatile int orderedUntil;

    /** True if the last batch was linked at its end. Readers then need no other nodes. */
    private volatile boolean ordered;

    private volatile boolean slow;

    /** The newest revision of an entry. For the thread that adds. */
    private long lastRevision;

    /** The newest revision of a change that no bucket shows: one in an earlier memtable, or a range tombstone. */
    private volatile long otherRevision;

    /**
     * Creates an empty memtable.
     *
     * @param memory 4 KiB to 1 GiB, aligned to 8 bytes; reserved for this memtable as long as it or a reader of it is
     *     in use
     * @param digests digests for the expected keys. They make
     *     searches for such keys fast; any key may be added
     */
    public Memtable(MemorySegment memory, KeyDigests digests) {
        if (memory.byteSize() > 8L << Nodes.ADDRESS_BITS) {
            throw new IllegalArgumentException("a memtable cannot address " + memory.byteSize() + " bytes");
        }
        this.memory = memory;
        this.nodes = new Nodes(memory);
        this.digests = digests;
        this.list = new SkipList(nodes, digests);
        this.deadlines = new MemtableDeadlines(this, nodes);
        this.ranges = new MemtableRanges(this, nodes, memory.byteSize());
        this.buckets = new long[(int) Long.highestOneBit(Math.max(1, memory.byteSize() / BUCKET_BYTES))];
    }

    /** Creates the next memtable, which expects keys and readers like those of this one. */
    public Memtable successor(MemorySegment nextMemory) {
        Memtable next = new Memtable(nextMemory, MemtableSurvey.usualDigests(this));
        next.orderedUntil = Math.max(0, orderedUntil - entries());
        next.otherRevision = Math.max(otherRevision, lastRevision);
        return next;
    }

    /**
     * Returns the unused pages to the system. They are in use if an earlier memtable had this memory. Only the thread
     * that adds may call this.
     */
    public void discardUnused() {
        LazyMemory.discardFrom(memory.asSlice(0, nodes.arrivalsOffset(count)), used);
    }

    /** An upper limit of the memory that one entry takes. */
    public static int bytesFor(int keyLength, int inlineBytes) {
        return 8 * (Nodes.HEAD + 4 + Nodes.MAX_HEIGHT) + 2 * Nodes.FIELD_BYTES + keyLength + inlineBytes;
    }

    // ---- Adding ----

    /**
     * Adds an entry. No entry of the key may have a higher revision. If one has this revision, the new one precedes it
     * in index order, and so replaces it for readers.
     *
     * @param indexKey key of the entry, from index 0 to {@code keyLength}
     * @param value a buffer with the value, or null if the memtable need not hold the value
     * @param deadlineMicros the deadline of the key, or 0
     * @param marks see {@link Frames#MARKS}
     * @param origin see {@link Frames#ORIGIN}; 0 for none
     * @return false if the memory does not suffice; then nothing was changed
     */
    public boolean add(
            byte[] indexKey,
            int keyLength,
            byte kind,
            long revision,
            long position,
            int checksum,
            int valueLength,
            @Nullable ByteBuffer value,
            int valueOffset,
            long deadlineMicros,
            int marks,
            long origin) {
        int height = randomHeight();
        long at = ((used + 7) & ~7L) + 8L * height;
        int flags = Frames.withOrigin(Frames.withDeadline(marks, deadlineMicros), origin);
        long end = at + Nodes.FIELD_BYTES + keyLength + (value == null ? 0 : valueLength) + Frames.extraBytes(flags);
        if (end > nodes.arrivalsOffset(count + 1)) {
            return false;
        }
        int node = (int) (at >>> 3);
        long hash = BloomFilter.hash(indexKey, keyLength);
        long bucket = buckets[bucket(hash)];
        nodes.setContents(node, indexKey, keyLength, valueLength, value, valueOffset, deadlineMicros, origin);
        nodes.setFields(node, height, kind, revision, position, checksum, flags);
        int previous = (int) bucket;
        boolean repeats = previous != 0
                && node - previous < RECENT_ADDRESSES
                && nodes.compareKey(previous, indexKey, keyLength) == 0;
        nodes.setBucketLinks(node, previous, repeats ? nodes.other(previous) : previous);
        nodes.setArrival(count, digests.of(indexKey, keyLength) << Nodes.ADDRESS_BITS | node);
        repeated += repeats ? 1 : 0;
        used = end;
        lastRevision = revision;
        if ((marks & Frames.INDEXED) != 0) {
            deadlines.adding(deadlineMicros);
        }
        entries.setRelease(++count);
        usedBytes.setRelease(used + (long) Long.BYTES * count);
        if (IndexKey.isRow(indexKey, keyLength)) {
            rows.setRelease(++rowCount);
        }
        VarHandle.releaseFence();
        buckets[bucket(hash)] = (bucket & -1L << Integer.SIZE) | bits(hash) | node;
        return true;
    }

    /**
     * Ends a batch of entries, before they become visible. After the first call, cursors may miss the entries of a
     * batch that has not ended.
     */
    public void endBatch() {
        boolean wanted = count < orderedUntil;
        int unlinked = unlinked();
        repeated = Math.min(repeated, unlinked);
        // Otherwise the next range would sort all versions of a hot key, only to skip them.
        boolean hot = repeated >= REPEATED_MAX && repeated > unlinked - unlinked / 4;
        if (wanted || hot || unlinked >= UNLINKED_MAX) {
            list.link(count);
            repeated = 0;
        }
        if (ordered != wanted) {
            ordered = wanted;
        }
    }

    /** The number of entries that the next seek of a cursor has to sort first. */
    public int entriesToSort() {
        return ordered ? 0 : unlinked();
    }

    /** The number of nodes that the next cursor has to link. */
    int unlinked() {
        return entries() - list.linked();
    }

    private int randomHeight() {
        seed ^= seed << 13;
        seed ^= seed >>> 7;
        seed ^= seed << 17;
        return Math.min(Nodes.MAX_HEIGHT, 1 + Long.numberOfTrailingZeros(seed | (1L << 40)) / 2);
    }

    /**
     * Adds the range tombstones of a write, as far as there is room. An empty memtable takes at least one. No entry may
     * have a higher revision.
     *
     * @return those that did not fit
     */
    public RangeTombstones addRangeTombstones(RangeTombstones write) {
        for (RangeTombstones.Fragment fragment : write.fragments()) {
            otherRevision = Math.max(otherRevision, fragment.revisions()[0]);
        }
        return ranges.add(write);
    }

    /**
     * The range tombstones, including those of writes that are not yet visible. Parts that hide nothing may be left
     * out.
     */
    public RangeTombstones rangeTombstones() {
        return ranges.all();
    }

    /** Other views of the range tombstones. */
    public MemtableRanges ranges() {
        return ranges;
    }

    // ---- Reading ----

    private int bucket(long hash) {
        return (int) (hash >>> 32) & (buckets.length - 1);
    }

    private static long bits(long hash) {
        return 1L << (hash | 32) | 1L << (hash >>> 6 | 32) | 1L << (hash >>> 12 | 32);
    }

    /** The newest node that may have a key with this hash; 0 if there is none. */
    int candidate(long hash) {
        long bucket = buckets[bucket(hash)]; // HotSpot accesses a long in one piece.
        VarHandle.acquireFence();
        long bits = bits(hash);
        return (bucket & bits) == bits ? (int) bucket : 0;
    }

    /**
     * Returns false if neither this memtable nor an earlier one has changed a key after a revision. It reads none of
     * the memory of the entries, so the caller need not hold a version.
     */
    public boolean mayHaveChanged(byte[] indexKey, long revision) {
        return otherRevision > revision || candidate(BloomFilter.hash(indexKey, indexKey.length)) != 0;
    }

    /** Returns whether each later change is an entry here, and neither a range tombstone nor in an earlier memtable. */
    boolean hasEachChangeAfter(long revision) {
        return otherRevision <= revision;
    }

    /** The newest entry of a key whose revision is at most {@code maxRevision}, or null. */
    public @Nullable IndexEntry get(byte[] indexKey, long maxRevision) {
        return get(indexKey, BloomFilter.hash(indexKey, indexKey.length), maxRevision);
    }

    /**
     * Like {@link #get(byte[], long)}.
     *
     * @param hash {@link BloomFilter#hash} of the index key
     */
    public @Nullable IndexEntry get(byte[] indexKey, long hash, long maxRevision) {
        int node = candidate(hash);
        for (int passed = 0; node != 0; passed++) {
            boolean same = nodes.compareKey(node, indexKey, indexKey.length) == 0;
            if (same && nodes.revision(node) <= maxRevision) {
                return nodes.entry(node, true);
            } else if (passed >= PASSED_NODES && list.has(node)) {
                return search(indexKey, maxRevision);
            } else if (passed == PASSED_NODES_SLOW) {
                keepOrdered();
            }
            node = same ? nodes.previous(node) : nodes.other(node);
        }
        return null;
    }

    private @Nullable IndexEntry search(byte[] indexKey, long maxRevision) {
        int node = list.findCeiling(indexKey, indexKey.length, maxRevision);
        return node != 0 && nodes.compareKey(node, indexKey, indexKey.length) == 0 ? nodes.entry(node, true) : null;
    }

    /** The skip list, with all entries that were visible before this call. */
    SkipList order() {
        if (!ordered) {
            list.link(entries());
        }
        return list;
    }

    /**
     * Has the next batches linked at their end, since a client uses the order. A cursor calls this after its seek, so
     * that the thread that adds does not wait for all earlier nodes.
     */
    public void keepOrdered() {
        int until = entries() + UNLINKED_MAX;
        if (until - orderedUntil >= NOTED_ENTRIES) {
            orderedUntil = until;
        }
    }

    Nodes nodes() {
        return nodes;
    }

    /** The indexed deadlines of the entries. */
    public DeadlineSource deadlines() {
        return deadlines;
    }

    /** Notes that a cursor had to pass many deleted entries, which a flush could replace by a range tombstone. */
    public void markSlow() {
        slow = true;
    }

    /** See {@link #markSlow}. */
    public boolean isSlow() {
        return slow;
    }

    /** The number of entries. */
    public int entries() {
        return entries.get();
    }

    /** The number of entries that are no rows of collections. It may be too high while one is added. */
    public int keyEntries() {
        int rowsSeen = rows.get();
        return entries.get() - rowsSeen;
    }

    KeyDigests digests() {
        return digests;
    }

    /** Bytes in use. */
    public long usedBytes() {
        return usedBytes.get();
    }

    /** Records how much log the memtable covers. Only the thread that adds may call this. */
    public void covers(long bytes) {
        logBytes.setRelease(bytes);
    }

    /** Bytes of log that the memtable covers. */
    public long logBytes() {
        return logBytes.get();
    }

    /** The memory, for reuse by another memtable when nobody reads this one any more. */
    public MemorySegment memory() {
        return memory;
    }

    /** A cursor over the entries. It may or may not see entries that are added after a seek. */
    public IndexCursor cursor() {
        return new MemtableCursor(this, null);
    }

    /**
     * Returns a cursor for a reader of one revision. It visits the newest version of each key up to that revision, and
     * skips all but a few of the others.
     *
     * @param readRevision may change before a seek
     */
    public IndexCursor cursor(LongSupplier readRevision) {
        return new MemtableCursor(this, readRevision);
    }
}
