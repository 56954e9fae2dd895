package dev.varve.storage.index;

import java.util.Arrays;
import java.util.List;

/**
 * Keys that mostly share a prefix, the usual prefix. A digest tells:
 *
 * <ul>
 * <li>whether the key has the prefix, or comes before or after all keys that have it;
 * <li>if it does not have the prefix, how early it differs from it;
 * <li>the bytes after the prefix, or from the first difference.
 * </ul>
 *
 * <p>Bits that all bytes after the prefix have in common are left out, since they distinguish nothing. For digits
 * that is half of each byte. So a digest holds eight digits instead of four. Immutable.
 */
final class KeyFamily {

    static final KeyFamily PLAIN = new KeyFamily(new byte[0], 0, Byte.SIZE);

    /** Number of bits below those that tell whether the key has the prefix. */
    private static final int KEY_BITS = 34;

    static final int DIGEST_BITS = KEY_BITS + 2;

    /**
     * The number of these bits that hold bytes of a key without the prefix. The bits above tell where it differs.
     */
    private static final int OTHER_BITS = 29;

    /** The last position of a difference that a digest can tell. Later differences count as this one. */
    private static final int DIFFERS_MAX = (1 << (KEY_BITS - OTHER_BITS)) - 1;

    private static final long BELOW_PREFIX = 0;
    private static final long WITH_PREFIX = 1L << KEY_BITS;
    private static final long ABOVE_PREFIX = 2L << KEY_BITS;

    /** With fewer bits for each byte, more than eight bytes would be needed. */
    private static final int BITS_MIN = 4;

    private static final long EACH_BYTE = 0x0101010101010101L;
    private static final long EVERY_OTHER_BYTE = 0x00FF00FF00FF00FFL;
    private static final long EVERY_OTHER_TWO = 0x0000FFFF0000FFFFL;
    private static final long LAST_FOUR = 0x00000000FFFFFFFFL;

    private final byte[] usualPrefix;

    /** The number of low bits that differ among the bytes after the prefix. */
    private final int bits;

    /** Mask of the remaining high bits, for eight bytes. */
    private final long shared;

    /** The usual value of these high bits. */
    private final long usual;

    private KeyFamily(byte[] usualPrefix, int usualByte, int bits) {
        this.usualPrefix = usualPrefix;
        this.bits = bits;
        this.shared = (0xff & -1 << bits) * EACH_BYTE;
        this.usual = usualByte * EACH_BYTE & shared;
    }

    static KeyFamily like(List<byte[]> smallest, List<byte[]> largest) {
        byte[] prefix = usualPrefix(smallest, largest);
        int either = 0;
        int both = 0xff;
        for (List<byte[]> keys : List.of(smallest, largest)) {
            for (byte[] key : keys) {
                boolean usual = Arrays.mismatch(key, prefix) == prefix.length;
                int end = usual ? Math.min(key.length, prefix.length + Long.BYTES) : 0;
                for (int i = prefix.length; i < end; i++) {
                    either |= key[i] & 0xff;
                    both &= key[i];
                }
            }
        }
        int differing = Integer.SIZE - Integer.numberOfLeadingZeros(either ^ both);
        return new KeyFamily(prefix, both, Math.max(BITS_MIN, differing));
    }

    /**
     * The prefix that at least half of some keys have.
     *
     * @param smallest sorted index keys: examples, or the first keys of ranges that contain examples; at least one
     * @param largest sorted index keys: the same examples, or the last keys of these ranges; at least one
     * @return the longest common prefix of the middle half of them
     */
    static byte[] usualPrefix(List<byte[]> smallest, List<byte[]> largest) {
        byte[] first = smallest.get(smallest.size() / 4);
        byte[] last = largest.get(largest.size() - 1 - largest.size() / 4);
        int differs = Arrays.mismatch(first, last);
        return differs < 0 ? first.clone() : Arrays.copyOf(first, differs);
    }

    /** Returns a number of {@link #DIGEST_BITS} bits. */
    long digest(byte[] indexKey, int keyLength) {
        int compared = Math.min(keyLength, usualPrefix.length);
        int differs = Arrays.mismatch(indexKey, 0, compared, usualPrefix, 0, usualPrefix.length);
        if (differs < 0) {
            return WITH_PREFIX | packed(IndexKey.head(indexKey, usualPrefix.length, keyLength));
        }
        boolean below = differs == keyLength || Byte.compareUnsigned(indexKey[differs], usualPrefix[differs]) < 0;
        int from = Math.min(differs, DIFFERS_MAX);
        long nearness = below ? from : DIFFERS_MAX - from;
        long rest = IndexKey.head(indexKey, from, keyLength) >>> (Long.SIZE - OTHER_BITS);
        return (below ? BELOW_PREFIX : ABOVE_PREFIX) | nearness << OTHER_BITS | rest;
    }

    /**
     * Packs eight bytes without their usual high bits. If a byte has other high bits, all bits from there become 0
     * or 1, depending on whether the byte is less or greater than usual.
     */
    private long packed(long head) {
        long result = head;
        long unusual = (head ^ usual) & shared;
        if (unusual != 0) {
            long rest = -1L >>> (Long.numberOfLeadingZeros(unusual) & -Byte.SIZE);
            result = (head & Long.highestOneBit(unusual)) == 0 ? head & ~rest : head | rest;
        }
        int gap = Byte.SIZE - bits;
        result = closed(result & ~shared, EVERY_OTHER_BYTE, gap);
        result = closed(result, EVERY_OTHER_TWO, 2 * gap);
        result = closed(result, LAST_FOUR, 4 * gap);
        return result << (Long.SIZE - Byte.SIZE * bits) >>> (Long.SIZE - KEY_BITS);
    }

    /** Shifts the bits outside of {@code low} right by {@code gap}. */
    private static long closed(long bits, long low, int gap) {
        return (bits & low) | ((bits & ~low) >>> gap);
    }
}
