package dev.varve.storage.format;

import java.util.Arrays;

/**
 * The start of a key in the {@linkplain Frames#ROWS keyspace of rows}, which names the collection that owns the row.
 *
 * <pre>
 * row key = escaped-key 00 01 rest          00 in the key becomes 00 FF
 * </pre>
 *
 * <p>Escaping keeps the order. So the keys of a range own exactly the rows between the escaped bounds.
 */
public final class RowKeys {

    /** The longest key of a collection. */
    public static final int KEY_BYTES_MAX = 4096;

    private static final byte ESCAPED = (byte) 0xff;
    private static final byte END = 1;

    private RowKeys() {}

    /** Returns the bytes with which all rows of a key start. */
    public static byte[] prefix(byte[] key) {
        byte[] prefix = escape(key, key.length, 2);
        prefix[prefix.length - 1] = END;
        return prefix;
    }

    /** Returns the bound that separates the rows of all keys below a bound from the rows of the others. */
    public static byte[] bound(byte[] keyBound) {
        // The bytes after these do not change how the bound compares with the key of any collection.
        return escape(keyBound, Math.min(keyBound.length, KEY_BYTES_MAX + 1), 0);
    }

    private static byte[] escape(byte[] key, int length, int spareBytes) {
        int zeroes = 0;
        for (int i = 0; i < length; i++) {
            zeroes += key[i] == 0 ? 1 : 0;
        }
        byte[] escaped = new byte[length + zeroes + spareBytes];
        int at = 0;
        for (int i = 0; i < length; i++) {
            escaped[at++] = key[i];
            if (key[i] == 0) {
                escaped[at++] = ESCAPED;
            }
        }
        return escaped;
    }

    /** Returns the length of the {@link #prefix} of a row key, or -1 if the bytes are no row key. */
    public static int prefixLength(byte[] rowKey) {
        for (int i = 0; i + 1 < rowKey.length; i++) {
            if (rowKey[i] == 0 && rowKey[i + 1] != ESCAPED) {
                return rowKey[i + 1] == END ? i + 2 : -1;
            }
        }
        return -1;
    }

    /**
     * Returns the key that owns a row.
     *
     * @throws IllegalArgumentException if the bytes are no row key
     */
    public static byte[] key(byte[] rowKey) {
        int end = prefixLength(rowKey) - 2;
        if (end < 0) {
            throw new IllegalArgumentException("a row key of " + rowKey.length + " bytes names no collection");
        }
        byte[] key = new byte[end];
        int length = 0;
        for (int at = 0; at < end; at += rowKey[at] == 0 ? 2 : 1) {
            key[length++] = rowKey[at];
        }
        return length == end ? key : Arrays.copyOf(key, length);
    }
}
