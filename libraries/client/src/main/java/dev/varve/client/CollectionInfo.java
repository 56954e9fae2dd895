package dev.varve.client;

import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * A key that holds a collection. The array is not copied.
 *
 * @param type {@code hash}, {@code set}, {@code list}, {@code zset} or {@code stream}; or {@code string} for a large
 *     string whose value is left out
 * @param size the number of fields, members or elements, of a stream's entries, or of a string's bytes
 * @param ttl the time after which the key expires; null if it does not expire, or if this is not known
 */
public record CollectionInfo(
        byte[] key, String type, long size, @Nullable Duration ttl) implements Listed {}
