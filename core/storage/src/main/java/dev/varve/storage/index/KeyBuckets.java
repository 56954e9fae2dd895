package dev.varve.storage.index;

import dev.varve.storage.io.LazyMemory;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * The hash table of the {@link KeyCache}, outside the heap. A bucket is one cache line: a sequence number and seven
 * slots. Buckets and slots are addressed by their offset.
 *
 * <pre>
 * slot := tag (23 bits of the hash)  credit (2 bits)  place of the record (39 bits)        0 if the slot is free
 * </pre>
 *
 * <p>The sequence number is a seqlock for the slots and their records: it is odd while they change. It is 0 in an
 * unused bucket, and no other number repeats. Keys with the same bucket only displace each other, so no choice of keys
 * makes a lookup longer.
 *
 * <p><b>Growth.</b> The table starts with its first buckets, and adds one at a time by linear hashing (Litwin, 1980). A
 * bucket's number has two parts: the upper half of the hash chooses among the first buckets, and some bits of the tag
 * choose the layer. So a split moves slots by their tags, and reads no record. Memory is reserved for all buckets, but
 * the system allocates only the pages that are used.
 *
 * <p>Thread safety: one thread at a time changes buckets. Any thread reads them and calls {@link #renew}.
 */
final class KeyBuckets {

    static final int BUCKET_BYTES = 64;

    /** The result of a search that finds no slot. No slot has this offset. */
    static final long NONE = 0;

    private static final int PLACE_BITS = 39;
    private static final long ONE_CREDIT = 1L << PLACE_BITS;
    private static final long FULL_CREDIT = 3 * ONE_CREDIT;
    private static final int TAG_SHIFT = PLACE_BITS + 2;

    /** The lowest bit of a tag is always set. The bits above it choose the layer. */
    private static final int LAYER_SHIFT = 1;

    /** The table grows while it has more keys than this for each bucket. Then one key in 1,000 finds no slot. */
    private static final double LOAD_MAX = 1.5;

    /** More than one, so that a table that could not grow for a while catches up. */
    private static final int SPLITS_AT_ONCE = 4;

    private static final VarHandle LONG = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

    private final MemorySegment memory;

    /** The same memory. Access through a segment takes the JVM much longer to compile, and is slow until then. */
    private final ByteBuffer buffer;

    /** Number of buckets in a layer, and in the table at its start. */
    private final int layerBuckets;

    private final int countMax;

    /** The number of buckets in use in the low half, and the mask of their layers in the high half. */
    private volatile long shape;

    /** Number of slots that are not free. */
    private long keys;

    /** The highest sequence number that {@link #clear} has discarded. */
    private long discardedSequence;

    /** Creates a table that can double so many times. */
    KeyBuckets(int firstCount, int doublings) {
        this.layerBuckets = firstCount;
        this.countMax = firstCount << doublings;
        this.shape = firstCount;
        this.memory = LazyMemory.allocatePages((long) countMax * BUCKET_BYTES);
        this.buffer = memory.asByteBuffer().order(ByteOrder.nativeOrder());
    }

    /** Returns the bucket of a hash. Without the lock, the result may be one from which a split has moved the key. */
    long bucket(long hash) {
        long now = shape;
        long mask = now >>> 32;
        long home = ((hash >>> 32) * layerBuckets) >>> 32;
        long layer = (hash >>> LAYER_SHIFT) & mask;
        long split = home + layer * layerBuckets;
        long unsplit = home + (layer & (mask >>> 1)) * layerBuckets;
        return (split < (int) now ? split : unsplit) * BUCKET_BYTES;
    }

    /** Number of buckets in use. */
    int count() {
        return (int) shape;
    }

    /** Adds some buckets if the table is too full, and has too few for so many keys. */
    void grow(long keysWanted) {
        double wanted = Math.min(countMax, Math.min(keys, keysWanted) / LOAD_MAX);
        for (int i = 0; i < SPLITS_AT_ONCE && count() < wanted; i++) {
            split();
        }
    }

    /** Returns the number of keys for which the table grows to so many buckets. */
    static long keysFor(int buckets) {
        return (long) (buckets * LOAD_MAX);
    }

    /** Adds a bucket, and moves its keys there. Their slots are freed only after the new shape is visible. */
    private void split() {
        int added = count();
        long layerBit = Integer.highestOneBit(added / layerBuckets);
        long to = (long) added * BUCKET_BYTES;
        long from = to - layerBit * layerBuckets * BUCKET_BYTES;
        long tagBit = layerBit << (TAG_SHIFT + LAYER_SHIFT);
        beginChange(from);
        beginChange(to);
        shape = (2 * layerBit - 1) << 32 | (added + 1L);
        for (int at = Long.BYTES; at < BUCKET_BYTES; at += Long.BYTES) {
            long contents = get(from + at);
            if ((contents & tagBit) != 0) {
                put(to + at, contents);
                put(from + at, 0L);
            }
        }
        endChange(to);
        endChange(from);
    }

    private static long tag(long hash) {
        return (hash | 1) << TAG_SHIFT;
    }

    /** Starts a read. The result is odd if the bucket is being changed. */
    long sequence(long bucket) {
        return (long) LONG.getVolatile(buffer, (int) bucket);
    }

    /** True if the bucket and its records have not changed since {@link #sequence} returned an even number. */
    boolean holds(long bucket, long sequence) {
        VarHandle.acquireFence();
        return get(bucket) == sequence && sequence != 0;
    }

    void beginChange(long bucket) {
        put(bucket, Math.max(get(bucket), discardedSequence) + 1);
        VarHandle.releaseFence(); // A reader that sees any of the changes also sees the odd number.
    }

    void endChange(long bucket) {
        put(bucket, get(bucket) + 1);
    }

    long get(long slot) {
        long contents = buffer.getLong((int) slot); // HotSpot accesses an aligned long in one piece.
        VarHandle.acquireFence();
        return contents;
    }

    private void put(long offset, long contents) {
        VarHandle.releaseFence();
        buffer.putLong((int) offset, contents);
    }

    /** The first slot with the tag of a hash, or {@link #NONE}. A bucket never has a tag twice. */
    long find(long bucket, long hash) {
        long tag = tag(hash);
        for (long slot = bucket + Long.BYTES; slot < bucket + BUCKET_BYTES; slot += Long.BYTES) {
            if ((get(slot) ^ tag) >>> TAG_SHIFT == 0) {
                return slot;
            }
        }
        return NONE;
    }

    /** A free slot. If there is none, the slot with the least credit; then all slots lose one credit. */
    long victim(long bucket) {
        long victim = bucket + Long.BYTES;
        for (long slot = victim; slot < bucket + BUCKET_BYTES; slot += Long.BYTES) {
            if (get(slot) == 0) {
                return slot;
            }
            victim = (get(slot) & FULL_CREDIT) < (get(victim) & FULL_CREDIT) ? slot : victim;
        }
        for (long slot = bucket + Long.BYTES; slot < bucket + BUCKET_BYTES; slot += Long.BYTES) {
            spend(slot);
        }
        return victim;
    }

    /** The place of the record, from the contents of its slot. */
    static long place(long contents) {
        return contents & (ONE_CREDIT - 1);
    }

    void set(long slot, long hash, long place) {
        keys += get(slot) == 0 ? 1 : 0;
        put(slot, tag(hash) | FULL_CREDIT | place);
    }

    void free(long slot) {
        keys -= get(slot) == 0 ? 0 : 1;
        put(slot, 0L);
    }

    /** Frees all slots, shrinks the table to its first buckets, and returns the memory to the system. */
    void clear() {
        long highest = discardedSequence;
        for (long bucket = 0; bucket < (long) count() * BUCKET_BYTES; bucket += BUCKET_BYTES) {
            if (get(bucket) != 0) {
                beginChange(bucket);
                for (long slot = bucket + Long.BYTES; slot < bucket + BUCKET_BYTES; slot += Long.BYTES) {
                    free(slot); // The system may refuse to discard the memory.
                }
                endChange(bucket);
                highest = Math.max(highest, get(bucket));
            }
        }
        discardedSequence = highest;
        shape = layerBuckets;
        LazyMemory.discard(memory);
    }

    /** Takes one credit from a slot, if it has any. */
    private void spend(long slot) {
        long contents = get(slot);
        if ((contents & FULL_CREDIT) != 0) {
            put(slot, contents - ONE_CREDIT);
        }
    }

    /** Restores the full credit of a slot, unless its contents have changed. */
    void renew(long slot, long contents) {
        if ((contents & FULL_CREDIT) != FULL_CREDIT) {
            var _ = LONG.compareAndSet(buffer, (int) slot, contents, contents | FULL_CREDIT);
        }
    }
}
