package dev.varve.redis.types;

import dev.varve.commands.operations.Rows;
import dev.varve.commands.operations.Rows.Row;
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

    /** Sets a field, and returns whether it is new. */
    public boolean put(byte[] name, byte[] value) {
        byte[] stored = value;
        if (Names.isLong(name)) {
            stored = ByteBuffer.allocate(Integer.BYTES + name.length + value.length)
                    .putInt(name.length)
                    .put(name)
                    .put(value)
                    .array();
        }
        return rows.put(Names.suffix(name), stored);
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
