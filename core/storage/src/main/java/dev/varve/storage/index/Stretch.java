package dev.varve.storage.index;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A range of keys that have the same newest range tombstone, or none, so that a cursor need not look for it at every
 * key. It starts with all keys, and each set of tombstones narrows it. Not thread-safe.
 */
public final class Stretch {

    private byte @Nullable [] from;
    private byte @Nullable [] to;
    private long revision;

    /** Resets the stretch to all keys, without a tombstone. */
    public void reset() {
        from = null;
        to = null;
        revision = 0;
    }

    /**
     * Intersects the stretch with a range.
     *
     * @param start first index key, or null for no bound
     * @param end end of the range, exclusive, or null for no bound
     */
    public void narrow(byte @Nullable [] start, byte @Nullable [] end) {
        if (start != null && (from == null || Arrays.compareUnsigned(start, from) > 0)) {
            from = start;
        }
        if (end != null && (to == null || Arrays.compareUnsigned(end, to) < 0)) {
            to = end;
        }
    }

    /** Records a tombstone that hides the whole stretch. The newest one counts. */
    void cover(long tombstone) {
        revision = Math.max(revision, tombstone);
    }

    /** The first index key, or null for no bound. */
    public byte @Nullable [] from() {
        return from;
    }

    /** The end of the stretch, exclusive, or null for no bound. */
    public byte @Nullable [] to() {
        return to;
    }

    /** Revision of the newest tombstone of the stretch; 0 if there is none. */
    public long revision() {
        return revision;
    }

    /** True if the key is in the stretch. */
    public boolean contains(byte[] indexKey, int length) {
        return (to == null || Arrays.compareUnsigned(indexKey, 0, length, to, 0, to.length) < 0)
                && (from == null || Arrays.compareUnsigned(indexKey, 0, length, from, 0, from.length) >= 0);
    }
}
