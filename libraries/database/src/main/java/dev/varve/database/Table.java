package dev.varve.database;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import java.util.Arrays;
import java.util.regex.Pattern;

/**
 * A name for a set of rows, and the codec of their values. The store keeps nothing but the rows, whose keys all begin
 * with {@code NAME/!}. Immutable.
 *
 * @param <V> the type of the values
 */
public final class Table<V> {

    /** A name has no {@code !}, so no table lies within another one. */
    private static final Pattern NAME = Pattern.compile("[A-Za-z0-9_][A-Za-z0-9_.:/-]{0,199}");

    private final String name;
    private final Codec<V> codec;
    private final byte[] prefix;

    Table(String name, Codec<V> codec) {
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException("the name of a table must have 1 to 200 of the characters"
                    + " A-Z a-z 0-9 _ . : / - and begin with a letter, a digit or _, but is '" + name + "'");
        }
        this.name = name;
        this.codec = requireNonNull(codec, "codec");
        this.prefix = (name + '/' + KeyText.END).getBytes(UTF_8);
    }

    /** Returns the name. */
    public String name() {
        return name;
    }

    /** Returns the key of a row in the store, as other clients and rights name it. Longer keys begin with it. */
    public byte[] storedKey(Key key) {
        return storedKey(key.encoded());
    }

    byte[] storedKey(byte[] encoded) {
        byte[] stored = Arrays.copyOf(prefix, prefix.length + encoded.length);
        System.arraycopy(encoded, 0, stored, prefix.length, encoded.length);
        return stored;
    }

    /** The inverse of {@link #storedKey(byte[])}. */
    byte[] encodedKey(byte[] stored) {
        return Arrays.copyOfRange(stored, prefix.length, stored.length);
    }

    Key key(byte[] stored) {
        try {
            return Key.parse(Texts.decode(encodedKey(stored)));
        } catch (IllegalArgumentException e) {
            throw unreadable("key", stored, e);
        }
    }

    V value(byte[] stored, byte[] value) {
        try {
            return codec.decode(value);
        } catch (RuntimeException e) {
            throw unreadable("value of", stored, e);
        }
    }

    private static DatabaseException unreadable(String what, byte[] stored, RuntimeException cause) {
        return new DatabaseException(
                DatabaseException.Kind.UNREADABLE,
                "cannot decode the " + what + " " + new String(stored, UTF_8) + ": " + cause.getMessage(),
                cause);
    }

    boolean hasCodec(Codec<V> other) {
        return codec.equals(other);
    }

    byte[] encode(V value) {
        return codec.encode(value);
    }

    @Override
    public String toString() {
        return name;
    }
}
