package dev.varve.redis;

import java.io.ByteArrayOutputStream;
import org.jspecify.annotations.Nullable;

/** A cursor over the runs of equal registers in a sparse {@link HyperLogLog}. The string may be damaged. */
final class SparseRuns {

    private static final int SHORT_ZERO_RUN_MAX = 64;

    private final byte[] string;

    /** Where the bytes of the current run begin and end. */
    private int from;

    private int to = HyperLogLog.HEADER_BYTES;

    /** The first register of the current run. */
    int first;

    /** The register after the current run. */
    int end;

    int value;

    SparseRuns(byte[] string) {
        this.string = string;
    }

    static CommandException damaged() {
        return new CommandException("INVALIDOBJ Corrupted HLL object detected");
    }

    /** Encodes a run, unless it is empty. */
    static void write(ByteArrayOutputStream out, int value, int length) {
        if (length == 0) {
            return;
        }
        if (value > 0) {
            out.write(0x80 | (value - 1) << 2 | (length - 1));
        } else if (length > SHORT_ZERO_RUN_MAX) {
            out.write(0x40 | (length - 1) >> 8);
            out.write(length - 1);
        } else {
            out.write(length - 1);
        }
    }

    /** Moves to the next run. Returns false after the last register, or the last whole run. */
    boolean next() {
        if (to == string.length || end >= HyperLogLog.REGISTERS) {
            return false;
        }
        int code = string[to] & 0xff;
        boolean twoBytes = code >> 6 == 1;
        if (twoBytes && to + 1 == string.length) {
            return false;
        }
        from = to;
        to += twoBytes ? 2 : 1;
        first = end;
        end += 1 + (twoBytes ? (code & 0x3f) << 8 | (string[from + 1] & 0xff) : code < 0x80 ? code : code & 3);
        value = code < 0x80 ? 0 : ((code >> 2) & 0x1f) + 1;
        return true;
    }

    /** Returns whether the runs so far are all registers, and the whole string. */
    boolean wereComplete() {
        return end == HyperLogLog.REGISTERS && to == string.length;
    }

    /** Moves to the end, and returns whether the runs {@link #wereComplete}. */
    boolean skipAll() {
        return seek(HyperLogLog.REGISTERS - 1) && wereComplete();
    }

    private boolean seek(int index) {
        while (end <= index) {
            if (!next()) {
                return false;
            }
        }
        return true;
    }

    /**
     * Returns a copy of the string in which a register has a higher value; null if the register is not lower.
     *
     * @throws CommandException if no run has the register
     */
    byte @Nullable [] raise(int index, int rank) {
        if (!seek(index)) {
            throw damaged();
        } else if (value >= rank) {
            return null;
        }
        ByteArrayOutputStream out = new ByteArrayOutputStream(string.length + 3);
        out.write(string, 0, from);
        write(out, value, index - first);
        write(out, rank, 1);
        write(out, value, end - index - 1);
        out.write(string, to, string.length - to);
        return out.toByteArray();
    }
}
