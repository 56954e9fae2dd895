package dev.varve.database;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Some neighbouring keys of a table, and the direction in which to read them. Immutable. */
public final class Range {

    /** Sorts above the first character of each part. */
    private static final byte ABOVE_PARTS = '~';

    private final byte[] start;
    private final byte[] end;
    private final boolean reverse;
    private final @Nullable Key after;

    Range(byte[] start, byte[] end, boolean reverse, @Nullable Key after) {
        this.start = start;
        this.end = end;
        this.reverse = reverse;
        this.after = after;
    }

    /** Returns the range of all keys. */
    public static Range all() {
        return prefix(Key.of());
    }

    /** Returns the range of a key, and of all longer keys that begin with its parts. */
    public static Range prefix(Key prefix) {
        return new Range(prefix.encoded(), extended(prefix.encoded(), ABOVE_PARTS), false, null);
    }

    /** Returns the range from {@code start}, inclusive, to {@code end}, exclusive. It may be empty. */
    public static Range between(Key start, Key end) {
        return new Range(start.encoded(), end.encoded(), false, null);
    }

    /** Returns this range in the opposite direction. */
    public Range reversed() {
        return new Range(start, end, !reverse, after);
    }

    /**
     * Returns the part of this range that follows a key in the direction of reading.
     *
     * @param key such as {@link Page#next}; null for the whole range
     */
    public Range after(@Nullable Key key) {
        return new Range(start, end, reverse, key);
    }

    /** Returns whether a key lies in this range. */
    public boolean contains(Key key) {
        return Arrays.compareUnsigned(start(), key.encoded()) <= 0 && Arrays.compareUnsigned(key.encoded(), end()) < 0;
    }

    boolean isReverse() {
        return reverse;
    }

    /** Returns the lowest encoded key. */
    byte[] start() {
        return after == null || reverse ? start : max(start, successor(after.encoded()));
    }

    /** Returns the lowest encoded key above the range. */
    byte[] end() {
        return after == null || !reverse ? end : min(end, after.encoded());
    }

    /** Returns the lowest key above one. */
    static byte[] successor(byte[] key) {
        return extended(key, (byte) 0);
    }

    private static byte[] extended(byte[] key, byte last) {
        byte[] longer = Arrays.copyOf(key, key.length + 1);
        longer[key.length] = last;
        return longer;
    }

    static byte[] min(byte[] one, byte[] other) {
        return Arrays.compareUnsigned(one, other) <= 0 ? one : other;
    }

    static byte[] max(byte[] one, byte[] other) {
        return Arrays.compareUnsigned(one, other) >= 0 ? one : other;
    }
}
