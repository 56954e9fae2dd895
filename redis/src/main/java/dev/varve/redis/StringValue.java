package dev.varve.redis;

import dev.varve.commands.operations.StoredValue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A string that a command reads, and may change.
 *
 * @param bytes empty if the key does not exist. They must not be modified. Zeros may follow a borrowed string
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record StringValue(byte[] key, boolean exists, byte[] bytes, int length, long deadlineMicros) {

    /** A simple loop over so many bytes counts as one step of work. */
    static final int STEP_BYTES = 256;

    /**
     * Reads the key that an argument names.
     *
     * @throws CommandException if it holds a collection
     */
    static StringValue read(Call call, int index) {
        byte[] key = call.key(index);
        return of(key, call.view().get(key));
    }

    /** Like {@link #read}, but the bytes are valid only until the key is changed. */
    static StringValue borrow(Call call, int index) {
        byte[] key = call.key(index);
        return of(key, call.view().borrow(key));
    }

    private static StringValue of(byte[] key, @Nullable StoredValue value) {
        if (value == null) {
            return new StringValue(key, false, new byte[0], 0, 0);
        } else if (!value.isString()) {
            throw CommandException.wrongType();
        }
        return new StringValue(key, true, value.bytes(), value.length(), value.deadlineMicros());
    }

    /** Changes the string in place, after filling it up with zeros to at least this length. */
    void edit(Call call, long lengthMin, Consumer<byte[]> editor) {
        if (lengthMin > call.view().limits().valueBytesMax()) {
            throw new CommandException("ERR string exceeds maximum allowed size (--max-value-bytes)");
        }
        call.view().edit(key, (int) lengthMin, editor);
    }

    /** Sets the key, which keeps its deadline. */
    void replace(Call call, byte[] changed) {
        call.view().put(key, changed, deadlineMicros);
    }
}
