package dev.varve.redis;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A string that a command reads, and may change.
 *
 * @param bytes empty if the key does not exist. They must not be modified. Zeros may follow a borrowed string
 * @param chunks null unless a borrowed string is chunked. It then has no bytes
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record StringValue(
        byte[] key, boolean exists, byte[] bytes, @Nullable ChunkedString chunks, int length, long deadlineMicros) {

    /** A simple loop over so many bytes counts as one step of work. */
    static final int STEP_BYTES = 256;

    /**
     * Reads the key that an argument names.
     *
     * @throws CommandException if it holds a collection
     */
    static StringValue read(Call call, int index) {
        byte[] key = call.key(index);
        return of(call.view(), key, call.view().get(key));
    }

    /** Like {@link #read}, for {@link #part} and {@link #scan}. The result is valid until the key is edited. */
    static StringValue borrow(Call call, int index) {
        byte[] key = call.key(index);
        return of(call.view(), key, call.view().borrow(key));
    }

    static StringValue of(KeyView view, byte[] key, @Nullable StoredValue value) {
        if (value == null) {
            return new StringValue(key, false, new byte[0], null, 0, 0);
        } else if (!value.isString()) {
            throw CommandException.wrongType();
        }
        ChunkedString chunks = value.isChunked() ? view.chunks(key) : null;
        return new StringValue(key, true, value.bytes(), chunks, value.length(), value.deadlineMicros());
    }

    /** Returns a new array with a part of the string. Zeros follow the string's end. */
    byte[] part(int offset, int partLength) {
        if (chunks != null) {
            return chunks.read(offset, partLength);
        }
        return offset < length ? Arrays.copyOfRange(bytes, offset, offset + partLength) : new byte[partLength];
    }

    /** Visits the stored bytes of a part that lies within the string, and is not empty. All others are zeros. */
    void scan(Call call, int from, int to, ChunkedString.Visitor visitor) {
        if (chunks != null) {
            chunks.scan(from, to, visitor);
        } else {
            call.view().spend((to - from) / STEP_BYTES);
            visitor.visit(from, bytes, from, to);
        }
    }

    /** Overwrites a part of the string, after filling it up with zeros. */
    void write(Call call, int offset, byte[] part) {
        if (offset + part.length > Math.max(length, call.view().limits().stringBytesMax())) {
            throw new CommandException(Plan.text(Result.Failure.TOO_LARGE));
        }
        call.view().write(key, offset, part);
    }

    /** Sets the key, which keeps its deadline. */
    void replace(Call call, byte[] changed) {
        call.view().put(key, changed, deadlineMicros);
    }
}
