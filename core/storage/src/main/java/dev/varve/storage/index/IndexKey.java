package dev.varve.storage.index;

import dev.varve.storage.format.Frames;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * Keyspace and key as one byte string, whose unsigned order is that of (keyspace, key). Keyspaces 0 to 127 take one
 * byte. Others take the byte 0x80 and two bytes, big-endian. The key follows.
 */
public final class IndexKey {

    private static final VarHandle BIG_ENDIAN =
            MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);
    private static final int WIDE = 0x80;
    private static final int MAX_KEYSPACE = 0xffff;

    private IndexKey() {}

    /**
     * Builds an index key.
     *
     * @param keyspace 0 to 65,535
     */
    public static byte[] of(int keyspace, byte[] key) {
        check(keyspace);
        int prefix = prefixLength(keyspace);
        byte[] indexKey = new byte[prefix + key.length];
        writePrefix(indexKey, keyspace);
        System.arraycopy(key, 0, indexKey, prefix, key.length);
        return indexKey;
    }

    /** An upper bound of a keyspace: greater than all its index keys, and not greater than any of the next keyspace. */
    public static byte[] endOf(int keyspace) {
        check(keyspace);
        if (keyspace == MAX_KEYSPACE) {
            return new byte[] {(byte) (WIDE + 1)};
        }
        byte[] end = new byte[prefixLength(keyspace + 1)];
        writePrefix(end, keyspace + 1);
        return end;
    }

    private static void check(int keyspace) {
        if (keyspace < 0 || keyspace > MAX_KEYSPACE) {
            throw new IllegalArgumentException(
                    "the keyspace is " + keyspace + ", 0 to " + MAX_KEYSPACE + " are possible");
        }
    }

    /** Number of bytes that a keyspace takes. */
    public static int prefixLength(int keyspace) {
        return keyspace < WIDE ? 1 : 3;
    }

    /** Writes the keyspace to the start of an array and returns the number of bytes. */
    public static int writePrefix(byte[] target, int keyspace) {
        if (keyspace < WIDE) {
            target[0] = (byte) keyspace;
            return 1;
        }
        target[0] = (byte) WIDE;
        target[1] = (byte) (keyspace >>> 8);
        target[2] = (byte) keyspace;
        return 3;
    }

    /** Number of bytes that the keyspace takes in this index key. */
    public static int prefixLength(byte[] indexKey) {
        return indexKey[0] >= 0 ? 1 : 3;
    }

    /** The keyspace of an index key. */
    public static int keyspace(byte[] indexKey) {
        return indexKey[0] >= 0
                ? indexKey[0]
                : (Byte.toUnsignedInt(indexKey[1]) << 8) | Byte.toUnsignedInt(indexKey[2]);
    }

    /** True if the first {@code length} bytes are the index key of a row of a collection. */
    public static boolean isRow(byte[] indexKey, int length) {
        return length > 0 && indexKey[0] == Frames.ROWS;
    }

    /** The key without its keyspace, from the first {@code length} bytes. */
    public static byte[] key(byte[] indexKey, int length) {
        return Arrays.copyOfRange(indexKey, prefixLength(indexKey), length);
    }

    /**
     * The first eight bytes as a big-endian integer, padded with zeros. Unsigned comparison of two such integers gives
     * the order of the keys, or 0 if the first eight bytes do not decide it.
     */
    static long head(byte[] indexKey, int length) {
        return head(indexKey, 0, length);
    }

    /** Like {@link #head(byte[], int)}, for eight bytes from {@code from} of a key that ends at {@code length}. */
    static long head(byte[] indexKey, int from, int length) {
        if (length - from >= Long.BYTES) {
            return (long) BIG_ENDIAN.get(indexKey, from);
        }
        long head = 0;
        for (int i = from; i < length; i++) {
            head |= (indexKey[i] & 0xffL) << (56 - 8 * (i - from));
        }
        return head;
    }
}
