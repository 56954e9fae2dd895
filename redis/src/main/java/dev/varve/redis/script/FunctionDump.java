package dev.varve.redis.script;

import dev.varve.commands.functions.Libraries;
import dev.varve.commands.functions.Library;
import dev.varve.commands.functions.LibraryChange;
import dev.varve.redis.CommandException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;

/**
 * The payload of {@code FUNCTION DUMP} and {@code RESTORE}, in the format of Redis. Each library is a marker and a
 * string of an RDB file. The version of that format and a CRC-64 follow, both little-endian.
 */
public final class FunctionDump {

    private static final byte LIBRARY = (byte) 0xf5;

    /** That of Redis 7.0, so that every Redis with functions accepts a dump. */
    private static final short VERSION = 10;

    private static final int FOOTER_BYTES = Short.BYTES + Long.BYTES;

    // The first byte of a length, unless that has only 6 or 14 bits.
    private static final int LENGTH_32 = 0x80;
    private static final int COMPRESSED = 0xc3;

    /** The polynomial "Jones", reflected. */
    private static final long POLYNOMIAL = 0x95ac9329ac4bc9b5L;

    private static final long[] CRC_OF_BYTE = LongStream.range(0, 256)
            .map(crc -> {
                for (int bit = 0; bit < Byte.SIZE; bit++) {
                    crc = (crc >>> 1) ^ ((crc & 1) == 0 ? 0 : POLYNOMIAL);
                }
                return crc;
            })
            .toArray();

    private FunctionDump() {}

    public static byte[] encode(List<byte[]> codes) {
        int bytes =
                codes.stream().mapToInt(code -> 2 + Integer.BYTES + code.length).sum();
        ByteBuffer out = ByteBuffer.allocate(bytes + FOOTER_BYTES);
        codes.forEach(code ->
                out.put(LIBRARY).put((byte) LENGTH_32).putInt(code.length).put(code));
        out.order(ByteOrder.LITTLE_ENDIAN).putShort(VERSION);
        return out.putLong(crc(out.array(), out.position())).array();
    }

    /**
     * Returns the code of each library.
     *
     * @throws CommandException if the payload is damaged, or has more than all libraries may have
     */
    public static List<byte[]> decode(byte[] payload) {
        int crcAt = payload.length - Long.BYTES;
        if (payload.length < FOOTER_BYTES
                || ByteBuffer.wrap(payload).order(ByteOrder.LITTLE_ENDIAN).getLong(crcAt) != crc(payload, crcAt)) {
            throw new CommandException("ERR DUMP payload version or checksum are wrong");
        }
        ByteBuffer in = ByteBuffer.wrap(payload, 0, payload.length - FOOTER_BYTES);
        List<byte[]> codes = new ArrayList<>();
        long bytes = 0;
        try {
            while (in.hasRemaining()) {
                if (in.get() != LIBRARY) {
                    throw new CommandException("ERR given type is not a function");
                }
                int first = Byte.toUnsignedInt(in.get());
                int stored = length(in, first == COMPRESSED ? Byte.toUnsignedInt(in.get()) : first);
                int length = first == COMPRESSED ? length(in, Byte.toUnsignedInt(in.get())) : stored;
                bytes += (long) Library.OBJECT_BYTES + length;
                if (bytes > Libraries.BYTES_MAX) {
                    throw new CommandException("ERR " + LibraryChange.tooLarge(bytes));
                }
                ByteBuffer string = in.slice(in.position(), stored);
                in.position(in.position() + stored);
                byte[] code = new byte[length];
                if (first == COMPRESSED) {
                    decompress(string, code);
                } else {
                    string.get(code);
                }
                codes.add(code);
            }
        } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
            throw new CommandException("ERR can not read data from the payload");
        }
        return codes;
    }

    private static int length(ByteBuffer in, int first) {
        int length = switch (first >> 6) {
            case 0 -> first;
            case 1 -> (first & 0x3f) << Byte.SIZE | Byte.toUnsignedInt(in.get());
            default -> first == LENGTH_32 ? in.getInt() : -1;
        };
        if (length < 0) {
            throw new BufferUnderflowException();
        }
        return length;
    }

    /** Reads LZF: runs of up to 32 literal bytes, and references to what was written before. */
    private static void decompress(ByteBuffer in, byte[] out) {
        int at = 0;
        while (in.hasRemaining()) {
            int control = Byte.toUnsignedInt(in.get());
            int count = control >> 5;
            if (count == 0) {
                in.get(out, at, control + 1);
                at += control + 1;
                continue;
            }
            count += 2 + (count == 7 ? Byte.toUnsignedInt(in.get()) : 0);
            int distance = 1 + ((control & 0x1f) << Byte.SIZE | Byte.toUnsignedInt(in.get()));
            for (int end = at + count; at < end; at++) {
                out[at] = out[at - distance];
            }
        }
        if (at != out.length) {
            throw new BufferUnderflowException();
        }
    }

    static long crc(byte[] bytes, int length) {
        long crc = 0;
        for (int i = 0; i < length; i++) {
            crc = CRC_OF_BYTE[(int) (crc ^ bytes[i]) & 0xff] ^ (crc >>> Byte.SIZE);
        }
        return crc;
    }
}
