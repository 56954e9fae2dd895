package dev.varve.testkit.history;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A request of a client. It has at least one key, and its keys are distinct. Only {@link Kind#BATCH} and
 * {@link Kind#RANGE} may have several.
 *
 * @param value the value written to each key, or the number added to it; null for reads and deletes
 * @param expected the value that the key must have; null for all other operations
 */
public record Operation(
        Kind kind,
        List<String> keys,
        @Nullable String value,
        @Nullable String expected) {

    /** The kinds of operations. */
    public enum Kind {
        PUT,
        PUT_IF_ABSENT,
        /** Writes only if the key still has the value that the client has read. */
        PUT_IF_SAME,
        DELETE,
        /** Adds to a number. The response has the sum. */
        INCREMENT,
        /**
         * Ends a key if it still has the value that was put with a deadline. The store does this by itself, at any time
         * from the deadline on.
         */
        EXPIRE,
        GET,
        /** Writes one value to all its keys. */
        BATCH,
        /** Reads all its keys at one moment. */
        RANGE;

        /** Returns whether the operation changes nothing. */
        public boolean reads() {
            return this == GET || this == RANGE;
        }

        /** Returns whether the effect depends on whether the key exists. */
        public boolean conditional() {
            return this == DELETE || this == PUT_IF_ABSENT || this == PUT_IF_SAME;
        }

        /** Returns whether the response has values. */
        public boolean finds() {
            return reads() || this == INCREMENT;
        }
    }

    public Operation {
        keys = List.copyOf(keys);
        boolean many = kind == Kind.BATCH || kind == Kind.RANGE;
        if (keys.isEmpty() || (!many && keys.size() > 1)) {
            throw new IllegalArgumentException(kind + " of " + keys.size() + " keys");
        }
        if ((kind.reads() || kind == Kind.DELETE || kind == Kind.EXPIRE) != (value == null)
                || (kind == Kind.PUT_IF_SAME || kind == Kind.EXPIRE) != (expected != null)) {
            throw new IllegalArgumentException(kind + " of the value " + value + " in place of " + expected);
        }
    }

    public static Operation put(String key, String value) {
        return new Operation(Kind.PUT, List.of(key), value, null);
    }

    /** Writes only if the key does not exist. */
    public static Operation putIfAbsent(String key, String value) {
        return new Operation(Kind.PUT_IF_ABSENT, List.of(key), value, null);
    }

    /**
     * Writes only if the key still has a value.
     *
     * @param expected a value that no other write has, since the store compares revisions and the checker values
     */
    public static Operation putIfSame(String key, String expected, String value) {
        return new Operation(Kind.PUT_IF_SAME, List.of(key), value, expected);
    }

    public static Operation increment(String key, long by) {
        return new Operation(Kind.INCREMENT, List.of(key), Long.toString(by), null);
    }

    /** Ends a key that was put with this value, which no other write has, and a deadline. */
    public static Operation expire(String key, String value) {
        return new Operation(Kind.EXPIRE, List.of(key), null, value);
    }

    /** Deletes a key. The response tells whether it existed. */
    public static Operation delete(String key) {
        return new Operation(Kind.DELETE, List.of(key), null, null);
    }

    public static Operation get(String key) {
        return new Operation(Kind.GET, List.of(key), null, null);
    }

    /** Writes one value to all keys atomically. */
    public static Operation batch(List<String> keys, String value) {
        return new Operation(Kind.BATCH, keys, value, null);
    }

    /** Reads all keys at one moment. */
    public static Operation range(List<String> keys) {
        return new Operation(Kind.RANGE, keys, null, null);
    }
}
