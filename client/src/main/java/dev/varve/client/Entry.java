package dev.varve.client;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A key with its value. The arrays are not copied.
 *
 * @param key the key, at least one byte
 * @param value the value, possibly empty
 * @param ttl the time after which the key expires; null if it does not expire, or if this is not known
 * @param revision identifies the write that stored the value, for the condition of a later write; null if it is not
 *     known, as in a range
 */
public record Entry(
        byte[] key,
        byte[] value,
        @Nullable Duration ttl,
        @Nullable String revision) implements Listed {

    /** An entry whose revision is not known. */
    public Entry(byte[] key, byte[] value, @Nullable Duration ttl) {
        this(key, value, ttl, null);
    }

    /** An entry whose key does not expire. */
    public Entry(byte[] key, byte[] value) {
        this(key, value, null, null);
    }
}
