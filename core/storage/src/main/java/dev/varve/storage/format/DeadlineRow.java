package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A row of the system keyspace that has the deadline of a key. These rows are in the order of their deadlines, so the
 * leader finds the keys that expire next. {@code docs/formats/requests.md} describes the format.
 */
public final class DeadlineRow {

    private static final byte TABLE = 4;

    private static final int KEY_OFFSET = 1 + Long.BYTES;

    private DeadlineRow() {}

    /** Returns the row of a key. Without a key, returns the lower bound of all rows with this deadline. */
    public static byte[] of(long deadlineMicros, byte... key) {
        return ByteBuffer.allocate(KEY_OFFSET + key.length)
                .put(TABLE)
                .putLong(deadlineMicros)
                .put(key)
                .array();
    }

    /** Returns the upper bound of all rows. */
    public static byte[] end() {
        return new byte[] {TABLE + 1};
    }

    /** Returns whether a key of the system keyspace is that of such a row. */
    public static boolean isRow(byte[] key) {
        return key[0] == TABLE;
    }

    /** Returns the deadline that a row has. */
    public static long deadlineMicros(byte[] row) {
        return ByteBuffer.wrap(row).getLong(1);
    }

    /** Returns the key whose deadline a row has. */
    public static byte[] key(byte[] row) {
        return Arrays.copyOfRange(row, KEY_OFFSET, row.length);
    }

    /** Returns the lower bound of the rows that follow a row. */
    public static byte[] after(byte[] row) {
        return Arrays.copyOf(row, row.length + 1);
    }
}
