package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import dev.varve.storage.io.LazyMemory;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The newest entries of the index, sorted: a skip list (Pugh, "Skip lists: a probabilistic alternative to balanced
 * trees", 1990) in one piece of memory outside the heap.
 *
 * <p>Nodes are never removed or moved, so readers need no lock. The address of a node is the offset of its first field
 * in units of 8 bytes. Its links precede that field: the link of level n is at {@code -8 * (n + 1)}.
 *
 * <pre>
 *  0  u64  first eight bytes of the index key, big-endian
 *  8  i64  revision
 * 16  u32  length of the index key
 * 20  u32  length of the value
 * 24  u64  position of the frame in the log
 * 32  u32  plain checksum of the frame
 * 36  u8   kind
 * 37  u8   how many links there are
 * 38  u8   flags: 2 if the key has a deadline, 16 if the value has attributes; 1 byte not used
 * 40       index key, inline value, u64 deadline if flag 2
 * </pre>
 *
 * <p><b>Links.</b> Cache misses dominate the cost of a search. So a link holds, besides the next node (27 bits), a
 * digest of that node's key (37 bits with a sign, see {@link KeyDigests}). Mostly the digest alone decides. Then the
 * search reads only the links of the nodes that it passes, and nothing of the others. A digest skips what the keys have
 * in common, since that distinguishes nothing.
 *
 * <p><b>Filter.</b> In a store with tables, most lookups ask the memtable for a key that it does not have. A filter
 * recognizes most of them: four bits in one word, with one word for every 512 bytes of memory. So a lookup costs one
 * cache miss instead of ten.
 *
 * <p>Thread safety: one thread adds, any number of threads read. Links are published with release and read with acquire
 * semantics, from the lowest level up. Readers may meet entries of writes that are not yet visible, and ignore them by
 * revision.
 */
public final class Memtable {

    /** The largest number of {@linkplain #expect expected} keys. */
    public static final int EXPECTED_MAX = 32;

    static final int MAX_HEIGHT = 12;
    static final int REVISION = 8;
    static final int KEY_LENGTH = 16;
    private static final int VALUE_LENGTH = 20;
    private static final int POSITION = 24;
    private static final int CHECKSUM = 32;
    private static final int KIND = 36;
    private static final int HEIGHT = 37;
    private static final int FLAGS = 38;
    static final int KEY = 40;

    /** Number of bits of a link that address the next node; address 0 means none. */
    static final int NODE_BITS = 27;

    static final int NODE_MASK = (1 << NODE_BITS) - 1;

    private static final int UNLINKED_AT_FIRST = 1 << 10;

    /** Bytes of memory for each word of the filter. */
    private static final int FILTERED_BYTES = 512;

    /** The node before the first entry. It has links only. */
    static final int HEAD = MAX_HEIGHT;

    /** Upper limit of range tombstones. Adding one copies all of them. */
    private static final int MAX_RANGE_TOMBSTONES = 8192;

    /** The keys of range tombstones may take the memtable's size divided by this. */
    private static final int RANGE_TOMBSTONES_DIVISOR = 4;

    private final MemorySegment memory;

    /**
     * The same memory. A buffer is several times faster than a segment until the JVM has optimized the code, and that
     * takes less time, too.
     */
    private final ByteBuffer buffer;

    private final KeyDigests digests;
    private final int[] path = new int[MAX_HEIGHT];

    private final FetchedPaths fetched;

    /** The number of levels that have nodes; at least 1. */
    private int levels = 1;

    /** Updated before a write becomes visible, so that every reader that may see the entry sees its bits. */
    private final long[] filter;

    /**
     * Links to the nodes that {@link #linkAll} will insert, in the order of their addition; null if nodes are inserted
     * at once.
     */
    private long @Nullable [] unlinked;

    private int unlinkedCount;

    private long used;
    private long seed = 0x9E3779B97F4A7C15L;
    private int count;
    private int rowCount;

    /** The counters are set with release semantics. A volatile write would wait for the cache misses of the node. */
    private final AtomicInteger entries = new AtomicInteger();

    /** Counted after {@link #entries}, unless nobody reads the memtable yet. */
    private final AtomicInteger rows = new AtomicInteger();

    private final AtomicLong usedBytes = new AtomicLong();
    private volatile RangeTombstones rangeTombstones = RangeTombstones.NONE;
    private long rangeKeyBytes;
    private volatile boolean slow;

    /**
     * Creates an empty memtable.
     *
     * @param memory 4 KiB to 1 GiB, aligned to 8 bytes; reserved for this memtable as long as it or a reader of it is
     *     in use
     * @param digests digests for the expected keys, such as those of {@link MemtableSurvey#usualDigests}. They make
     *     lookups of such keys fast; any key may be added
     */
    public Memtable(MemorySegment memory, KeyDigests digests) {
        if (memory.byteSize() > 8L << NODE_BITS) {
            throw new IllegalArgumentException("a memtable cannot address " + memory.byteSize() + " bytes");
        }
        this.memory = memory;
        this.buffer = memory.asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
        this.digests = digests;
        this.fetched = new FetchedPaths(buffer);
        this.filter = new long[(int) Long.highestOneBit(Math.max(1, memory.byteSize() / FILTERED_BYTES))];
        long head = HEAD * 8L;
        for (int level = 0; level < MAX_HEIGHT; level++) {
            buffer.putLong(linkAt(HEAD, level), 0L);
        }
        used = head + KEY;
    }

    /**
     * Returns the pages behind the last entry to the system. They are in use if an earlier memtable had this memory.
     * Only the thread that adds may call this.
     */
    public void discardUnused() {
        LazyMemory.discardFrom(memory, used);
    }

    /** An upper limit of the memory that one entry takes. */
    public static int bytesFor(int keyLength, int inlineBytes) {
        return 8 * (HEAD + 1 + MAX_HEIGHT) + 2 * KEY + keyLength + inlineBytes + Long.BYTES;
    }

    static int linkAt(int node, int level) {
        return 8 * (node - level - 1);
    }

    /**
     * Announces a key that will be added soon, for {@link #fetch}.
     *
     * @param number index of the key: 0 to {@link #EXPECTED_MAX} - 1
     */
    public void expect(int number, byte[] indexKey, int keyLength) {
        fetched.expect(number, digests.of(indexKey, keyLength));
    }

    /** Searches the places of the first expected keys. Keys that are then added in this order start from there. */
    public void fetch(int count) {
        fetched.fetch(count, levels);
    }

    /**
     * Adds an entry. If there is an entry with this key and revision, the new one precedes it in index order, and so
     * replaces it for readers.
     *
     * @param indexKey key of the entry, from index 0 to {@code keyLength}
     * @param value a buffer with the value, or null if the memtable need not hold the value
     * @param deadlineMicros the deadline of the key, or 0
     * @param attributes true if the value starts with attributes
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
            boolean attributes) {
        int inline = value == null ? 0 : valueLength;
        int height = randomHeight();
        long at = ((used + 7) & ~7L) + 8L * height;
        int flags = Frames.withDeadline(attributes ? Frames.ATTRIBUTES : 0, deadlineMicros);
        long size = KEY + (long) keyLength + inline + Frames.extraBytes(flags);
        if (at + size > memory.byteSize()) {
            return false;
        }
        long head = IndexKey.head(indexKey, keyLength);
        int offset = (int) at;
        buffer.putLong(offset, head)
                .putLong(offset + REVISION, revision)
                .putLong(offset + KEY_LENGTH, keyLength | (long) valueLength << 32)
                .putLong(offset + POSITION, position)
                .putLong(
                        offset + CHECKSUM,
                        (checksum & 0xffffffffL) | (kind & 0xffL) << 32 | (long) height << 40 | (long) flags << 48)
                .put(offset + KEY, indexKey, 0, keyLength);
        if (inline > 0 && value != null) {
            ByteBuffer source = value.limit() >= valueOffset + inline
                    ? value
                    : value.duplicate().clear();
            buffer.put(offset + KEY + keyLength, source, valueOffset, inline);
        }
        if (deadlineMicros != 0) {
            buffer.putLong(offset + KEY + keyLength + inline, deadlineMicros);
        }
        used = at + size;
        usedBytes.setRelease(used);
        long hash = BloomFilter.hash(indexKey, keyLength);
        filter[word(hash)] |= bits(hash);
        long link = digests.of(indexKey, keyLength) << NODE_BITS | at >>> 3;
        if (unlinked == null) {
            findPath(link >> NODE_BITS, head, indexKey, keyLength, revision, height);
            link(link, height);
        } else {
            unlinked = unlinkedCount < unlinked.length ? unlinked : Arrays.copyOf(unlinked, 2 * unlinkedCount);
            unlinked[unlinkedCount++] = link;
        }
        if (IndexKey.isRow(indexKey, keyLength)) {
            rows.setRelease(++rowCount);
        }
        return true;
    }

    /**
     * Delays the insertion of the entries that are added from now on until {@link #linkAll}. Nobody may read before
     * that method has returned. Sorting many entries is faster than searching the place of each.
     *
     * @throws IllegalStateException if the memtable has entries
     */
    public void linkLater() {
        if (count + unlinkedCount > 0) {
            throw new IllegalStateException("the memtable already has " + (count + unlinkedCount) + " entries");
        }
        unlinked = new long[UNLINKED_AT_FIRST];
    }

    /** Inserts all delayed entries. Later entries are inserted when they are added. */
    public void linkAll() {
        long[] links = unlinked;
        if (links == null) {
            return;
        }
        new NodeSorter(buffer).sort(links, unlinkedCount);
        Arrays.fill(path, HEAD);
        for (int i = 0; i < unlinkedCount; i++) {
            int node = (int) links[i] & NODE_MASK;
            int height = buffer.get(8 * node + HEIGHT);
            levels = Math.max(levels, height);
            for (int level = height - 1; level >= 0; level--) {
                buffer.putLong(linkAt(path[level], level), links[i]);
                path[level] = node;
            }
        }
        for (int level = 0; level < MAX_HEIGHT; level++) {
            buffer.putLong(linkAt(path[level], level), 0L);
        }
        count = unlinkedCount;
        entries.setRelease(count);
        unlinked = null;
        unlinkedCount = 0;
    }

    /**
     * Adds a range tombstone.
     *
     * @param start first deleted index key
     * @param end end of the range, exclusive, greater than {@code start}
     * @return false if there is no room for another one; then nothing was changed
     */
    public boolean addRangeTombstone(byte[] start, byte[] end, long revision) {
        RangeTombstones before = rangeTombstones;
        long bytes = rangeKeyBytes + start.length + end.length;
        if (!before.isEmpty()
                && (bytes > memory.byteSize() / RANGE_TOMBSTONES_DIVISOR || before.count() >= MAX_RANGE_TOMBSTONES)) {
            return false;
        }
        rangeTombstones = before.with(start, end, revision);
        rangeKeyBytes = bytes;
        return true;
    }

    /** The range tombstones, including those of writes that are not yet visible. */
    public RangeTombstones rangeTombstones() {
        return rangeTombstones;
    }

    /** Inserts a node after {@link #path}. */
    private void link(long link, int height) {
        int node = (int) link & NODE_MASK;
        for (int level = 0; level < height; level++) {
            buffer.putLong(linkAt(node, level), link(path[level], level));
        }
        for (int level = 0; level < height; level++) {
            VarHandle.releaseFence();
            buffer.putLong(linkAt(path[level], level), link);
        }
        levels = Math.max(levels, height);
        entries.setRelease(++count);
    }

    private int randomHeight() {
        seed ^= seed << 13;
        seed ^= seed >>> 7;
        seed ^= seed << 17;
        return Math.min(MAX_HEIGHT, 1 + Long.numberOfTrailingZeros(seed | (1L << 40)) / 2);
    }

    private long link(int node, int level) {
        long link = buffer.getLong(linkAt(node, level)); // HotSpot accesses an aligned long in one piece.
        VarHandle.acquireFence();
        return link;
    }

    /** The next node at a level, or 0. */
    int next(int node, int level) {
        return (int) link(node, level) & NODE_MASK;
    }

    /** Fills {@link #path} with the last node before the given place, at least on the levels below a height. */
    private void findPath(long digest, long head, byte[] indexKey, int keyLength, long revision, int height) {
        int number = fetched.next(digest);
        int found = 0;
        for (; number >= 0 && found < height; found++) {
            path[found] = fetched.node(number, found);
            if (isBelow(link(path[found], found), digest, head, indexKey, keyLength, revision)) {
                break;
            }
        }
        if (found == height) {
            return;
        }
        // Nodes were added since the fetch, or have an equal digest. Each level starts where the fetch stopped, until
        // the search moves on from there.
        int node = HEAD;
        for (int level = Math.max(levels, height) - 1; level >= 0; level--) {
            node = number < 0 ? node : fetched.node(number, level);
            long link = link(node, level);
            while (isBelow(link, digest, head, indexKey, keyLength, revision)) {
                node = (int) link & NODE_MASK;
                link = link(node, level);
                number = -1;
            }
            path[level] = node;
        }
    }

    /** The last node before (key, revision), or the head. */
    int findLess(byte[] indexKey, int keyLength, long revision) {
        long head = IndexKey.head(indexKey, keyLength);
        long digest = digests.of(indexKey, keyLength);
        int node = HEAD;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            long link = link(node, level);
            while (isBelow(link, digest, head, indexKey, keyLength, revision)) {
                node = (int) link & NODE_MASK;
                link = link(node, level);
            }
        }
        return node;
    }

    /**
     * The first node at or after (key, revision), or 0. This is the node that was compared. Reading the link of its
     * predecessor again could return a node that was added meanwhile and precedes (key, revision).
     */
    int findCeiling(byte[] indexKey, int keyLength, long revision) {
        long head = IndexKey.head(indexKey, keyLength);
        long digest = digests.of(indexKey, keyLength);
        int node = HEAD;
        long link = 0;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            link = link(node, level);
            while (isBelow(link, digest, head, indexKey, keyLength, revision)) {
                node = (int) link & NODE_MASK;
                link = link(node, level);
            }
        }
        return (int) link & NODE_MASK;
    }

    /** The last node, or the head. */
    int findLast() {
        int node = HEAD;
        for (int level = MAX_HEIGHT - 1; level >= 0; level--) {
            for (int next = next(node, level); next != 0; next = next(node, level)) {
                node = next;
            }
        }
        return node;
    }

    /** True if a link leads to a node before (key, revision) in index order. */
    private boolean isBelow(long link, long digest, long head, byte[] indexKey, int keyLength, long revision) {
        if (link == 0) {
            return false;
        }
        long theirs = link >> NODE_BITS;
        return theirs == digest
                ? compare((int) link & NODE_MASK, head, indexKey, keyLength, revision) < 0
                : theirs < digest;
    }

    /** Compares a node with (key, revision) in index order. */
    private int compare(int node, long head, byte[] indexKey, int keyLength, long revision) {
        int at = 8 * node;
        int byHead = Long.compareUnsigned(buffer.getLong(at), head);
        if (byHead != 0) {
            return byHead;
        }
        int byKey = compareKeys(at, indexKey, keyLength);
        return byKey != 0 ? byKey : Long.compare(revision, buffer.getLong(at + REVISION));
    }

    private int compareKeys(int at, byte[] indexKey, int keyLength) {
        int length = buffer.getInt(at + KEY_LENGTH);
        int bytes = at + KEY;
        int common = Math.min(length, keyLength);
        for (int i = Math.min(8, common); i < common; i++) {
            int difference = Byte.compareUnsigned(buffer.get(bytes + i), indexKey[i]);
            if (difference != 0) {
                return difference;
            }
        }
        return Integer.compare(length, keyLength);
    }

    private int word(long hash) {
        return (int) (hash >>> 32) & (filter.length - 1);
    }

    private static long bits(long hash) {
        return 1L << hash | 1L << (hash >>> 6) | 1L << (hash >>> 12) | 1L << (hash >>> 18);
    }

    /** False if the memtable has no key with this hash. */
    boolean mayContain(long hash) {
        long bits = bits(hash);
        return (filter[word(hash)] & bits) == bits;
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
        if (!mayContain(hash)) {
            return null;
        }
        int node = findCeiling(indexKey, indexKey.length, maxRevision);
        if (node == 0) {
            return null;
        }
        int at = 8 * node;
        if (buffer.getLong(at) != IndexKey.head(indexKey, indexKey.length)
                || compareKeys(at, indexKey, indexKey.length) != 0) {
            return null;
        }
        return entryAt(at);
    }

    /** The next node, or 0. */
    int next(int node) {
        return next(node, 0);
    }

    int keyLength(int node) {
        return buffer.getInt(8 * node + KEY_LENGTH);
    }

    /** Copies a node's key to the start of an array that is large enough. */
    void copyKey(int node, byte[] target) {
        buffer.get(8 * node + KEY, target, 0, keyLength(node));
    }

    int valueLength(int node) {
        return buffer.getInt(8 * node + VALUE_LENGTH);
    }

    long revision(int node) {
        return buffer.getLong(8 * node + REVISION);
    }

    IndexEntry entry(int node) {
        return entryAt(8 * node);
    }

    private IndexEntry entryAt(int at) {
        byte kind = buffer.get(at + KIND);
        int valueLength = buffer.getInt(at + VALUE_LENGTH);
        int end = at + KEY + buffer.getInt(at + KEY_LENGTH);
        int flags = buffer.get(at + FLAGS);
        byte[] value = null;
        if (kind == EntryKind.INLINE) {
            value = new byte[valueLength];
            buffer.get(end, value, 0, valueLength);
            end += valueLength;
        }
        return new IndexEntry(
                kind,
                buffer.getLong(at + REVISION),
                buffer.getLong(at + POSITION),
                valueLength,
                buffer.getInt(at + CHECKSUM),
                value,
                (flags & Frames.EXPIRES) == 0 ? 0 : buffer.getLong(end),
                (flags & Frames.ATTRIBUTES) != 0);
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

    /** The memory, for reuse by another memtable when nobody reads this one any more. */
    public MemorySegment memory() {
        return memory;
    }

    /** A cursor over the entries. It may or may not see entries that are added later. */
    public IndexCursor cursor() {
        return new MemtableCursor(this);
    }
}
