package dev.varve.redis.rdb;

import java.util.function.LongConsumer;

/**
 * Packs elements into one string.
 *
 * <pre>
 * listpack = size:u32 count:u16 (element back-length)* FF          little-endian
 * element  = 0xxxxxxx | 110xxxxx u8 | F1 i16 | F2 i24 | F3 i32 | F4 i64
 *          | 10LLLLLL bytes | 1110LLLL u8 bytes | F0 u32 bytes
 * </pre>
 *
 * The back-length is the size of the element, in groups of 7 bits that are read from the end.
 */
final class ListpackWriter {

    private static final int HEADER_BYTES = Integer.BYTES + Short.BYTES;
    private static final int COUNT_UNKNOWN = 0xffff;

    private final RdbOutput elements;
    private int count;

    ListpackWriter(LongConsumer memory) {
        this.elements = new RdbOutput(memory);
    }

    /** Redis 7.4 takes one byte more than it needs for the largest size of each length but the first. */
    private static int backLengthBytes(int size) {
        return size <= 0x7f ? 1 : size < 0x3fff ? 2 : size < 0x1f_ffff ? 3 : size < 0xfff_ffff ? 4 : 5;
    }

    void add(long number) {
        int start = elements.size();
        if (number >>> 7 == 0) {
            elements.unsignedByte((int) number);
        } else {
            boolean isShort = number == (short) number;
            elements.unsignedByte(isShort ? 0xf1 : 0xf4);
            elements.littleEndian(number, isShort ? Short.BYTES : Long.BYTES);
        }
        endElement(start);
    }

    void add(byte[] string) {
        int start = elements.size();
        if (string.length < 1 << 6) {
            elements.unsignedByte(0x80 | string.length);
        } else if (string.length < 1 << 12) {
            elements.bigEndian(0xe000 | string.length, Short.BYTES);
        } else {
            elements.unsignedByte(0xf0);
            elements.littleEndian(string.length, Integer.BYTES);
        }
        elements.bytes(string);
        endElement(start);
    }

    private void endElement(int start) {
        int size = elements.size() - start;
        int groups = backLengthBytes(size);
        for (int i = groups - 1; i >= 0; i--) {
            elements.unsignedByte(((size >>> (7 * i)) & 0x7f) | (i == groups - 1 ? 0 : 0x80));
        }
        count++;
    }

    /** Writes the listpack as a string, and begins the next one. */
    void moveTo(RdbOutput out) {
        long size = HEADER_BYTES + elements.size() + 1L;
        out.length(size);
        out.littleEndian(size, Integer.BYTES);
        out.littleEndian(Math.min(count, COUNT_UNKNOWN), Short.BYTES);
        elements.moveTo(out);
        out.unsignedByte(Elements.END);
        count = 0;
    }
}
