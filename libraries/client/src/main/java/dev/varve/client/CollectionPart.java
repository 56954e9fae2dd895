package dev.varve.client;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Some items of a collection, or of a string of more than 64 MiB. The lists and arrays are not copied.
 *
 * <p>An item of a hash is a field and its value. One of a sorted set is a member and its score as text. One of a set or
 * list is a single string. The first string of a stream's item says what it is: see {@code
 * docs/reference/routes.md#items}. An item of a string is an offset, the bytes there, and the length of the whole
 * string. Bytes between items are zeros.
 *
 * @param type {@code hash}, {@code set}, {@code list}, {@code zset}, {@code stream} or {@code string}
 * @param part counts from 0. When it is written, part 0 replaces the key, and later parts add to it
 * @param ttl the time after which the key expires; null if it does not expire
 */
public record CollectionPart(
        byte[] key,
        String type,
        long part,
        List<List<byte[]>> items,
        @Nullable Duration ttl) implements Listed {

    /** Returns the total length of the strings of the items. */
    public long sizeBytes() {
        long bytes = 0;
        for (List<byte[]> item : items) {
            for (byte[] string : item) {
                bytes += string.length;
            }
        }
        return bytes;
    }
}
