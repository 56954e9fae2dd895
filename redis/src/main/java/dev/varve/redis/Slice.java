package dev.varve.redis;

import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.StoredValue;
import java.util.Arrays;
import java.util.List;

/**
 * Reads a short part of a string, which can then still be changed in place. Negative offsets count from its end, and
 * both are inclusive.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record Slice(byte[] key, long first, long last) implements Operation.OnKey {

    private static final int SHORT_BYTES = 4096;

    /** Returns whether a part is short, however long the string is. */
    static boolean isShort(long first, long last) {
        return (first < 0) == (last < 0) && last - first < SHORT_BYTES;
    }

    /** Returns a part of the first bytes of an array. */
    static byte[] part(byte[] value, int length, long first, long last) {
        if (first < 0 && last < 0 && first > last) {
            return new byte[0];
        }
        long from = Math.max(0, first < 0 ? length + first : first);
        long to = Math.min(length - 1L, Math.max(0, last < 0 ? length + last : last));
        return from > to ? new byte[0] : Arrays.copyOfRange(value, (int) from, (int) to + 1);
    }

    @Override
    public List<byte[]> changedKeys() {
        return List.of();
    }

    @Override
    public boolean returnsValue() {
        return true;
    }

    @Override
    public boolean onlyReads() {
        return true;
    }

    @Override
    public Result apply(KeyView view) {
        StoredValue found = view.borrow(key);
        if (found != null && !found.isString()) {
            return Result.wrongType(found.type());
        }
        byte[] part = found == null ? new byte[0] : part(found.bytes(), found.length(), first, last);
        view.hold(part.length);
        return new Result(null, 0, part);
    }
}
