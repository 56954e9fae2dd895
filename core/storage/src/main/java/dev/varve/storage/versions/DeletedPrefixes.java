package dev.varve.storage.versions;

import java.util.Arrays;
import java.util.concurrent.atomic.AtomicLongArray;

/**
 * An upper bound for the revision of the last delete under each prefix, in about 100 KiB. Each length of a prefix has a
 * small hash table without keys, and a collision only raises the bound.
 *
 * <p>Millions of deletes of {@code session:*} fill the tables of the long prefixes, but only one slot in each table of
 * the first eight bytes. So these tables still prove that {@code queue} was not deleted. A key counts with a zero byte
 * at its end, which also tells {@code session} from those keys.
 *
 * <p>One thread at a time notes deletes, and any thread asks.
 */
final class DeletedPrefixes {

    /** Longer prefixes are cut. */
    private static final int LENGTH_MAX = 48;

    private static final int SLOTS = 256;

    /** By the length and the slot of a prefix: the last delete of a key or range that begins with it. */
    private final AtomicLongArray under = new AtomicLongArray((LENGTH_MAX + 1) * SLOTS);

    /** By the slot of a prefix of any length: the last delete of a range whose keys share no longer one. */
    private final AtomicLongArray ranges = new AtomicLongArray(SLOTS);

    void noteKey(byte[] bytes, int from, int length, long revision) {
        var _ = note(bytes, from, length, length + 1, revision);
    }

    /** Notes a range that is not empty. An empty end stands for no bound. */
    void noteRange(byte[] start, byte[] end, long revision) {
        raise(ranges, note(start, 0, start.length, sharedBytes(start, end), revision), revision);
    }

    /** Notes all prefixes up to a length, and returns the slot of the longest. Zeros follow the given bytes. */
    private int note(byte[] bytes, int from, int length, int prefixLength, long revision) {
        long hash = 0;
        raise(under, 0, revision);
        for (int i = 0; i < Math.min(prefixLength, LENGTH_MAX); i++) {
            hash = next(hash, i < length ? bytes[from + i] : 0);
            raise(under, (i + 1) * SLOTS + slot(hash), revision);
        }
        return slot(hash);
    }

    private static void raise(AtomicLongArray table, int index, long revision) {
        table.setOpaque(index, Math.max(table.getPlain(index), revision)); // Commit revisions do not always ascend.
    }

    /** Returns a revision after which no key of a range was deleted; see {@link #noteRange}. */
    long latest(byte[] start, byte[] end) {
        long within = under.get(0);
        long around = ranges.get(0);
        long hash = 0;
        for (int i = 0, length = Math.min(sharedBytes(start, end), LENGTH_MAX); i < length; i++) {
            hash = next(hash, i < start.length ? start[i] : 0);
            within = Math.min(within, under.get((i + 1) * SLOTS + slot(hash)));
            around = Math.max(around, ranges.get(slot(hash)));
        }
        return Math.max(within, around);
    }

    /** Returns the length of a prefix that all keys of a range have, each with its zero byte. */
    private static int sharedBytes(byte[] start, byte[] end) {
        int equal = end.length == 0 ? 0 : Arrays.mismatch(start, end);
        if (end.length != equal + 1) {
            return equal;
        }
        int successor = equal == start.length ? 0 : Byte.toUnsignedInt(start[equal]) + 1;
        return Byte.toUnsignedInt(end[equal]) == successor ? equal + 1 : equal; // One key, or one prefix.
    }

    /** The last byte is added after the mixing, so prefixes that differ only in that byte never share a slot. */
    private static long next(long hash, int last) {
        return Long.rotateLeft((hash + 1) * 0x9e3779b97f4a7c15L, Integer.SIZE) + last;
    }

    private static int slot(long hash) {
        return (int) hash & (SLOTS - 1);
    }
}
