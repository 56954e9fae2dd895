package dev.varve.redis;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.storage.StoredKeys;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A string that a command reads, and may change.
 *
 * @param bytes empty if the key does not exist. They must not be modified. Zeros may follow a borrowed string
 * @param chunks null unless a borrowed string is chunked. It then has no bytes
 * @param parts null unless an {@linkplain #open opened} string is plain and long. It then has no bytes either
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record StringValue(
        byte[] key,
        boolean exists,
        byte[] bytes,
        @Nullable ChunkedString chunks,
        @Nullable KeyView parts,
        int length,
        long deadlineMicros) {

    /** A simple loop over so many bytes counts as one step of work. */
    static final int STEP_BYTES = 256;

    /** A scan reads so many bytes of a long plain string at a time. */
    private static final int SCAN_BYTES = 64 << 10;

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

    /** Like {@link #borrow}, but reads only the parts of a long string that are needed, while the key keeps it. */
    static StringValue open(Call call, int index) {
        byte[] key = call.key(index);
        return of(call.view(), key, call.view().borrow(key, StoredKeys.WHOLE_BYTES_MAX));
    }

    static StringValue of(KeyView view, byte[] key, @Nullable StoredValue value) {
        if (value == null) {
            return new StringValue(key, false, new byte[0], null, null, 0, 0);
        } else if (!value.isString()) {
            throw CommandException.wrongType();
        }
        ChunkedString chunks = value.isChunked() ? view.chunks(key) : null;
        KeyView parts = value.isPlain() && !value.hasBytes() ? view : null;
        return new StringValue(key, true, value.bytes(), chunks, parts, value.length(), value.deadlineMicros());
    }

    /** Returns a new array with a part of the string. Zeros follow the string's end. */
    byte[] part(int offset, int partLength) {
        if (chunks != null) {
            return chunks.read(offset, partLength);
        } else if (offset >= length || partLength == 0) {
            return new byte[partLength];
        } else if (parts == null) {
            return Arrays.copyOfRange(bytes, offset, offset + partLength);
        }
        byte[] part = parts.part(key, offset, Math.min(length, offset + partLength));
        return part.length == partLength ? part : Arrays.copyOf(part, partLength);
    }

    /** Visits the stored bytes of a part that lies within the string, and is not empty. All others are zeros. */
    void scan(Call call, int from, int to, ChunkedString.Visitor visitor) {
        if (chunks != null) {
            chunks.scan(from, to, visitor);
        } else if (parts != null) {
            for (int at = from; at < to; ) {
                byte[] part = parts.part(key, at, at + Math.min(to - at, SCAN_BYTES - at % SCAN_BYTES));
                at = visitor.visit(at, part, 0, part.length) ? at + part.length : to;
            }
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
