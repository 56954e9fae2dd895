package dev.varve.client;

import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Selects the entries to read, in the order of the bytes of their keys.
 *
 * @param start the first key, inclusive
 * @param end the last key, inclusive. If it is less than {@code start}, the range is empty
 * @param after return only keys greater than this one, or less than it if {@code reverse}; null for no such bound
 * @param limit the maximum number of entries; 0 for all
 * @param reverse whether to read in descending order. Only {@link VarveClient#entries} can do this
 * @param keysOnly whether to read no values. Only {@link VarveClient#entries} can do this
 */
public record RangeQuery(
        byte[] start, byte[] end, byte @Nullable [] after, long limit, boolean reverse, boolean keysOnly) {

    /**
     * The server requires an end key. The end of all keys is therefore written as this many bytes of 0xFF. Keys that
     * start with these bytes and are longer are not returned.
     */
    public static final int END_BYTES = 1024;

    public RangeQuery {
        if (start.length == 0 || end.length == 0) {
            throw new IllegalArgumentException("a bound of a range must have at least one byte");
        }
        if (limit < 0) {
            throw new IllegalArgumentException("the limit is " + limit + ", but must be 0 (for none) or more");
        }
    }

    /** Selects entries with their values, in ascending order. */
    public RangeQuery(byte[] start, byte[] end, byte @Nullable [] after, long limit) {
        this(start, end, after, limit, false, false);
    }

    /** Selects all entries from {@code start} to {@code end}, both inclusive. */
    public static RangeQuery between(byte[] start, byte[] end) {
        return new RangeQuery(start, end, null, 0);
    }

    /** Selects all entries whose keys start with the prefix. An empty prefix selects all entries. */
    public static RangeQuery prefix(byte[] prefix) {
        return new RangeQuery(prefix.length == 0 ? first() : prefix, endOf(prefix), null, 0);
    }

    /** Returns the smallest possible key. */
    public static byte[] first() {
        return new byte[] {0};
    }

    /**
     * Returns the prefix followed by {@link #END_BYTES} bytes of 0xFF. This is the end key for all keys with the
     * prefix.
     */
    public static byte[] endOf(byte[] prefix) {
        byte[] end = Arrays.copyOf(prefix, prefix.length + END_BYTES);
        Arrays.fill(end, prefix.length, end.length, (byte) 0xFF);
        return end;
    }

    /** Returns this range, limited to keys that follow the given one. */
    public RangeQuery withAfter(byte @Nullable [] key) {
        return new RangeQuery(start, end, key, limit, reverse, keysOnly);
    }

    /** Returns this range with another maximum number of entries; 0 for all. */
    public RangeQuery withLimit(long entries) {
        return new RangeQuery(start, end, after, entries, reverse, keysOnly);
    }

    /** Returns this range in descending order. */
    public RangeQuery withReverse() {
        return new RangeQuery(start, end, after, limit, true, keysOnly);
    }

    /** Returns this range without values. Its entries have empty ones. */
    public RangeQuery withKeysOnly() {
        return new RangeQuery(start, end, after, limit, reverse, true);
    }

    /** Returns the lowest key above the range, or null if there is none. */
    byte @Nullable [] exclusiveEnd() {
        if (!Arrays.equals(end, endOf(start)) && !Arrays.equals(end, endOf(new byte[0]))) {
            return Arrays.copyOf(end, end.length + 1);
        }
        for (int last = end.length - END_BYTES - 1; last >= 0; last--) {
            if (end[last] != (byte) 0xFF) {
                byte[] above = Arrays.copyOf(end, last + 1);
                above[last]++;
                return above;
            }
        }
        return null;
    }

    /** Returns the path and query of the request to {@code /v1/keys}, where the end is exclusive. */
    RequestTarget keysTarget() {
        RequestTarget keys = new RequestTarget(Routes.KEYS);
        if (Arrays.equals(end, endOf(start))) {
            keys = keys.with(QueryParameters.PREFIX, start);
        } else if (Arrays.equals(end, endOf(new byte[0]))) { // This route needs no end.
            keys = keys.with(QueryParameters.START, Arrays.equals(start, first()) ? null : start);
        } else {
            keys = keys.with(QueryParameters.START, start).with(QueryParameters.END, exclusiveEnd());
        }
        return keys.with(QueryParameters.AFTER, after)
                .with(QueryParameters.LIMIT, limit > 0 ? Long.toString(limit) : null)
                .with(QueryParameters.REVERSE, reverse ? "true" : null)
                .with(QueryParameters.KEYS_ONLY, keysOnly ? "true" : null);
    }

    /** Returns the path and query of the request to {@code /range}, which can do less. */
    RequestTarget target() {
        return new RequestTarget(Routes.RANGE)
                .with(QueryParameters.START, start)
                .with(QueryParameters.END, end)
                .with(QueryParameters.AFTER, after)
                .with(QueryParameters.LIMIT, limit > 0 ? Long.toString(limit) : null);
    }
}
