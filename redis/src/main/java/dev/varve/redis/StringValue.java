package dev.varve.redis;

import dev.varve.commands.operations.StoredValue;

/**
 * A string that a command reads as a whole, and may replace.
 *
 * @param bytes empty if the key does not exist. Nobody may modify them
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record StringValue(byte[] key, boolean exists, byte[] bytes, long deadlineMicros) {

    /** A simple loop over so many bytes counts as one step of work. */
    static final int STEP_BYTES = 256;

    /**
     * Reads the key that an argument names.
     *
     * @throws CommandException if it holds a collection
     */
    static StringValue read(Call call, int index) {
        byte[] key = call.key(index);
        StoredValue value = call.view().get(key);
        if (value == null) {
            return new StringValue(key, false, new byte[0], 0);
        } else if (!value.isString()) {
            throw CommandException.wrongType();
        }
        return new StringValue(key, true, value.bytes(), value.deadlineMicros());
    }

    /** Returns a copy to change, filled up with zeros to at least this length. */
    byte[] copy(Call call, long lengthMin) {
        if (lengthMin > call.view().limits().valueBytesMax()) {
            throw new CommandException("ERR string exceeds maximum allowed size (--max-value-bytes)");
        }
        return call.view().copy(bytes, Math.max(bytes.length, (int) lengthMin));
    }

    /** Sets the key, which keeps its deadline. */
    void replace(Call call, byte[] changed) {
        call.view().put(key, changed, deadlineMicros);
    }
}
