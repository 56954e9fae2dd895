package dev.varve.sequencer.operations;

import java.util.Arrays;

/**
 * Reads and edits the rows of a {@link ChunkedString}. The last byte tells their two forms apart. An empty array stands
 * for a missing row.
 *
 * <pre>
 * dense  = byte* nonzero:u8                 the chunk without the zeros at its end
 * sparse = (offset:u16 nonzero:u8)+ 0:u8    its other bytes are zeros; the offsets ascend
 * </pre>
 *
 * A new chunk is sparse as long as that form is not longer. A dense chunk stays dense.
 */
final class Chunks {

    private static final int ENTRY_BYTES = 3;

    private Chunks() {}

    /** Returns the index after the last byte of a part that is not zero, or the start of the part. */
    static int endOfData(byte[] bytes, int from, int to) {
        int end = to;
        while (end > from && bytes[end - 1] == 0) {
            end--;
        }
        return end;
    }

    private static boolean isDense(byte[] row) {
        return row.length > 0 && row[row.length - 1] != 0;
    }

    private static int offsetAt(byte[] sparse, int entry) {
        return (sparse[entry] & 0xff) << 8 | (sparse[entry + 1] & 0xff);
    }

    /** Returns the index of the first entry that is not below an offset, or the end of the entries. */
    private static int seek(byte[] sparse, int offset) {
        int low = 0;
        int high = sparse.length / ENTRY_BYTES;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (offsetAt(sparse, middle * ENTRY_BYTES) < offset) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low * ENTRY_BYTES;
    }

    /**
     * Visits the stored bytes between two offsets in the chunk. Returns whether the visitor wants to go on.
     *
     * @param start where the chunk begins in its string
     */
    static boolean visit(byte[] row, int start, int from, int to, ChunkedString.Visitor visitor) {
        if (isDense(row)) {
            return from >= row.length || visitor.visit(start + from, row, from, Math.min(row.length, to));
        }
        for (int entry = seek(row, from), end = seek(row, to); entry < end; entry += ENTRY_BYTES) {
            if (!visitor.visit(start + offsetAt(row, entry), row, entry + 2, entry + ENTRY_BYTES)) {
                return false;
            }
        }
        return true;
    }

    /** Overwrites a part of a row if that keeps its length. Returns false, and changes nothing, otherwise. */
    static boolean editInPlace(byte[] row, int offset, byte[] bytes, int from, int to) {
        int end = offset + (to - from);
        boolean fits = isDense(row) && (end < row.length || (end == row.length && bytes[to - 1] != 0));
        if (fits) {
            System.arraycopy(bytes, from, row, offset, to - from);
        }
        return fits;
    }

    /** Returns a new row, in which a part of an array has replaced the bytes from an offset on. */
    static byte[] edited(byte[] row, int offset, byte[] bytes, int from, int to) {
        if (isDense(row)) {
            return dense(row, row.length, offset, bytes, from, to);
        }
        int entriesEnd = Math.max(0, row.length - 1);
        int before = seek(row, offset);
        int after = seek(row, offset + (to - from));
        int size = before + (entriesEnd - after) + 1;
        int dataEnd = endOfData(bytes, from, to);
        for (int i = from; i < dataEnd; i++) {
            size += bytes[i] == 0 ? 0 : ENTRY_BYTES;
        }
        int length = entriesEnd == 0 ? 0 : offsetAt(row, entriesEnd - ENTRY_BYTES) + 1;
        if (size == 1) {
            return new byte[0];
        } else if (size > Math.max(length, offset + (dataEnd - from))) {
            return dense(row, length, offset, bytes, from, to);
        }
        byte[] sparse = new byte[size];
        System.arraycopy(row, 0, sparse, 0, before);
        int next = before;
        for (int i = from; i < dataEnd; i++) {
            if (bytes[i] != 0) {
                sparse[next++] = (byte) ((offset + (i - from)) >> 8);
                sparse[next++] = (byte) (offset + (i - from));
                sparse[next++] = bytes[i];
            }
        }
        System.arraycopy(row, after, sparse, next, entriesEnd - after);
        return sparse;
    }

    /** @param length the offset after the last byte that the row stores */
    private static byte[] dense(byte[] row, int length, int offset, byte[] bytes, int from, int to) {
        byte[] chunk = new byte[Math.max(length, offset + (to - from))];
        visit(row, 0, 0, length, copyingInto(chunk, 0));
        System.arraycopy(bytes, from, chunk, offset, to - from);
        return isDense(chunk) ? chunk : Arrays.copyOf(chunk, endOfData(chunk, 0, chunk.length));
    }

    /** Returns a visitor that fills an array, whose first byte stands for an offset. */
    static ChunkedString.Visitor copyingInto(byte[] part, int offset) {
        return (at, bytes, from, to) -> {
            System.arraycopy(bytes, from, part, at - offset, to - from);
            return true;
        };
    }
}
