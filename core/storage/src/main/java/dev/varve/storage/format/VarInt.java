package dev.varve.storage.format;

import java.nio.ByteBuffer;

/**
 * Unsigned integers in groups of seven bits, lowest group first. The high bit is set on all bytes but the last
 * (LEB128). At most ten bytes.
 */
public final class VarInt {

    /** The shift of the tenth byte, of which only the lowest bit fits. */
    private static final int LAST_SHIFT = 63;

    private VarInt() {}

    /** Writes a value at the target's position. */
    public static void put(ByteBuffer target, long value) {
        long v = value;
        while ((v & ~0x7fL) != 0) {
            target.put((byte) (v | 0x80));
            v >>>= 7;
        }
        target.put((byte) v);
    }

    /**
     * Reads a value at the source's position.
     *
     * @throws java.nio.BufferUnderflowException if the source ends within the value
     * @throws IllegalArgumentException if the value is longer than 64 bits
     */
    public static long get(ByteBuffer source) {
        long value = 0;
        for (long weight = 1; weight > 0; weight <<= 7) { // The JVM would unroll a loop that counts, in each caller.
            byte b = source.get();
            value |= (b & 0x7f) * weight;
            if (b >= 0) {
                return value;
            }
        }
        byte last = source.get();
        if ((last & ~1) != 0) {
            throw new IllegalArgumentException("an integer is longer than 64 bits");
        }
        return value | (long) last << LAST_SHIFT;
    }

    /**
     * Reads a length or count.
     *
     * @throws IllegalArgumentException if the value is larger than {@code max}
     */
    public static int getInt(ByteBuffer source, int max) {
        long value = get(source);
        if (value < 0 || value > max) {
            throw new IllegalArgumentException(
                    "a length is " + Long.toUnsignedString(value) + ", at most " + max + " are possible");
        }
        return (int) value;
    }
}
