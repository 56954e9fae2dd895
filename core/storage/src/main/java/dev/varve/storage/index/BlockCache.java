package dev.varve.storage.index;

import dev.varve.storage.io.LazyMemory;
import dev.varve.storage.io.ObjectPool;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The cache for the blocks of all tables of a node: verified and decompressed, in frames of equal size outside the
 * heap. A block that does not fit into a frame is never cached.
 *
 * <p><b>Eviction</b> follows S3-FIFO [1]. Each frame counts its hits, up to three.
 *
 * <ul>
 * <li>A new block joins a small queue, which has a tenth of the frames. At the head of that queue, a block with two or
 * more hits moves to the main queue. Any other is evicted, and its hash is remembered as a ghost.
 * <li>A block that returns while its ghost is remembered joins the main queue directly.
 * <li>At the head of the main queue, a block without hits is evicted. Any other loses one hit and goes back to the
 * tail.
 * </ul>
 *
 * <p>So a long scan passes through the small queue and leaves the main queue alone. A hit takes no lock and moves
 * nothing.
 *
 * <p><b>Reading.</b> A reader gets a ticket, reads the frame in place, and then checks that the ticket still
 * {@link #holds}. If not, the frame was reused for another block meanwhile, and the reader starts again. For this each
 * frame has a stamp, as in a seqlock [2]. The stamp is odd while the frame is being filled, and never repeats. Readers
 * write nothing but the hit count. So any number of them read one block without slowing each other down, and none keeps
 * a frame from being reused.
 *
 * <p><b>Lent frames.</b> Each {@link KeyCache} keeps its pages in frames of this cache. Such a frame joins the main
 * queue, and is evicted like a block.
 *
 * <p><b>Stores.</b> The tables of different stores may have the same id and other contents. So each opened table gets a
 * {@linkplain #newFile number of its own}, which also names its store.
 *
 * <p>Memory is allocated in chunks of 1 MiB as blocks arrive. It is unmapped when the cache is no longer reachable, so
 * never under a reader. {@link #clear} only discards its pages, which then read as zero. Besides the frame, a block
 * takes about 80 bytes of heap.
 *
 * <p><b>Growth.</b> A large cache starts with the arrays of a small one. It takes further frames only as far as the
 * open tables {@linkplain CacheDemand can fill them}, and then replaces its arrays by larger copies. A reader of an old
 * array may miss a block, but it checks its ticket in the current one.
 *
 * <ol>
 * <li>Yang, Zhang, Qiu, Yue, Rashmi: "FIFO queues are all you need for cache eviction", SOSP 2023.
 * <li>Boehm: "Can seqlocks get along with programming language memory models?", MSPC 2012.
 * </ol>
 *
 * <p>Thread-safe. Only adding a block takes a lock.
 */
public final class BlockCache {

    /** Size of a frame, and so of the largest block that is cached. */
    public static final int FRAME_BYTES = 4 << 10;

    /** The result of {@link #find} for a block that is not in the cache. */
    static final long NONE = -1;

    private static final Logger logger = LoggerFactory.getLogger(BlockCache.class);

    private static final int CHUNK_SHIFT = 8;
    private static final int CHUNK_FRAMES = 1 << CHUNK_SHIFT;
    private static final long HIGH_HALF = 0xffffffff00000000L;
    private static final long LOW_HALF = 0xffffffffL;
    private static final int SMALL_DIVISOR = 10;
    private static final int MAX_HITS = 3;
    private static final int PROMOTED_FROM = 2;

    /** The hits of a block whose uses have all been {@linkplain #discount discounted}. */
    private static final int UNUSED = -1;

    /**
     * Upper limit of a search in a chain. A chain can only seem longer while it changes; then the block counts as
     * missing.
     */
    private static final int MAX_CHAIN = 64;

    /** Number of fields of a frame in {@link #frames}. */
    private static final int FIELDS = 4;

    private static final int FILE = 0;
    private static final int OFFSET = 1;
    /** Stamp in the high half, length of the block in the low half. */
    private static final int STATE = 2;
    /** The next frame in the chain, or -1. */
    private static final int NEXT = 3;

    /** The file of a frame that is lent or free. No table has this number. */
    private static final long LENT = -1;

    /** The number of a file has a counter in so many low bits, and its store above them. */
    private static final int FILE_BITS = 40;

    private static final long STORE_MASK = (1L << (Long.SIZE - 1 - FILE_BITS)) - 1;

    private static final VarHandle LONGS = MethodHandles.arrayElementVarHandle(long[].class);
    private static final VarHandle INTS = MethodHandles.arrayElementVarHandle(int[].class);

    private final int capacity;

    /** Number of frames that the cache may take whatever the demand. */
    private final int firstFrames;

    private final CacheDemand demand = new CacheDemand();
    private final @Nullable ByteBuffer[] chunks;

    /** First frame of each chain of blocks with the same hash, plus one; 0 if there is none. */
    private volatile int[] heads;

    private volatile long[] frames;

    /** Hits of each frame, for eviction. Readers update them without synchronization, so some hits may be lost. */
    private volatile byte[] counts;

    private final ObjectPool<BlockAccess> access = new ObjectPool<>(() -> new BlockAccess(this));
    private final ObjectPool<PagedCursor> pagedCursors = new ObjectPool<>(() -> new PagedCursor(this));
    private final FilterMemory filters;
    private final AtomicLong files = new AtomicLong();
    private final LongAdder hits = new LongAdder();
    private final LongAdder misses = new LongAdder();

    /** Number of frames in use; later frames are free. Guarded by this. */
    private int used;

    /** Bytes of the cached blocks. Guarded by this. */
    private long usedBytes;

    /** Number of frames that may be used; lowered if memory runs out. Guarded by this. */
    private int available;

    /** Guarded by this. */
    private final FrameQueue small;

    /** Guarded by this. */
    private final FrameQueue main;

    /** Hashes of blocks that the small queue evicted, each with its ghost time in the low half. Guarded by this. */
    private long[] ghosts;

    /** Number of ghosts so far. Guarded by this. */
    private int ghostTime;

    /** The user of each lent frame. Written under the monitor, before anything points into the frame. */
    private volatile @Nullable Borrower[] borrowers;

    /** The frames that closed stores have left; null if there never were any. Guarded by this. */
    private @Nullable FrameQueue free;

    /** A user of lent frames. */
    interface Borrower {

        /** A frame is about to be reused. Called under the monitor of the cache. */
        void evicted(int frame);
    }

    /**
     * Metrics of the cache.
     *
     * @param hits number of lookups that found their block
     * @param misses number of lookups that did not
     * @param bytes bytes of the blocks that are cached now
     * @param capacityBytes bytes of all frames
     */
    public record Figures(long hits, long misses, long bytes, long capacityBytes) {}

    /** Creates a cache without a limit for filters. */
    BlockCache(long bytes) {
        this(bytes, Long.MAX_VALUE);
    }

    /**
     * @param bytes size of all frames together; if it is less than one frame, nothing is cached
     * @param filterBytes memory for the filters of tables, which are kept outside the cache
     */
    public BlockCache(long bytes, long filterBytes) {
        this(bytes, bytes, filterBytes);
    }

    /** Creates a cache that takes more than {@code firstBytes} only if its tables can fill them. */
    BlockCache(long bytes, long firstBytes, long filterBytes) {
        this.filters = new FilterMemory(filterBytes);
        this.capacity = (int) Math.min(bytes / FRAME_BYTES, Integer.MAX_VALUE / 16);
        this.available = capacity;
        this.chunks = new ByteBuffer[(capacity + CHUNK_FRAMES - 1) >>> CHUNK_SHIFT];
        this.firstFrames = Math.clamp(firstBytes / FRAME_BYTES, Math.min(1, capacity), capacity);
        this.heads = new int[powerOfTwoAbove(firstFrames)];
        this.ghosts = new long[heads.length];
        this.frames = new long[FIELDS * firstFrames];
        this.counts = new byte[firstFrames];
        this.borrowers = new Borrower[firstFrames];
        this.small = new FrameQueue(firstFrames);
        this.main = new FrameQueue(firstFrames);
    }

    private static int powerOfTwoAbove(int number) {
        return Integer.highestOneBit(Math.max(1, number)) << 1;
    }

    /** What the open tables can fill. */
    CacheDemand demand() {
        return demand;
    }

    /** Returns the number under which the blocks of a table are cached. No number is given twice. */
    long newFile(long store) {
        return (store & STORE_MASK) << FILE_BITS | files.incrementAndGet();
    }

    /** The memory for the filters of tables. */
    FilterMemory filters() {
        return filters;
    }

    // ---------------------------------------------------------------------------------------------------- reading

    /**
     * Looks up a block.
     *
     * @param file the {@linkplain #newFile number} of the table
     * @param offset offset of the block in its file
     * @return a ticket for {@link #frameOf}, {@link #lengthOf} and {@link #holds}, or {@link #NONE}
     */
    long find(long file, long offset) {
        int frame = firstInChain(file, offset);
        long[] frames = this.frames; // Read after the head, so that it has that frame.
        for (int i = 0; frame >= 0 && i < MAX_CHAIN; i++) {
            int at = FIELDS * frame;
            long state = (long) LONGS.getAcquire(frames, at + STATE);
            if (frames[at + FILE] == file && frames[at + OFFSET] == offset && ((state >>> 32) & 1) == 0) {
                hit(frame);
                hits.increment();
                return (state & HIGH_HALF) | frame;
            }
            frame = (int) (long) LONGS.getOpaque(frames, at + NEXT);
        }
        misses.increment();
        return NONE;
    }

    /** Returns the first frame that may have a block, or -1. Needs no lock. */
    private int firstInChain(long file, long offset) {
        int[] heads = this.heads;
        return (int) INTS.getAcquire(heads, (int) hash(file, offset) & (heads.length - 1)) - 1;
    }

    /** Counts a hit of a frame, for eviction. */
    void hit(int frame) {
        byte[] counts = this.counts;
        int count = counts[frame];
        if (count < MAX_HITS) {
            counts[frame] = (byte) (count + 1);
        }
    }

    /**
     * Takes back the last use of a block. A block without other uses then passes through the small queue, and leaves no
     * ghost.
     */
    void discount(long file, long offset) {
        int frame = firstInChain(file, offset);
        long[] frames = this.frames;
        byte[] counts = this.counts;
        for (int i = 0; frame >= 0 && i < MAX_CHAIN; i++) {
            int at = FIELDS * frame;
            if (frames[at + FILE] == file && frames[at + OFFSET] == offset) {
                counts[frame] = (byte) Math.max(UNUSED, counts[frame] - 1);
                return;
            }
            frame = (int) (long) LONGS.getOpaque(frames, at + NEXT);
        }
    }

    /** True if everything that was read from the ticket's frame so far belonged to the requested block. */
    boolean holds(long ticket) {
        VarHandle.acquireFence();
        long state = (long) LONGS.getOpaque(frames, FIELDS * (int) ticket + STATE);
        return state >>> 32 == ticket >>> 32;
    }

    /** Length of the ticket's block; any number up to the size of a frame if the ticket no longer holds. */
    int lengthOf(long ticket) {
        return (int) frames[FIELDS * (int) ticket + STATE];
    }

    /** Number of the memory chunk that has the ticket's frame. */
    static int chunkOf(long ticket) {
        return (int) ticket >>> CHUNK_SHIFT;
    }

    /** Offset of the ticket's frame in its chunk. */
    static int frameOf(long ticket) {
        return ((int) ticket & (CHUNK_FRAMES - 1)) * FRAME_BYTES;
    }

    /** A chunk of memory. It is shared, so its position and limit must not change. */
    ByteBuffer memory(int chunk) {
        ByteBuffer memory = chunks[chunk];
        if (memory == null) {
            throw new IllegalStateException("chunk " + chunk + " of the block cache has not been allocated");
        }
        return memory;
    }

    /** The largest possible number of chunks. */
    int chunkCount() {
        return chunks.length;
    }

    /** Reusable objects for lookups. */
    ObjectPool<BlockAccess> access() {
        return access;
    }

    /** Lends a cursor that reads through this cache, until {@link #giveBack}. */
    PagedCursor takePagedCursor() {
        return pagedCursors.take();
    }

    void giveBack(PagedCursor cursor) {
        cursor.close();
        pagedCursors.giveBack(cursor);
    }

    private static long hash(long file, long offset) {
        long z = file * 0x9E3779B97F4A7C15L + offset;
        z = (z ^ (z >>> 32)) * 0xBF58476D1CE4E5B9L;
        return z ^ (z >>> 29);
    }

    /** The caller holds the monitor. */
    private int slot(long hash) {
        return (int) hash & (heads.length - 1);
    }

    /** Number of lookups so far. */
    public long lookups() {
        return hits.sum() + misses.sum();
    }

    /** The current metrics. */
    public Figures figures() {
        long bytes;
        synchronized (this) {
            bytes = usedBytes;
        }
        return new Figures(hits.sum(), misses.sum(), bytes, (long) capacity * FRAME_BYTES);
    }

    // ---------------------------------------------------------------------------------------------------- filling

    /**
     * Caches a verified block: the remaining bytes of {@code block}. Does nothing if the block is cached already or too
     * large.
     */
    synchronized void add(long file, long offset, ByteBuffer block) {
        int length = block.remaining();
        long hash = hash(file, offset);
        if (length > FRAME_BYTES || available == 0 || contains(slot(hash), file, offset)) {
            return;
        }
        int frame = freeFrame();
        if (frame < 0) {
            return;
        }
        fill(frame, file, offset, block);
        link(slot(hash), frame);
        counts[frame] = 0;
        usedBytes += length;
        (takeGhost(hash) ? main : small).add(frame);
    }

    /** Lends a frame until it is evicted. Returns its number, or a negative one if there is none. */
    synchronized int lend(Borrower to) {
        int frame = freeFrame();
        if (frame < 0) {
            return frame;
        }
        invalidate(frame);
        frames[FIELDS * frame + FILE] = LENT;
        borrowers[frame] = to;
        counts[frame] = 0;
        main.add(frame);
        return frame;
    }

    /** True if a frame is lent to this borrower. Without the monitor, the answer may be outdated. */
    @SuppressWarnings("ReferenceEquality") // A borrower has no other identity.
    boolean isLentTo(int frame, Borrower borrower) {
        return borrowers[frame] == borrower;
    }

    private boolean contains(int slot, long file, long offset) {
        for (int frame = heads[slot] - 1; frame >= 0; frame = (int) frames[FIELDS * frame + NEXT]) {
            if (frames[FIELDS * frame + FILE] == file && frames[FIELDS * frame + OFFSET] == offset) {
                return true;
            }
        }
        return false;
    }

    /** A frame that nothing points to: a new one, or that of an evicted block. Negative if there is none. */
    private int freeFrame() {
        if (free != null && free.size() > 0) {
            return free.take();
        }
        boolean wanted = used < firstFrames || used < demand.bytes() / FRAME_BYTES;
        if (wanted && used < available && (chunks[used >>> CHUNK_SHIFT] != null || allocate(used >>> CHUNK_SHIFT))) {
            if (used == counts.length) {
                grow();
            }
            used++;
            return used - 1;
        }
        return available == 0 ? -1 : evict();
    }

    /** Doubles the arrays, whose frames are all in use. The ghosts are forgotten. */
    private void grow() {
        int size = Math.min(capacity, 2 * used);
        long[] moreFrames = Arrays.copyOf(frames, FIELDS * size);
        int[] moreHeads = new int[powerOfTwoAbove(size)];
        for (int frame = 0; frame < used; frame++) {
            int at = FIELDS * frame;
            if (moreFrames[at + FILE] != LENT) {
                int slot = (int) hash(moreFrames[at + FILE], moreFrames[at + OFFSET]) & (moreHeads.length - 1);
                moreFrames[at + NEXT] = moreHeads[slot] - 1L;
                moreHeads[slot] = frame + 1;
            }
        }
        long[] moreGhosts = new long[moreHeads.length];
        borrowers = Arrays.copyOf(borrowers, size);
        counts = Arrays.copyOf(counts, size); // The last allocation: its length says that the growth is complete.
        ghosts = moreGhosts;
        frames = moreFrames;
        heads = moreHeads;
    }

    private boolean allocate(int chunk) {
        int bytes = Math.min(CHUNK_FRAMES, capacity - (chunk << CHUNK_SHIFT)) * FRAME_BYTES;
        try {
            chunks[chunk] = LazyMemory.allocatePages(bytes).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            return true;
        } catch (OutOfMemoryError e) {
            logger.warn(
                    "the block cache stays at {} of {} bytes, since no more memory can be allocated: {}",
                    (long) used * FRAME_BYTES,
                    (long) capacity * FRAME_BYTES,
                    e.getMessage());
            available = used;
            return false;
        }
    }

    private void fill(int frame, long file, long offset, ByteBuffer block) {
        int at = FIELDS * frame;
        long stamp = invalidate(frame);
        frames[at + FILE] = file;
        frames[at + OFFSET] = offset;
        memory(frame >>> CHUNK_SHIFT).put(frameOf(frame), block, block.position(), block.remaining());
        LONGS.setRelease(frames, at + STATE, ((stamp + 1) << 32) | block.remaining());
    }

    /** Makes the stamp of a frame odd, and returns it. The stamp of a lent frame stays odd. */
    private long invalidate(int frame) {
        long stamp = (frames[FIELDS * frame + STATE] >>> 32) | 1;
        LONGS.setOpaque(frames, FIELDS * frame + STATE, stamp << 32);
        VarHandle.releaseFence(); // A reader that sees any later bytes of the frame also sees the odd stamp.
        return stamp;
    }

    private void link(int slot, int frame) {
        LONGS.setOpaque(frames, FIELDS * frame + NEXT, heads[slot] - 1L);
        INTS.setRelease(heads, slot, frame + 1);
    }

    private void unlink(int frame) {
        int at = FIELDS * frame;
        int slot = slot(hash(frames[at + FILE], frames[at + OFFSET]));
        long following = frames[at + NEXT];
        if (heads[slot] == frame + 1) {
            INTS.setOpaque(heads, slot, (int) following + 1);
            return;
        }
        int before = heads[slot] - 1;
        while (frames[FIELDS * before + NEXT] != frame) {
            before = (int) frames[FIELDS * before + NEXT];
        }
        LONGS.setOpaque(frames, FIELDS * before + NEXT, following);
    }

    /** Evicts a block and returns its frame. */
    private int evict() {
        while (true) {
            if (small.size() > used / SMALL_DIVISOR || main.size() == 0) {
                int frame = small.take();
                if (counts[frame] == UNUSED) {
                    return dropped(frame);
                }
                if (counts[frame] < PROMOTED_FROM) {
                    int at = FIELDS * frame;
                    leaveGhost(hash(frames[at + FILE], frames[at + OFFSET]));
                    return dropped(frame);
                }
                counts[frame] = 0;
                main.add(frame);
            } else {
                int frame = main.take();
                if (counts[frame] <= 0) {
                    return dropped(frame);
                }
                counts[frame]--;
                main.add(frame);
            }
        }
    }

    private int dropped(int frame) {
        int at = FIELDS * frame;
        Borrower borrower = borrowers[frame];
        if (borrower != null) {
            borrower.evicted(frame);
            borrowers[frame] = null;
        } else {
            unlink(frame);
            usedBytes -= (int) frames[at + STATE];
        }
        return frame;
    }

    private void leaveGhost(long hash) {
        ghostTime++;
        ghosts[slot(hash)] = (hash & HIGH_HALF) | (ghostTime & LOW_HALF);
    }

    private boolean takeGhost(long hash) {
        long ghost = ghosts[slot(hash)];
        boolean known = ghost != 0 && ghost >>> 32 == hash >>> 32 && ghostTime - (int) ghost < used;
        if (known) {
            ghosts[slot(hash)] = 0;
        }
        return known;
    }

    /**
     * Resets the hits of a file's blocks, since nobody will read them again. They are then evicted when they reach the
     * head of their queue.
     */
    synchronized void forget(long file) {
        for (int frame = 0; frame < used; frame++) {
            if (frames[FIELDS * frame + FILE] == file) {
                counts[frame] = 0;
            }
        }
    }

    /** Frees the blocks and the lent frames of a store, so that other stores get them without evicting anything. */
    synchronized void drop(long store, Borrower borrower) {
        for (FrameQueue queue : List.of(small, main)) {
            for (int left = queue.size(); left > 0; left--) {
                int frame = queue.take();
                if (isLentTo(frame, borrower) || frames[FIELDS * frame + FILE] >>> FILE_BITS == (store & STORE_MASK)) {
                    invalidate(dropped(frame));
                    frames[FIELDS * frame + FILE] = LENT;
                    free = free == null ? new FrameQueue(firstFrames) : free;
                    free.add(frame);
                } else {
                    queue.add(frame);
                }
            }
        }
    }

    /** Drops all blocks, and returns their memory to the system. The borrowers must have given up their frames. */
    synchronized void clear() {
        for (int frame = 0; frame < used; frame++) {
            if (frames[FIELDS * frame + FILE] != LENT) {
                unlink(frame);
            }
            invalidate(frame);
            borrowers[frame] = null;
        }
        for (int chunk = 0; chunk < Math.ceilDiv(used, CHUNK_FRAMES); chunk++) {
            LazyMemory.discard(MemorySegment.ofBuffer(memory(chunk)));
        }
        small.clear();
        main.clear();
        free = null;
        used = 0;
        usedBytes = 0;
    }

    /** A queue of frames in a ring buffer, which grows when it is full. */
    private static final class FrameQueue {

        private int[] ring;
        private int head;
        private int size;

        FrameQueue(int capacity) {
            this.ring = new int[powerOfTwoAbove(capacity)];
        }

        int size() {
            return size;
        }

        void clear() {
            size = 0;
        }

        void add(int frame) {
            if (size == ring.length) {
                int[] larger = Arrays.copyOf(ring, 2 * size);
                System.arraycopy(ring, 0, larger, size, head); // The frames that had wrapped around.
                ring = larger;
            }
            ring[(head + size) & (ring.length - 1)] = frame;
            size++;
        }

        int take() {
            int frame = ring[head];
            head = (head + 1) & (ring.length - 1);
            size--;
            return frame;
        }
    }
}
