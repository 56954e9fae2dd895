package dev.varve.redis.streams;

import dev.varve.sequencer.operations.Numbers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** The id of an entry. Both numbers are unsigned. */
public record StreamId(long millis, long sequence) implements Comparable<StreamId> {

    public static final StreamId MIN = new StreamId(0, 0);
    public static final StreamId MAX = new StreamId(-1, -1);

    static final int BYTES = 2 * Long.BYTES;

    private static final int TEXT_BYTES_MAX = 127;

    /**
     * Returns the id that a text such as {@code 17-3} stands for, or null.
     *
     * @param missingSequence the sequence number if the text has only milliseconds
     */
    public static @Nullable StreamId parse(byte[] text, long missingSequence) {
        if (text.length > TEXT_BYTES_MAX) {
            return null;
        }
        int dash = 0;
        while (dash < text.length && text[dash] != '-') {
            dash++;
        }
        Long millis = unsigned(text, 0, dash);
        Long sequence = dash == text.length ? Long.valueOf(missingSequence) : unsigned(text, dash + 1, text.length);
        return millis == null || sequence == null ? null : new StreamId(millis, sequence);
    }

    /** Accepts what Redis accepts: the forms of C's {@code strtoull}, except for an ordinary negative number. */
    private static @Nullable Long unsigned(byte[] text, int from, int to) {
        int next = from;
        while (next < to && (text[next] == ' ' || (text[next] >= '\t' && text[next] <= '\r'))) {
            next++;
        }
        boolean negative = next < to && text[next] == '-';
        if (negative || (next < to && text[next] == '+')) {
            next++;
        }
        if (next == to || (negative && Numbers.parse(Arrays.copyOfRange(text, from, to)) != null)) {
            return null;
        }
        long number = 0;
        for (; next < to; next++) {
            int digit = text[next] - '0';
            if (digit < 0 || digit > 9 || Long.compareUnsigned(number, Long.divideUnsigned(-1L - digit, 10)) > 0) {
                return null;
            }
            number = 10 * number + digit;
        }
        return negative ? -number : number;
    }

    static StreamId read(ByteBuffer source) {
        return new StreamId(source.getLong(), source.getLong());
    }

    /** Returns the id with which a suffix ends. */
    static StreamId endOf(byte[] suffix) {
        return read(ByteBuffer.wrap(suffix, suffix.length - BYTES, BYTES));
    }

    ByteBuffer writeTo(ByteBuffer target) {
        return target.putLong(millis).putLong(sequence);
    }

    /** Returns the following id. {@link #MIN} follows {@link #MAX}. */
    public StreamId next() {
        return new StreamId(sequence == -1 ? millis + 1 : millis, sequence + 1);
    }

    /** Returns the preceding id. {@link #MAX} precedes {@link #MIN}. */
    public StreamId previous() {
        return new StreamId(sequence == 0 ? millis - 1 : millis, sequence - 1);
    }

    public boolean isAfter(StreamId other) {
        return compareTo(other) > 0;
    }

    public boolean isBefore(StreamId other) {
        return compareTo(other) < 0;
    }

    public StreamId atLeast(StreamId other) {
        return isBefore(other) ? other : this;
    }

    public StreamId atMost(StreamId other) {
        return isAfter(other) ? other : this;
    }

    @Override
    public int compareTo(StreamId other) {
        int order = Long.compareUnsigned(millis, other.millis);
        return order != 0 ? order : Long.compareUnsigned(sequence, other.sequence);
    }

    public byte[] text() {
        return toString().getBytes(StandardCharsets.US_ASCII);
    }

    @Override
    public String toString() {
        return Long.toUnsignedString(millis) + "-" + Long.toUnsignedString(sequence);
    }
}
