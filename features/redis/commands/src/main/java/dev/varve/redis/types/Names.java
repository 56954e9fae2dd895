package dev.varve.redis.types;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.zip.CRC32C;

/**
 * Names of any length within suffixes. A short name stands for itself. A long one is its first 256 bytes and its
 * SHA-256, and a row's value holds the whole name.
 */
public final class Names {

    /** The length of the longest name that stands for itself. */
    public static final int SHORT_BYTES_MAX = 256;

    /** The first byte of a suffix that finds a member by its name. */
    private static final byte KIND = 1;

    /** The index of the name in such a suffix. */
    static final int OFFSET = 1 + Integer.BYTES;

    static final int DIGEST_BYTES = 32;

    private Names() {}

    public static boolean isLong(byte[] name) {
        return name.length > SHORT_BYTES_MAX;
    }

    /** Returns what stands for a name in a suffix. The result is long if the name is long. */
    public static byte[] shortened(byte[] name) {
        if (!isLong(name)) {
            return name;
        }
        try {
            return ByteBuffer.allocate(SHORT_BYTES_MAX + DIGEST_BYTES)
                    .put(name, 0, SHORT_BYTES_MAX)
                    .put(MessageDigest.getInstance("SHA-256").digest(name))
                    .array();
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every JDK has SHA-256", e);
        }
    }

    /** Returns the suffix that finds a member by its name. */
    public static byte[] suffix(byte[] name) {
        CRC32C crc = new CRC32C();
        crc.update(name);
        byte[] shortened = shortened(name);
        return ByteBuffer.allocate(OFFSET + shortened.length)
                .put(KIND)
                .putInt((int) crc.getValue())
                .put(shortened)
                .array();
    }

    /** Returns the lowest suffix with a checksum. */
    static byte[] from(long crc) {
        return ByteBuffer.allocate(OFFSET).put(KIND).putInt((int) crc).array();
    }

    /** Returns the exclusive end of the suffixes that find members by name. */
    static byte[] end() {
        return new byte[] {KIND + 1};
    }

    /** Returns an exclusive end of those suffixes that has their first byte, as the counts for ranks demand. */
    static byte[] countedEnd() {
        byte[] end = new byte[OFFSET + SHORT_BYTES_MAX + DIGEST_BYTES + 1];
        Arrays.fill(end, (byte) -1);
        end[0] = KIND;
        return end;
    }

    static long crc(byte[] suffix) {
        return Integer.toUnsignedLong(ByteBuffer.wrap(suffix).getInt(1));
    }

    /** Returns the shortened name in a suffix. */
    static byte[] in(byte[] suffix) {
        return Arrays.copyOfRange(suffix, OFFSET, suffix.length);
    }

    /** Returns whether a suffix stands for a long name. */
    static boolean isLongIn(byte[] suffix) {
        return suffix.length > OFFSET + SHORT_BYTES_MAX;
    }
}
