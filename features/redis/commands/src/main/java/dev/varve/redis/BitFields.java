package dev.varve.redis;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Numbers;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** {@code BITFIELD} and {@code BITFIELD_RO}: whole numbers of any width, at any bit of a string. */
final class BitFields {

    private enum Action {
        GET,
        SET,
        INCRBY
    }

    private enum Overflow {
        WRAP,
        SAT,
        FAIL
    }

    private record Field(boolean signed, int width, long offset) {

        long max() {
            return -1L >>> 1 >>> (Long.SIZE - 1 - (signed ? width - 1 : width));
        }

        long min() {
            return signed ? -max() - 1 : 0;
        }

        /** Keeps the lowest bits of a number. */
        long wrap(long number) {
            int unused = Long.SIZE - width;
            return signed ? (number << unused) >> unused : (number << unused) >>> unused;
        }

        int firstByte() {
            return (int) (offset >> 3);
        }

        int endByte() {
            return (int) Math.ceilDiv(offset + width, 8);
        }

        /** Returns the bytes that have the field, for {@link #get} and {@link #set}. */
        byte[] bytesIn(StringValue value) {
            return value.part(firstByte(), endByte() - firstByte());
        }

        long get(byte[] bytes) {
            long number = 0;
            for (int i = 0; i < width; i++) {
                number = (number << 1) | BitCommands.bit(bytes, (offset & 7) + i);
            }
            return wrap(number);
        }

        void set(byte[] bytes, long number) {
            for (int i = 0; i < width; i++) {
                BitCommands.setBit(bytes, (offset & 7) + i, (number >> (width - 1 - i)) & 1);
            }
        }
    }

    private record Step(Action action, Field field, long operand, Overflow overflow) {

        /** Returns the new number of the field, or null if it does not fit and must not change. */
        @Nullable
        Long result(long before) {
            long base = action == Action.SET ? 0 : before;
            long sum = base + operand;
            // Redis reads what SET puts into an unsigned field as unsigned, so a negative number is too high.
            boolean tooHigh = operand >= 0 ? base > field.max() - operand : action == Action.SET && !field.signed();
            boolean tooLow = operand < 0 && (sum < field.min() || sum > base);
            if (overflow == Overflow.WRAP || (!tooHigh && !tooLow)) {
                return field.wrap(sum);
            }
            return overflow == Overflow.FAIL ? null : tooHigh ? field.max() : field.min();
        }
    }

    /** Reading one field of a long string takes about as long as reading so many bytes of it in a row. */
    private static final int PART_BYTES = 16 << 10;

    private BitFields() {}

    static void run(Call call, ReplyWriter out, boolean readOnly) {
        List<Step> steps = steps(call);
        int length = 0;
        for (Step step : steps) {
            if (step.action() != Action.GET) {
                length = Math.max(length, step.field().endByte());
            }
        }
        if (readOnly && length > 0) {
            throw new CommandException("ERR BITFIELD_RO only supports the GET subcommand");
        }
        StringValue value = StringValue.open(call, 1);
        if (value.parts() != null && (long) steps.size() * PART_BYTES > 2L * value.length()) {
            value = StringValue.borrow(call, 1);
        }
        boolean existed = value.exists();
        boolean changed = length > value.length();
        if (changed) {
            value.write(call, length - 1, new byte[1]);
            value = StringValue.open(call, 1);
        }
        boolean stored = false;
        out.array(steps.size());
        for (Step step : steps) {
            byte[] bytes = step.field().bytesIn(value);
            long before = step.field().get(bytes);
            Long after = step.action() == Action.GET ? Long.valueOf(before) : step.result(before);
            if (after == null) {
                out.nil();
                continue;
            }
            if (after != before) {
                step.field().set(bytes, after);
                value.write(call, step.field().firstByte(), bytes);
                value = StringValue.open(call, 1);
                changed = true;
            }
            stored |= step.action() != Action.GET;
            out.integer(step.action() == Action.INCRBY ? after : before);
        }
        if (changed && (stored || !existed)) {
            call.emit(stored ? KeyEvent.SETBIT : KeyEvent.NEW, 1);
        }
    }

    private static List<Step> steps(Call call) {
        List<Step> steps = new ArrayList<>();
        Overflow overflow = Overflow.WRAP;
        for (int i = 2; i < call.size(); ) {
            call.view().spend(1);
            Action action = named(call, i, Action.values());
            int words = action == null ? 2 : action == Action.GET ? 3 : 4;
            if (i + words > call.size() || (action == null && !call.is(i, "OVERFLOW"))) {
                throw CommandException.syntax();
            }
            if (action == null) {
                overflow = named(call, i + 1, Overflow.values());
                if (overflow == null) {
                    throw new CommandException("ERR Invalid OVERFLOW type specified");
                }
            } else {
                Field field = field(call.bytes(i + 1), call.bytes(i + 2));
                steps.add(new Step(action, field, action == Action.GET ? 0 : call.number(i + 3), overflow));
            }
            i += words;
        }
        return steps;
    }

    private static <T extends Enum<T>> @Nullable T named(Call call, int index, T[] choices) {
        for (T choice : choices) {
            if (call.is(index, choice.name())) {
                return choice;
            }
        }
        return null;
    }

    private static Field field(byte[] type, byte[] offset) {
        boolean signed = type.length > 0 && type[0] == 'i';
        boolean unsigned = type.length > 0 && type[0] == 'u';
        Long width = signed || unsigned ? Numbers.parse(Arguments.numberIn(type, 1, type.length)) : null;
        if (width == null || width < 1 || width > (signed ? Long.SIZE : Long.SIZE - 1)) {
            throw new CommandException("ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not"
                    + " supported but i64 is.");
        }
        return new Field(signed, width.intValue(), BitCommands.offset(offset, width.intValue()));
    }
}
