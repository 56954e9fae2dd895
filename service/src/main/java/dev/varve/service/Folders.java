package dev.varve.service;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * One level of a tree of keys. A folder is a key up to the end of the first delimiter after the prefix. So its keys are
 * exactly those that begin with it. Immutable.
 */
public final class Folders {

    private final byte[] prefix;
    private final byte[] delimiter;

    /** @param delimiter at least one byte */
    public Folders(byte[] prefix, byte[] delimiter) {
        if (delimiter.length == 0) {
            throw new IllegalArgumentException("a delimiter has at least one byte");
        }
        this.prefix = prefix;
        this.delimiter = delimiter;
    }

    /** Returns the folder of a key; null if it has no delimiter after the prefix, or does not begin with the prefix. */
    public byte @Nullable [] of(byte[] key) {
        for (int at = prefix.length; at + delimiter.length <= key.length; at++) {
            int end = at + delimiter.length;
            if (key[at] == delimiter[0] && Arrays.equals(key, at, end, delimiter, 0, delimiter.length)) {
                return Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length) ? Arrays.copyOf(key, end) : null;
            }
        }
        return null;
    }

    /** Returns the part of a range that follows all keys of a folder, in the order of reading. */
    static KeyRange after(KeyRange range, byte[] folder, boolean ascending) {
        if (!ascending) {
            return range.before(folder);
        }
        byte[] end = KeyRange.prefix(folder).end();
        return end == null ? new KeyRange(folder, folder) : ReadableKeys.intersection(range, KeyRange.atLeast(end));
    }
}
