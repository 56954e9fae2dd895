package dev.varve.sequencer.operations;

import dev.varve.storage.StoreException;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A long string whose bytes are {@link Rows}, so that a small edit reads and writes one chunk. Missing chunks are
 * zeros, and {@link Chunks} encodes the others. Numbers are big-endian.
 *
 * <pre>
 * fields = length:u64 shift:u8
 * row    = 01 index:u32  ->  the 2^shift bytes, from the offset index * 2^shift on
 * </pre>
 */
public record ChunkedString(Rows rows) {

    private static final byte CHUNK = 1;
    private static final int FIELDS_BYTES = Long.BYTES + 1;
    private static final int SHIFT_MAX = 16;

    /** A read looks up at most this many chunks one by one. A cursor would take it to a thread of the read pool. */
    private static final int LOOKUPS_MAX = 16;

    private static final byte[] NOTHING = {};

    /** Receives the stored stretches of a string. */
    @FunctionalInterface
    public interface Visitor {

        /**
         * Returns whether to go on. The stretch is {@code bytes[from]} to {@code bytes[to - 1]}, and is not empty.
         *
         * @param offset where {@code bytes[from]} stands in the string
         * @param bytes must not be modified. In a write, they are valid only until the string is changed
         */
        boolean visit(int offset, byte[] bytes, int from, int to);
    }

    /** Returns the fields of the head of a string whose chunks have {@code 2^shift} bytes. */
    public static byte[] fields(int length, int shift) {
        return ByteBuffer.allocate(FIELDS_BYTES)
                .putLong(length)
                .put((byte) shift)
                .array();
    }

    /**
     * Returns the length of a string from the fields of its head.
     *
     * @throws IllegalArgumentException if the fields are malformed
     */
    public static int length(byte[] fields) {
        long length = fields.length == FIELDS_BYTES ? ByteBuffer.wrap(fields).getLong() : -1;
        if (length < 0 || length > Integer.MAX_VALUE || Byte.toUnsignedInt(fields[Long.BYTES]) > SHIFT_MAX) {
            throw new IllegalArgumentException("the length or the chunk size of the string is invalid");
        }
        return (int) length;
    }

    /** Returns whether a key is short enough to have chunks. */
    public static boolean allowsKey(byte[] key) {
        return key.length <= RowKeys.KEY_BYTES_MAX;
    }

    /** Returns the suffix of a chunk's row. */
    public static byte[] suffix(int index) {
        return ByteBuffer.allocate(1 + Integer.BYTES).put(CHUNK).putInt(index).array();
    }

    /** Returns the row for a chunk, which is a part of an array. An empty result needs no row. */
    public static byte[] withoutEndZeros(byte[] bytes, int from, int to) {
        return Arrays.copyOfRange(bytes, from, Chunks.endOfData(bytes, from, to));
    }

    public int length() {
        return length(rows.fields());
    }

    private int shift() {
        return rows.fields()[Long.BYTES];
    }

    // ---- Reading ----

    /** Refuses a command that needs more bytes of a string in memory than a value may have. */
    public static void requireWithin(ValueLimits limits, int bytes) {
        if (bytes > limits.valueBytesMax()) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the command needs " + bytes + " bytes of a string in memory, the limit is "
                            + limits.valueBytesMax() + " (--max-value-bytes, which grows with --memory); read the"
                            + " string in parts, or with a single GET outside of scripts and transactions");
        }
    }

    /**
     * Refuses a command that needs a longer string as one array than the node has memory for. Without a limit for that
     * memory, as in an embedded store, the limit for values holds.
     */
    @SuppressWarnings("exports") // Only modules that may use the allocator call it.
    public static void requireWhole(ValueLimits limits, Allocator allocator, int bytes) {
        long bytesMax = allocator.sureBytes(Purpose.WORK) / 2 - Allocator.LARGE_BYTES; // The reply may be a copy.
        if (!allocator.isLimited() || bytesMax <= limits.valueBytesMax()) {
            requireWithin(limits, bytes);
        } else if (bytes > bytesMax) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the command needs " + bytes + " bytes of a string in memory, the limit is " + bytesMax
                            + " (at least --max-value-bytes, and it grows with --memory); read the string in parts, or"
                            + " with a single GET outside of scripts and transactions");
        }
    }

    /** Returns a new array with a part of the string. Zeros follow the string's end. */
    public byte[] read(int offset, int length) {
        byte[] part = new byte[length];
        scan(offset, offset + length, Chunks.copyingInto(part, offset));
        return part;
    }

    /** Returns whether the string has exactly these bytes. It holds one chunk at a time. */
    public boolean matches(byte[] value) {
        if (value.length != length()) {
            return false;
        }
        int[] equalBytes = {0};
        scan(0, value.length, (at, bytes, from, to) -> {
            boolean isEqual = Chunks.endOfData(value, equalBytes[0], at) == equalBytes[0]
                    && Arrays.equals(bytes, from, to, value, at, at + to - from);
            equalBytes[0] = isEqual ? at + to - from : -1;
            return isEqual;
        });
        return equalBytes[0] >= 0 && Chunks.endOfData(value, equalBytes[0], value.length) == equalBytes[0];
    }

    /** Visits the stored bytes from one offset (inclusive) to another (exclusive), in order. All others are zeros. */
    public void scan(int from, int to, Visitor visitor) {
        int end = Math.min(to, length());
        if (from >= end) {
            return;
        }
        int first = from >> shift();
        int last = (end - 1) >> shift();
        if (last - first >= LOOKUPS_MAX) {
            rows.scan(
                    suffix(first),
                    suffix(last + 1),
                    false,
                    row -> visit(ByteBuffer.wrap(row.suffix()).getInt(1), row.value(), from, end, visitor));
            return;
        }
        for (int index = first; index <= last; index++) {
            byte[] suffix = suffix(index);
            byte[] draft = rows.draft(suffix);
            if (!visit(index, draft == null ? rows.get(suffix) : draft, from, end, visitor)) {
                return;
            }
        }
    }

    /** Returns the offset of the first stored byte from an offset on, or the length if only zeros follow. */
    public int nextStored(int from) {
        int[] found = {length()};
        scan(from, length(), (at, _, _, _) -> {
            found[0] = at;
            return false;
        });
        return found[0];
    }

    private boolean visit(int index, byte @Nullable [] chunk, int from, int to, Visitor visitor) {
        int start = index << shift();
        return chunk == null || Chunks.visit(chunk, start, Math.max(0, from - start), to - start, visitor);
    }

    // ---- Changing ----

    /** Fills up a shorter string with zeros. The caller has checked the limit for strings. */
    public void extend(int lengthMin) {
        rows.setFields(fields(Math.max(length(), lengthMin), shift()));
    }

    /** Overwrites a part of the string, which grows if it is shorter. The caller has checked the limit for strings. */
    public void write(int offset, byte[] bytes) {
        write(offset, bytes, 0, bytes.length);
    }

    /** Like {@link #write(int, byte[])}, for a part of an array. The bytes are copied. */
    public void write(int offset, byte[] bytes, int from, int to) {
        int formerLength = length();
        int chunkBytes = 1 << shift();
        extend(offset + (to - from));
        for (int next = from; next < to; ) {
            int at = offset + (next - from);
            int within = at & (chunkBytes - 1);
            int end = next + Math.min(to - next, chunkBytes - within);
            byte[] suffix = suffix(at >> shift());
            byte[] draft = rows.draft(suffix);
            if (draft == null || !Chunks.editInPlace(draft, within, bytes, next, end)) {
                replace(suffix, at - within < formerLength ? rows.get(suffix) : null, within, bytes, next, end);
            }
            next = end;
        }
    }

    /** Sets a chunk to an edited copy of its former bytes. */
    private void replace(byte[] suffix, byte @Nullable [] former, int within, byte[] bytes, int from, int to) {
        byte[] base = former == null ? NOTHING : former;
        byte[] chunk = Chunks.edited(base, within, bytes, from, to);
        if (Arrays.equals(chunk, base)) {
            return;
        } else if (former == null) {
            rows.add(suffix, chunk);
        } else if (chunk.length == 0) {
            rows.remove(suffix, former.length);
        } else {
            rows.replace(suffix, former.length, chunk);
        }
    }
}
