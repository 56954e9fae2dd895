package dev.varve.redis.rdb;

import java.io.ByteArrayInputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.LongConsumer;
import java.util.stream.LongStream;

/**
 * The frame of a dump.
 *
 * <pre>
 * payload = contents version:u16 checksum:u64      little-endian; the checksum covers all that precedes it
 * </pre>
 */
public final class Payload {

    private static final int FOOTER_BYTES = Short.BYTES + Long.BYTES;

    /** The polynomial of CRC-64/Jones, with its bits reversed. */
    private static final long POLYNOMIAL = 0x95AC_9329_AC4B_C9B5L;

    private static final long[] CRC_OF_BYTE =
            LongStream.range(0, 256).map(Payload::crcOfByte).toArray();

    private Payload() {}

    private static long crcOfByte(long bits) {
        for (int i = 0; i < Byte.SIZE; i++) {
            bits = (bits >>> 1) ^ ((bits & 1) == 0 ? 0 : POLYNOMIAL);
        }
        return bits;
    }

    static long checksum(byte[] bytes, int length) {
        long crc = 0;
        for (int i = 0; i < length; i++) {
            crc = extend(crc, bytes[i]);
        }
        return crc;
    }

    /** Returns the checksum with one more byte. */
    static long extend(long crc, int next) {
        return CRC_OF_BYTE[(int) (crc ^ next) & 0xff] ^ (crc >>> Byte.SIZE);
    }

    /** Ends the contents, and returns the payload. */
    public static byte[] seal(RdbOutput contents, int version) {
        contents.littleEndian(version, Short.BYTES);
        contents.littleEndian(0, Long.BYTES);
        byte[] payload = contents.toArray();
        int end = payload.length - Long.BYTES;
        numbers(payload).putLong(end, checksum(payload, end));
        return payload;
    }

    /** Returns whether the checksum is right. */
    public static boolean isIntact(byte[] payload) {
        int end = payload.length - Long.BYTES;
        return payload.length >= FOOTER_BYTES && numbers(payload).getLong(end) == checksum(payload, end);
    }

    /**
     * Returns the contents of a payload that is {@linkplain #isIntact intact}.
     *
     * @param memory see {@link RdbInput}
     */
    public static RdbInput open(byte[] payload, LongConsumer memory) {
        int length = payload.length - FOOTER_BYTES;
        int version = numbers(payload).getChar(length);
        return new RdbInput(new ByteArrayInputStream(payload, 0, length), length, version, memory);
    }

    static ByteBuffer numbers(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
