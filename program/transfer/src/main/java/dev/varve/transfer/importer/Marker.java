package dev.varve.transfer.importer;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.transfer.Prefix;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A key that says that an import has stored some parts of a collection, and not the last one. It is written in the same
 * batch as each part, and so has the revision of the collection until another client changes that. The next import may
 * replace a collection only in this state. The marker lies right behind the collection, so it needs no other right, and
 * is in the same shard. Its value counts the items that are stored.
 */
public final class Marker {

    private static final byte[] SUFFIX = "\0varve-import".getBytes(US_ASCII);

    /** The limit of a store that takes no long keys. */
    private static final int KEY_BYTES_MAX = 4096;

    private Marker() {}

    /** Returns the key of the marker; null if it would be too long. */
    static byte @Nullable [] of(byte[] key) {
        return key.length + SUFFIX.length > KEY_BYTES_MAX ? null : Prefix.add(key, SUFFIX);
    }

    public static boolean isKey(byte[] key) {
        return key.length > SUFFIX.length
                && Arrays.equals(key, key.length - SUFFIX.length, key.length, SUFFIX, 0, SUFFIX.length);
    }

    /** Returns the key of the collection for a marker, and any other key as it is. */
    public static byte[] owner(byte[] key) {
        return isKey(key) ? Arrays.copyOf(key, key.length - SUFFIX.length) : key;
    }

    static byte[] value(long items) {
        return Long.toString(items).getBytes(US_ASCII);
    }
}
