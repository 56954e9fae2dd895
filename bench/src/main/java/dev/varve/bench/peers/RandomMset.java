package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.nio.ByteBuffer;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.IntUnaryOperator;

/**
 * Encodes {@code MSET}s of random values into one reused buffer. The load generator shares its processors with the
 * server, so it allocates nothing for a key. Not thread-safe.
 */
final class RandomMset {

    private static final int HEAD_BYTES_MAX = 32;
    private static final byte[] LINE_END = {'\r', '\n'};

    private final int valueBytes;

    /** The bytes before a value, with the key of the number 0. */
    private final byte[] beforeValue;

    /** The offset of the key's last digit in {@link #beforeValue}. */
    private final int lastDigit;

    private final ByteBuffer buffer;

    RandomMset(int valueBytes, int keysMax) {
        String key = "$" + ColdSize.key(0).length() + "\r\n" + ColdSize.key(0);
        this.valueBytes = valueBytes;
        this.beforeValue = (key + "\r\n$" + valueBytes + "\r\n").getBytes(ISO_8859_1);
        this.lastDigit = key.length() - 1;
        this.buffer = ByteBuffer.allocate(
                HEAD_BYTES_MAX + keysMax * (beforeValue.length + valueBytes + LINE_END.length) + Long.BYTES);
    }

    /**
     * Returns the command for the places from {@code first} to before {@code end}. It is valid until the next call.
     *
     * @param numbers returns the number of the key at a place
     */
    ByteBuffer encode(int first, int end, IntUnaryOperator numbers) {
        ThreadLocalRandom random = ThreadLocalRandom.current();
        buffer.clear().put(("*" + (1 + 2 * (end - first)) + "\r\n$4\r\nMSET\r\n").getBytes(ISO_8859_1));
        for (int place = first; place < end; place++) {
            int digit = buffer.position() + lastDigit;
            buffer.put(beforeValue);
            for (int rest = numbers.applyAsInt(place); rest > 0; rest /= 10) {
                buffer.put(digit--, (byte) ('0' + rest % 10));
            }
            int valueEnd = buffer.position() + valueBytes;
            while (buffer.position() < valueEnd) {
                buffer.putLong(random.nextLong());
            }
            buffer.position(valueEnd).put(LINE_END);
        }
        return buffer.flip();
    }
}
