package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/**
 * CRC32C (Castagnoli; RFC 3720, section 12.1), plain and salted.
 *
 * <p>A salted checksum is the plain one XORed with a hash of the file id and the offset of the bytes. So a block of an
 * older file, or a block that a device misplaced, never passes. The salt is applied last. So a writer can compute the
 * plain checksum before it knows the offset.
 */
public final class Checksum {

    /** The polynomial in reversed bit order: the lowest bit is the coefficient of the highest power. */
    private static final int POLYNOMIAL = 0x82F63B78;

    private Checksum() {}

    /** The plain checksum of {@code length} bytes of {@code bytes} from {@code from}. */
    public static int of(byte[] bytes, int from, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, from, length);
        return (int) crc.getValue();
    }

    /** The plain checksum of {@code length} bytes of {@code bytes} from the absolute index {@code from}. */
    public static int of(ByteBuffer bytes, int from, int length) {
        CRC32C crc = new CRC32C();
        if (bytes.hasArray()) {
            crc.update(bytes.array(), bytes.arrayOffset() + from, length);
        } else {
            crc.update(bytes.duplicate().limit(from + length).position(from));
        }
        return (int) crc.getValue();
    }

    /**
     * Finds the single flipped bit that explains a wrong checksum. Each bit yields a different XOR, since the order of
     * the polynomial is 2^31 - 1 (Castagnoli, Bräuer, Herrmann, "Optimization of cyclic redundancy-check codes with 24
     * and 32 parity bits", 1993). Other damage is mistaken for one bit with a probability of the number of bits in
     * 2^32.
     *
     * @param difference expected checksum XOR actual checksum, not 0
     * @param length number of bytes under the checksum, 0 to 128 MiB
     * @return number of bits before the flipped one, counting the lowest bit of each byte first; -1 if it is not one
     *     bit
     */
    public static int flippedBit(int difference, int length) {
        int remainder = 1;
        for (int behind = 0; behind < Byte.SIZE * length; behind++) { // Starts at the highest bit of the last byte.
            remainder = (remainder >>> 1) ^ (-(remainder & 1) & POLYNOMIAL);
            if (remainder == difference) {
                return Byte.SIZE * length - 1 - behind;
            }
        }
        return -1;
    }

    /**
     * The salt for a checksum at this place: the high half of a 64-bit finalizer (David Stafford's variant 13 of
     * MurmurHash3's) over file id and offset.
     */
    public static int salt(long fileId, long offset) {
        long z = fileId + offset * 0x9E3779B97F4A7C15L + 0x9E3779B97F4A7C15L;
        z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
        z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
        return (int) ((z ^ (z >>> 31)) >>> 32);
    }
}
