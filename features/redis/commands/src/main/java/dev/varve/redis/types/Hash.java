package dev.varve.redis.types;

import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** A hash: one row for each field. The value of a field with a long name begins with that name and its length. */
public final class Hash extends NamedCollection {

    public Hash(Rows rows) {
        super(rows);
    }

    /** Returns the value of a field, or null. */
    public byte @Nullable [] get(byte[] name) {
        byte[] stored = rows.get(Names.suffix(name));
        return stored == null || !Names.isLong(name) ? stored : behindName(stored);
    }

    /** Returns the length of a field's value, or 0 if there is no such field. */
    public int length(byte[] name) {
        int stored = rows.length(Names.suffix(name));
        return Math.max(0, Names.isLong(name) ? stored - Integer.BYTES - name.length : stored);
    }

    /** Sets a field without a deadline, and returns whether it is new. */
    public boolean put(byte[] name, byte[] value) {
        return rows.put(Names.suffix(name), stored(name, value));
    }

    /** Sets a field, which keeps its deadline. */
    public void update(byte[] name, byte[] value) {
        if (rows instanceof HashRows expiring) {
            expiring.update(Names.suffix(name), stored(name, value));
        } else {
            put(name, value);
        }
    }

    private static byte[] stored(byte[] name, byte[] value) {
        if (!Names.isLong(name)) {
            return value;
        }
        return ByteBuffer.allocate(Integer.BYTES + name.length + value.length)
                .putInt(name.length)
                .put(name)
                .put(value)
                .array();
    }

    /** Returns the deadline of a field, or null. */
    public @Nullable Deadline deadline(byte[] name) {
        return rows instanceof HashRows expiring ? expiring.deadline(Names.suffix(name)) : null;
    }

    /** See {@link HashRows#setDeadline}. The hash must have been opened on such rows. */
    public boolean setDeadline(byte[] name, @Nullable Deadline deadline) {
        return ((HashRows) rows).setDeadline(Names.suffix(name), deadline);
    }

    @Override
    public byte[] name(Row row) {
        return nameOf(row);
    }

    /** Returns the name of the field that a visited row stands for. */
    public static byte[] nameOf(Row row) {
        if (!Names.isLongIn(row.suffix())) {
            return Names.in(row.suffix());
        }
        byte[] stored = row.value();
        return Arrays.copyOfRange(stored, Integer.BYTES, endOfName(stored));
    }

    /** Returns the value of the field that a visited row stands for. */
    public static byte[] value(Row row) {
        return Names.isLongIn(row.suffix()) ? behindName(row.value()) : row.value();
    }

    private static byte[] behindName(byte[] stored) {
        return Arrays.copyOfRange(stored, endOfName(stored), stored.length);
    }

    private static int endOfName(byte[] stored) {
        return Integer.BYTES + ByteBuffer.wrap(stored).getInt();
    }
}
