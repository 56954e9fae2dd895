package dev.varve.commands.collections;

import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The committed rows. A single row is read from memory if it is there. A scan always needs a thread. */
public record StoredRows(StoredKeys keys, ReadCosts costs) implements RowSource {

    @Override
    public @Nullable Stored row(byte[] rowKey, boolean withValue) {
        int lengthMax = withValue ? Integer.MAX_VALUE : -1;
        Stored row = keys.row(rowKey, lengthMax, true);
        if (row != null && row.isCold()) {
            costs.beforeDisk();
            row = keys.row(rowKey, lengthMax, false);
            costs.afterDisk();
        }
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
        costs.beforeDisk();
        byte[] value = cursor.value();
        costs.afterDisk();
        return value;
    }
}
