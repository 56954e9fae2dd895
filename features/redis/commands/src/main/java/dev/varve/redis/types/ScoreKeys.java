package dev.varve.redis.types;

import java.nio.ByteBuffer;
import java.util.Arrays;

/** The suffixes that sort the members of a sorted set by score, and then by name. */
final class ScoreKeys {

    /** The index of the name in a suffix. */
    static final int NAME_OFFSET = 1 + Double.BYTES;

    private static final byte KIND = 2;
    private static final byte[] NO_NAME = {};

    private ScoreKeys() {}

    /** @param shortened see {@link Names#shortened} */
    static byte[] of(double score, byte[] shortened) {
        return of(sortable(score), shortened);
    }

    /** Returns a suffix that is not above any with this score, and above all with lower scores. */
    static byte[] before(double score) {
        return of(score, NO_NAME);
    }

    /** Returns a suffix that is above all with this score, and not above any with a higher score. */
    static byte[] after(double score) {
        return of(sortable(score) + 1, NO_NAME);
    }

    /** Returns the lowest suffix that is above this one. */
    static byte[] successor(byte[] suffix) {
        return Arrays.copyOf(suffix, suffix.length + 1);
    }

    static boolean is(byte[] suffix) {
        return suffix[0] == KIND;
    }

    static double score(byte[] suffix) {
        long sortable = ByteBuffer.wrap(suffix).getLong(1);
        return Double.longBitsToDouble(sortable < 0 ? sortable ^ Long.MIN_VALUE : ~sortable);
    }

    static byte[] shortenedName(byte[] suffix) {
        return Arrays.copyOfRange(suffix, NAME_OFFSET, suffix.length);
    }

    private static byte[] of(long sortable, byte[] shortened) {
        return ByteBuffer.allocate(NAME_OFFSET + shortened.length)
                .put(KIND)
                .putLong(sortable)
                .put(shortened)
                .array();
    }

    /** Returns bits that sort as the score does, if compared without a sign. */
    private static long sortable(double score) {
        long bits = Double.doubleToLongBits(score + 0.0); // The sum turns -0 into 0.
        return bits < 0 ? ~bits : bits ^ Long.MIN_VALUE;
    }
}
