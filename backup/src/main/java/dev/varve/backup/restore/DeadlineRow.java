package dev.varve.backup.restore;

import java.nio.ByteBuffer;
import java.util.Arrays;

/** The key of a row of {@link SystemTable#DEADLINES}. */
final class DeadlineRow {

    private DeadlineRow() {}

    static byte[] of(long deadlineMicros, byte... key) {
        ByteBuffer row = ByteBuffer.allocate(1 + Long.BYTES + key.length);
        return row.put(SystemTable.DEADLINES.start())
                .putLong(deadlineMicros)
                .put(key)
                .array();
    }

    static long deadlineMicros(byte[] row) {
        return ByteBuffer.wrap(row).getLong(1);
    }

    static byte[] key(byte[] row) {
        return Arrays.copyOfRange(row, 1 + Long.BYTES, row.length);
    }
}
