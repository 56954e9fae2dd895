package dev.varve.service;

import dev.varve.sequencer.users.ReadableRanges;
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

    /** @param delimiter empty for both usual delimiters, the slash and the colon */
    public Folders(byte[] prefix, byte[] delimiter) {
        this.prefix = prefix;
        this.delimiter = delimiter;
    }

    /** Returns the folder of a key; null if it has no delimiter after the prefix, or does not begin with the prefix. */
    public byte @Nullable [] of(byte[] key) {
        int length = Math.max(1, delimiter.length);
        for (int end = prefix.length + length; end <= key.length; end++) {
            if (isDelimiter(key, end - length, end)) {
                return Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length) ? Arrays.copyOf(key, end) : null;
            }
        }
        return null;
    }

    private boolean isDelimiter(byte[] key, int from, int to) {
        return delimiter.length == 0
                ? key[from] == '/' || key[from] == ':'
                : key[from] == delimiter[0] && Arrays.equals(key, from, to, delimiter, 0, delimiter.length);
    }

    /** Returns the part of a range that follows all keys of a folder, in the order of reading. */
    public static KeyRange after(KeyRange range, byte[] folder, boolean ascending) {
        if (!ascending) {
            return range.before(folder);
        }
        byte[] end = KeyRange.prefix(folder).end();
        return end == null ? new KeyRange(folder, folder) : ReadableRanges.intersection(range, KeyRange.atLeast(end));
    }
}
