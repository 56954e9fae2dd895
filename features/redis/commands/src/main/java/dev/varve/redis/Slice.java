package dev.varve.redis;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.NumberedRead;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import java.util.List;

/**
 * Reads a part of a string, which can then still be changed in place. Negative offsets count from its end, and
 * both are inclusive.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Slice(byte[] key, long first, long last) implements NumberedRead {

    static final byte KIND = 3;

    @Override
    public byte kind() {
        return KIND;
    }

    @Override
    public long second() {
        return last;
    }

    /** Returns where the part begins in a string of this length. */
    public int offset(int length) {
        return Math.clamp(first < 0 ? length + first : first, 0, length);
    }

    /** Returns the size of the part in a string of this length. */
    public int size(int length) {
        long end = Math.min(length - 1L, Math.max(0, last < 0 ? length + last : last)) + 1;
        return first < 0 && last < 0 && first > last ? 0 : (int) Math.max(0, end - offset(length));
    }

    /** Copies the part out of a whole string. */
    byte[] of(byte[] value) {
        return Arrays.copyOfRange(value, offset(value.length), offset(value.length) + size(value.length));
    }

    @Override
    public List<byte[]> changedKeys() {
        return List.of();
    }

    /** Returns no key, so that nobody loads or reserves the whole string in advance. */
    @Override
    public List<byte[]> keysWithValue() {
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
        StoredValue found = view.borrow(key, StoredKeys.WHOLE_BYTES_MAX);
        if (found != null && !found.isString()) {
            return Result.wrongType(found.type());
        }
        StringValue value = StringValue.of(view, key, found);
        int size = size(value.length());
        if (value.chunks() != null) {
            ChunkedString.requireWithin(view.limits(), size);
        }
        view.hold(size);
        return new Result(null, 0, value.part(offset(value.length()), size));
    }
}
