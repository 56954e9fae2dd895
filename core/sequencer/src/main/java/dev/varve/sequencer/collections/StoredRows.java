package dev.varve.sequencer.collections;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.operations.KeyView.KeyVisitor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.memory.Allocator;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The committed rows. A single row is read from memory if it is there. The index knows the length of each row, so a
 * large one is charged before it is read.
 *
 * @param scansInMemory true for the quick run of a write. Its scans go on while their rows are in memory and its steps
 *     last. Any other scan needs a thread
 */
public record StoredRows(StoredKeys keys, ReadCosts costs, boolean scansInMemory) implements RowSource {

    /** A scan reads values ahead once it has looked up so many short ones, if these are most of its rows. */
    private static final int LOOKUPS_MAX = 64;

    private static final int SHORT_BYTES_MAX = 32 << 10;

    /** Creates rows whose scans need a thread. */
    public StoredRows(StoredKeys keys, ReadCosts costs) {
        this(keys, costs, false);
    }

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
        Stored row = costs.onDisk(keys).row(rowKey, lengthMax, false);
        costs.afterDisk();
        return row;
    }

    @Override
    public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        Order order = descending ? Order.DESCENDING : Order.ASCENDING;
        if (scansInMemory) {
            return scanInMemory(from, to, order, visitor);
        }
        costs.needThread();
        KeyRange rest = new KeyRange(from, to);
        for (boolean readsAhead = false; !rest.isEmpty(); readsAhead = !readsAhead) {
            try (StoredCursor cursor =
                    keys.rows(requireNonNull(rest.start()), requireNonNull(rest.end()), order, readsAhead)) {
                Values values = new Values(cursor);
                byte[] last = null;
                while (readsAhead ? !hasLongValueAhead(cursor) : !values.areWorthReadingAhead()) {
                    if (!next(cursor, costs)) {
                        return true;
                    }
                    last = cursor.key();
                    values.rows++;
                    if (!visitor.visit(last, cursor.valueLength(), values)) {
                        return false;
                    }
                }
                if (last != null) {
                    rest = descending ? rest.before(last) : rest.after(last);
                }
            }
        }
        return true;
    }

    /** Supplies the value of a cursor's row, and counts those that take a lookup each. */
    private final class Values implements Supplier<byte[]> {

        private final StoredCursor cursor;
        private long lookups;
        long rows;

        Values(StoredCursor cursor) {
            this.cursor = cursor;
        }

        @Override
        public byte[] get() {
            if (cursor.valueLength() > SHORT_BYTES_MAX) {
                return value(cursor);
            } else if (cursor.hasValue()) {
                return cursor.value();
            }
            lookups++;
            return value(cursor);
        }

        boolean areWorthReadingAhead() {
            return lookups >= LOOKUPS_MAX && 2 * lookups >= rows;
        }
    }

    /** Such a value must be charged before it is read, and the visitor may not want it. */
    private boolean hasLongValueAhead(StoredCursor cursor) {
        if (cursor.hasBuffered()) {
            return false;
        }
        costs.beforeDisk();
        int length = cursor.longValueAhead();
        costs.afterDisk();
        return length > 0;
    }

    private boolean scanInMemory(byte[] from, byte[] to, Order order, Visitor visitor) {
        try (StoredCursor cursor = keys.guardedRows(from, to, order, new Guard(costs))) {
            Supplier<byte[]> value = () -> valueInMemory(cursor);
            while (cursor.next()) {
                if (!visitor.visit(cursor.key(), cursor.valueLength(), value)) {
                    return false;
                }
            }
            return true;
        }
    }

    /** The lookup reads a newer state than the cursor. So its value counts only if the row is still the same. */
    private byte[] valueInMemory(StoredCursor cursor) {
        if (cursor.hasValue()) {
            return cursor.value();
        }
        Stored row = keys.row(cursor.key(), Integer.MAX_VALUE, true);
        byte[] value = row == null || row.isCold() || row.revision() != cursor.revision() ? null : row.value();
        return value != null ? value : value(cursor);
    }

    private record Guard(ReadCosts costs) implements ScanGuard {
        @Override
        public boolean avoidsDisk() {
            return true;
        }

        @Override
        public void beforeDisk() {
            costs.needThread();
        }

        @Override
        public void spend(int steps) {
            costs.spend(steps, 0);
        }
    }

    /** Shows a visitor the key or the pause at which a cursor stands. Returns whether it wants to go on. */
    public static boolean show(StoredCursor at, KeyVisitor visitor) {
        return at.isPause() ? visitor.pause(at.key()) : visitor.visit(at.key(), () -> Head.typeAt(at));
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
