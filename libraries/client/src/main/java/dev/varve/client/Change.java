package dev.varve.client;

import java.util.Arrays;
import java.util.NavigableMap;
import org.jspecify.annotations.Nullable;

/** A change that a {@link Watch} reports. The arrays are not copied. */
public sealed interface Change {

    /** A key got a value, also by an increment. */
    record Put(byte[] key, byte[] value) implements Change {}

    /**
     * A key was deleted.
     *
     * @param expired whether that happened because its time had come
     */
    record Delete(byte[] key, boolean expired) implements Change {}

    /**
     * All keys of a range were deleted.
     *
     * @param start the first key, inclusive; empty for the first of all keys
     * @param end the end, exclusive; null if the range has none
     */
    record DeleteRange(byte[] start, byte @Nullable [] end) implements Change {}

    /**
     * Makes the same change in a copy. Its keys must be ordered by {@link Arrays#compareUnsigned(byte[], byte[])}.
     * {@link Changes#applyTo} also removes a string that a collection has replaced.
     */
    default void applyTo(NavigableMap<byte[], byte[]> copy) {
        switch (this) {
            case Put put -> copy.put(put.key(), put.value());
            case Delete delete -> copy.remove(delete.key());
            case DeleteRange range -> {
                byte[] end = range.end();
                (end == null ? copy.tailMap(range.start(), true) : copy.subMap(range.start(), true, end, false))
                        .clear();
            }
        }
    }
}
