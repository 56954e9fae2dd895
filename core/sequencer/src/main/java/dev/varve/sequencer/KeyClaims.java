package dev.varve.sequencer;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The keys that a slow run owns without a queue in the {@link Overlay}, because they are too many. A key takes 11 to 22
 * bytes, since only its hash is kept. So a key that was not claimed may seem so, about once in 10^13 times among a
 * million claims. That only lets a command wait. Guarded by the sequencer's lock; the run may read the sizes.
 */
final class KeyClaims {

    private static final long MULTIPLIER = 0x9E3779B97F4A7C15L;

    /** The commands that wait until the claims end, in their order. */
    final Set<PendingCommand> blocked = new LinkedHashSet<>();

    private final long seed;

    /** Open addressing; 0 is a free slot. At most three quarters are used. */
    private long[] hashes = new long[1 << 10];

    private int size;

    /** The least and the greatest key; null while there is none. */
    private byte @Nullable [] lowest;

    private byte @Nullable [] highest;

    /** @param seed a random number, so that clients cannot choose keys that collide */
    KeyClaims(long seed) {
        this.seed = seed;
    }

    int size() {
        return size;
    }

    /** Returns the memory of the claims, including that for their next growth. */
    long sizeBytes() {
        return 2L * Long.BYTES * hashes.length;
    }

    void add(byte[] key) {
        long hash = hash(key);
        int slot = slot(hash);
        size += hashes[slot] == 0 ? 1 : 0;
        hashes[slot] = hash;
        lowest = lowest == null || Arrays.compareUnsigned(key, lowest) < 0 ? key : lowest;
        highest = highest == null || Arrays.compareUnsigned(key, highest) > 0 ? key : highest;
        if (size > hashes.length / 4 * 3) {
            grow();
        }
    }

    private void grow() {
        long[] former = hashes;
        hashes = new long[2 * former.length];
        for (long hash : former) {
            if (hash != 0) {
                hashes[slot(hash)] = hash;
            }
        }
    }

    /** Returns false only if the key is not claimed. */
    boolean mayContain(byte[] key) {
        return hashes[slot(hash(key))] != 0;
    }

    /** Returns false only if no key of the range is claimed. */
    boolean mayOverlap(KeyRange range) {
        return lowest != null && highest != null && range.overlaps(KeyRange.closed(lowest, highest));
    }

    /** Returns the slot that has a hash, or the free one where it belongs. */
    private int slot(long hash) {
        int slot = (int) (hash >>> Integer.SIZE) & (hashes.length - 1);
        while (hashes[slot] != 0 && hashes[slot] != hash) {
            slot = (slot + 1) & (hashes.length - 1);
        }
        return slot;
    }

    private long hash(byte[] key) {
        long hash = seed;
        for (byte each : key) {
            hash = (hash ^ Byte.toUnsignedLong(each)) * MULTIPLIER;
            hash ^= hash >>> 29;
        }
        return (hash * MULTIPLIER) | 1;
    }
}
