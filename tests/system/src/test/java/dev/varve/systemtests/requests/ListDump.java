package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.stream.LongStream;

/** Builds the argument of {@code RESTORE} for a list of one element. In a row, {@code $dumped} stands for it. */
final class ListDump {

    /** The type of a plain list, its length, and the mark of a length of four bytes. */
    private static final byte[] HEAD = {1, 1, (byte) 0x80};

    private static final short VERSION = 6;

    /** The polynomial of CRC-64/Jones, with its bits reversed. */
    private static final long POLYNOMIAL = 0x95AC9329AC4BC9B5L;

    private static final long[] CRC_OF_BYTE =
            LongStream.range(0, 256).map(ListDump::crcOfByte).toArray();

    private ListDump() {}

    static String of(String element) {
        ByteBuffer dump = ByteBuffer.allocate(HEAD.length + Integer.BYTES + element.length() + Short.BYTES + Long.BYTES)
                .put(HEAD)
                .putInt(element.length())
                .put(element.getBytes(ISO_8859_1))
                .order(ByteOrder.LITTLE_ENDIAN)
                .putShort(VERSION);
        long crc = 0;
        for (int i = 0; i < dump.position(); i++) {
            crc = CRC_OF_BYTE[(int) (crc ^ dump.get(i)) & 0xff] ^ (crc >>> Byte.SIZE);
        }
        return new String(dump.putLong(crc).array(), ISO_8859_1);
    }

    private static long crcOfByte(long value) {
        long crc = value;
        for (int bit = 0; bit < Byte.SIZE; bit++) {
            crc = (crc >>> 1) ^ ((crc & 1) * POLYNOMIAL);
        }
        return crc;
    }
}
