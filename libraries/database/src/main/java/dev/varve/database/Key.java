package dev.varve.database;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * The key of a row: a tuple of strings, integers, byte arrays, UUIDs and instants. Immutable.
 *
 * <p>Keys sort by their first part, then by their second, and so on. A key sorts before all longer keys that begin with
 * its parts. Strings sort by their code points, and byte arrays and UUIDs by their unsigned bytes. Parts of different
 * types sort in this order: byte array, integer, string, instant, UUID.
 */
public final class Key implements Comparable<Key> {

    private final List<Object> parts;
    private final byte[] bytes;

    private Key(List<Object> parts) {
        this.parts = parts;
        this.bytes = KeyText.write(parts).getBytes(UTF_8);
    }

    /**
     * Returns the key with these parts. {@code Long}, {@code Integer}, {@code Short} and {@code Byte} are one type.
     *
     * @throws IllegalArgumentException if a part has another type, or is a string with half of a surrogate pair
     */
    public static Key of(Object... parts) {
        return new Key(Arrays.stream(parts).map(Key::part).toList());
    }

    private static Object part(@Nullable Object given) {
        return switch (given) {
            case Long number -> number;
            case Integer number -> number.longValue();
            case Short number -> number.longValue();
            case Byte number -> number.longValue();
            case byte[] array -> array.clone();
            case String string -> string;
            case UUID id -> id;
            case Instant time -> time;
            case null, default ->
                throw new IllegalArgumentException("a part of a key must be a String, Long, Integer, byte[], UUID or"
                        + " Instant, but is "
                        + (given == null ? "null" : "a " + given.getClass().getName()));
        };
    }

    /**
     * Returns the key whose {@link #toString} is this text.
     *
     * @throws IllegalArgumentException if there is no such key
     */
    public static Key parse(String text) {
        return new Key(KeyText.read(text));
    }

    /** Returns a key with further parts behind those of this one. */
    public Key append(Object... more) {
        List<Object> all = new ArrayList<>(parts);
        all.addAll(of(more).parts);
        return new Key(all);
    }

    /** Returns the number of parts. */
    public int size() {
        return parts.size();
    }

    /** Returns the string at an index, counted from 0. */
    public String string(int index) {
        return get(index, String.class);
    }

    /** Returns the integer at an index. */
    public long integer(int index) {
        return get(index, Long.class);
    }

    /** Returns a copy of the byte array at an index. */
    public byte[] bytes(int index) {
        return get(index, byte[].class).clone();
    }

    /** Returns the UUID at an index. */
    public UUID uuid(int index) {
        return get(index, UUID.class);
    }

    /** Returns the instant at an index. */
    public Instant instant(int index) {
        return get(index, Instant.class);
    }

    private <T> T get(int index, Class<T> type) {
        Object part = parts.get(index);
        if (!type.isInstance(part)) {
            throw new IllegalArgumentException("part " + index + " of the key " + this + " is a "
                    + part.getClass().getSimpleName() + ", and no " + type.getSimpleName());
        }
        return type.cast(part);
    }

    /** Returns the stored form, which the caller must not change. */
    byte[] encoded() {
        return bytes;
    }

    @Override
    public int compareTo(Key other) {
        return Arrays.compareUnsigned(bytes, other.bytes);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Key key && Arrays.equals(bytes, key.bytes);
    }

    @Override
    public int hashCode() {
        return Arrays.hashCode(bytes);
    }

    /** Returns the key as it is stored behind the name of its table, such as {@code s=open!i=b42!}. */
    @Override
    public String toString() {
        return new String(bytes, UTF_8);
    }
}
