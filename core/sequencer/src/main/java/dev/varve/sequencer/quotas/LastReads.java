package dev.varve.sequencer.quotas;

import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.LongSupplier;

/**
 * When this node last read the keys of one quota. The table has a fixed size, and forgets the oldest reads. It keeps 12
 * bits of a key's hash, so about one key in 500 gets the time of another one.
 *
 * <p>Thread-safe, without locks. Of two reads at the same moment, one may be lost.
 */
public final class LastReads {

    /** The slots in which a key may be. They fill one line of the processor's cache. */
    private static final int WAYS = 8;

    private static final int TAG_BITS = 12;
    private static final long TAG_MASK = (1 << TAG_BITS) - 1;
    private static final int SLOTS_MAX = 1 << 26;

    /** Each slot has a time above a tag, or is 0. */
    private final AtomicLongArray slots;

    private final LongSupplier clock;

    /**
     * @param bytes a result of {@link #fitting}
     * @param clock returns a time that can be compared with the revisions of keys
     */
    public LastReads(long bytes, LongSupplier clock) {
        this.slots = new AtomicLongArray((int) (bytes / Long.BYTES));
        this.clock = clock;
    }

    /** Returns the size of the largest table within a limit, or of the smallest table. */
    public static long fitting(long bytesMax) {
        return (long) Long.BYTES * Integer.highestOneBit(Math.clamp(bytesMax / Long.BYTES, WAYS, SLOTS_MAX));
    }

    public long sizeBytes() {
        return (long) Long.BYTES * slots.length();
    }

    /** Returns the hash by which all nodes know a key: {@code docs/formats/raft-messages.md}. */
    public static long hash(byte[] key) {
        long hash = 0xcbf29ce484222325L;
        for (int i = 0; i < key.length; i++) {
            hash = (hash ^ (key[i] & 0xff)) * 0x100000001b3L;
        }
        hash = (hash ^ (hash >>> 32)) * 0x9e3779b97f4a7c15L;
        return hash ^ (hash >>> 32);
    }

    /**
     * Notes that a key is read now.
     *
     * @param revision that of the store which is read. The time of a follower can lag behind it
     */
    public void note(byte[] key, long revision) {
        long hash = hash(key);
        int first = firstSlot(hash);
        int chosen = first;
        for (int i = first; i < first + WAYS; i++) {
            long slot = slots.getOpaque(i);
            if (((slot ^ hash) & TAG_MASK) == 0) {
                chosen = i;
                break;
            } else if (Long.compareUnsigned(slot, slots.getOpaque(chosen)) < 0) {
                chosen = i;
            }
        }
        slots.setOpaque(chosen, Math.max(clock.getAsLong(), revision) << TAG_BITS | (hash & TAG_MASK));
    }

    /** Returns when the key with a hash was last read; 0 if that is unknown. */
    public long of(long hash) {
        int first = firstSlot(hash);
        for (int i = first; i < first + WAYS; i++) {
            long slot = slots.getOpaque(i);
            if (((slot ^ hash) & TAG_MASK) == 0) {
                return slot >>> TAG_BITS;
            }
        }
        return 0;
    }

    private int firstSlot(long hash) {
        return (int) (hash >>> TAG_BITS) & (slots.length() - WAYS);
    }
}
