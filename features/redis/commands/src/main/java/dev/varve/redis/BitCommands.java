package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Numbers;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** The commands on the bits of a string. Bit 0 is the highest bit of the first byte. */
final class BitCommands {

    /** The bits of the longest string that Redis allows. */
    private static final long OFFSET_LIMIT = 1L << 32;

    private static final int RUN_BYTES = 1024;
    private static final byte[] ZEROS = new byte[RUN_BYTES];
    private static final byte[] ONES = new byte[RUN_BYTES];

    static {
        Arrays.fill(ONES, (byte) -1);
    }

    /** A range of bits, with both ends. It is empty if {@code first > last}. */
    private record Range(long first, long last) {

        /** Clips indexes to a string. Negative ones count from its end. */
        static Range of(long start, long end, int lengthBytes, boolean inBits) {
            long length = inBits ? 8L * lengthBytes : lengthBytes;
            long first = Math.min(Math.max(0, start < 0 ? start + length : start), length);
            long last = Math.min(Math.max(0, end < 0 ? end + length : end), length - 1);
            return inBits ? new Range(first, last) : new Range(8 * first, 8 * last + 7);
        }

        boolean isEmpty() {
            return first > last;
        }

        int firstByte() {
            return (int) (first >> 3);
        }

        int lastByte() {
            return (int) (last >> 3);
        }

        /** Returns the bits of a byte that belong to the range. */
        int mask(int index) {
            int mask = index == firstByte() ? 0xff >> (first & 7) : 0xff;
            return index == lastByte() ? mask & (0xff << (7 - (last & 7))) : mask;
        }
    }

    private BitCommands() {}

    static Family family() {
        return new Family("bitmap")
                .write("setbit", 4, Keys.FIRST, BitCommands::setbit, DENY_OOM)
                .read("getbit", 3, Keys.FIRST, BitCommands::getbit, FAST)
                .read("bitcount", -2, Keys.FIRST, BitCommands::bitcount)
                .read("bitpos", -3, Keys.FIRST, BitCommands::bitpos)
                .write("bitop", -4, Keys.range(2, -1, 1).changingFirst(), BitOperation::run, DENY_OOM)
                .write("bitfield", -2, Keys.FIRST, (call, out) -> BitFields.run(call, out, false), DENY_OOM)
                .read("bitfield_ro", -2, Keys.FIRST, (call, out) -> BitFields.run(call, out, true), FAST);
    }

    /**
     * Returns the offset of a bit.
     *
     * @param width the bits of a field, if {@code #n} may stand for the n-th field; otherwise 0
     */
    static long offset(byte[] text, int width) {
        boolean counted = width > 0 && text.length > 0 && text[0] == '#';
        Long number = Numbers.parse(counted ? Arguments.numberIn(text, 1, text.length) : text);
        int unit = counted ? width : 1;
        if (number == null || number < 0 || number > (OFFSET_LIMIT - 1) / unit) {
            throw new CommandException("ERR bit offset is not an integer or out of range");
        }
        return number * unit;
    }

    static int bit(byte[] bytes, long offset) {
        return (bytes[(int) (offset >> 3)] >> (7 - (offset & 7))) & 1;
    }

    static void setBit(byte[] bytes, long offset, long bit) {
        if (bit(bytes, offset) != bit) {
            bytes[(int) (offset >> 3)] ^= (byte) (0x80 >> (offset & 7));
        }
    }

    private static void setbit(Call call, ReplyWriter out) {
        long offset = offset(call.bytes(2), 0);
        Long bit = Numbers.parse(call.bytes(3));
        if (bit == null || (bit != 0 && bit != 1)) {
            throw new CommandException("ERR bit is not an integer or out of range");
        }
        StringValue value = StringValue.open(call, 1);
        int index = (int) (offset >> 3);
        byte[] part = value.part(index, 1);
        int before = bit(part, offset & 7);
        if (before != bit || index >= value.length()) {
            setBit(part, offset & 7, bit);
            value.write(call, index, part);
            call.emit(KeyEvent.SETBIT, 1);
        }
        out.integer(before);
    }

    private static void getbit(Call call, ReplyWriter out) {
        long offset = offset(call.bytes(2), 0);
        out.integer(bit(StringValue.open(call, 1).part((int) (offset >> 3), 1), offset & 7));
    }

    private static boolean isInBits(Call call, int index) {
        if (index < call.size() && !call.is(index, "BIT") && !call.is(index, "BYTE")) {
            throw CommandException.syntax();
        }
        return index < call.size() && call.is(index, "BIT");
    }

    private static void bitcount(Call call, ReplyWriter out) {
        if (call.size() == 3 || call.size() > 5) {
            throw CommandException.syntax();
        }
        long start = call.size() > 2 ? call.number(2) : 0;
        long end = call.size() > 2 ? call.number(3) : -1;
        boolean inBits = isInBits(call, 4);
        StringValue value = StringValue.open(call, 1);
        Range range = Range.of(start, end, value.length(), inBits);
        long[] count = {0};
        if ((start >= 0 || end >= start) && !range.isEmpty()) {
            value.scan(call, range.firstByte(), range.lastByte() + 1, (offset, bytes, from, to) -> {
                count[0] += ones(range, offset, bytes, from, to);
                return true;
            });
        }
        out.integer(count[0]);
    }

    /** Counts a piece of a string by words. Only its first and its last byte can have bits outside the range. */
    private static long ones(Range range, int offset, byte[] bytes, int from, int to) {
        ByteBuffer words = ByteBuffer.wrap(bytes);
        long ones = 0;
        int i = from;
        while (i < to) {
            if (i > from && to - i > Long.BYTES) {
                ones += Long.bitCount(words.getLong(i));
                i += Long.BYTES;
            } else {
                ones += Integer.bitCount(bytes[i] & range.mask(offset + (i - from)));
                i++;
            }
        }
        return ones;
    }

    private static void bitpos(Call call, ReplyWriter out) {
        long bit = call.number(2);
        if (bit != 0 && bit != 1) {
            throw new CommandException("ERR The bit argument must be 1 or 0.");
        }
        if (call.size() > 6) {
            throw CommandException.syntax();
        }
        long start = call.size() > 3 ? call.number(3) : 0;
        boolean inBits = isInBits(call, 5);
        boolean hasEnd = call.size() > 4;
        long end = hasEnd ? call.number(4) : -1;
        StringValue value = StringValue.open(call, 1);
        if (!value.exists()) {
            out.integer(bit == 1 ? -1 : 0);
            return;
        }
        Range range = Range.of(start, end, value.length(), inBits);
        if (range.isEmpty()) {
            out.integer(-1);
            return;
        }
        long found = position(call, value, range, bit == 1);
        out.integer(found <= range.last() || (bit == 0 && !hasEnd) ? found : -1); // Zeros follow the end of a string.
    }

    /** Returns the offset of the first 1 or 0 in a range. If it has none, returns the offset after the range. */
    private static long position(Call call, StringValue value, Range range, boolean one) {
        long[] found = {one ? range.last() + 1 : range.first()}; // The result if only zeros follow.
        value.scan(call, range.firstByte(), range.lastByte() + 1, (offset, bytes, from, to) -> {
            if (found[0] < 8L * offset) {
                return false;
            }
            for (int i = from; i < to; i = skip(bytes, i + 1, to, one ? ZEROS : ONES)) {
                int index = offset + (i - from);
                int matching = (one ? bytes[i] : ~bytes[i]) & range.mask(index);
                if (matching != 0) {
                    found[0] = 8L * index + Integer.numberOfLeadingZeros(matching << 24);
                    return false;
                }
            }
            found[0] = Math.max(found[0], 8L * (offset + (to - from)));
            return true;
        });
        return Math.min(found[0], range.last() + 1);
    }

    /** Returns the index of the first byte that differs from a run of equal ones. It looks at most that far. */
    private static int skip(byte[] bytes, int from, int to, byte[] run) {
        int length = Math.min(to - from, run.length);
        int equal = Arrays.mismatch(bytes, from, from + length, run, 0, length);
        return from + (equal < 0 ? length : equal);
    }
}
