package dev.varve.commands.collections;

import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.memory.Allocator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The committed rows. A single row is read from memory if it is there. A scan always needs a thread. The index knows
 * the length of each row, so a large one is charged before it is read.
 */
public record StoredRows(StoredKeys keys, ReadCosts costs) implements RowSource {

    @Override
    public @Nullable Stored row(byte[] rowKey, boolean withValue) {
        int lengthMax = withValue ? Integer.MAX_VALUE : -1;
        Stored row = keys.row(rowKey, lengthMax, true);
        if (row != null && row.isCold()) {
            lengthMax = withValue ? Allocator.LARGE_BYTES - 1 : -1;
            row = fromDisk(rowKey, lengthMax);
        }
        while (withValue && row != null && row.length() > lengthMax) { // A write may make the row longer meanwhile.
            lengthMax = row.length();
            costs.beforeArray(lengthMax);
            row = fromDisk(rowKey, lengthMax);
        }
        return row;
    }

    private @Nullable Stored fromDisk(byte[] rowKey, int lengthMax) {
        costs.beforeDisk();
        Stored row = keys.row(rowKey, lengthMax, false);
        costs.afterDisk();
        return row;
    }

    @Override
    public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        costs.needThread();
        try (StoredCursor cursor = keys.rows(from, to, descending ? Order.DESCENDING : Order.ASCENDING, false)) {
            Supplier<byte[]> value = () -> value(cursor);
            while (next(cursor, costs)) {
                if (!visitor.visit(cursor.key(), cursor.valueLength(), value)) {
                    return false;
                }
            }
            return true;
        }
    }

    /** Moves a cursor, and accounts for the time if it has to read. */
    public static boolean next(StoredCursor cursor, ReadCosts costs) {
        if (cursor.hasBuffered()) {
            return cursor.next();
        }
        costs.beforeDisk();
        boolean found = cursor.next();
        costs.afterDisk();
        return found;
    }

    private byte[] value(StoredCursor cursor) {
        if (cursor.valueLength() >= Allocator.LARGE_BYTES) {
            costs.beforeArray(cursor.valueLength());
        }
        costs.beforeDisk();
        byte[] value = cursor.value();
        costs.afterDisk();
        return value;
    }
}
