package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.StoredValue;
import java.math.BigDecimal;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * {@code INCREX key [BYINT n | BYFLOAT x] [LBOUND min] [UBOUND max] [SATURATE] [EX | PX | EXAT | PXAT time | PERSIST]
 * [ENX]}. Whole numbers and fractions are both computed as exact decimals, and differ only in their limits.
 */
final class BoundedIncrement {

    private static final BigDecimal LONG_MAX = BigDecimal.valueOf(Long.MAX_VALUE);
    private static final BigDecimal LONG_MIN = BigDecimal.valueOf(Long.MIN_VALUE);

    /** The largest fraction that {@link Numbers} reads and writes, in the 17 digits of a double. */
    private static final BigDecimal FRACTION_MAX = new BigDecimal("9.9999999999999999e4931");

    /** Stands for the bound {@code inf}. No sum reaches it, and it has no text. */
    private static final BigDecimal INFINITY = new BigDecimal("1e4933");

    private final Call call;
    private @Nullable BigDecimal increment;
    private boolean isFraction;
    private boolean saturates;
    private boolean keepsDeadline;
    private final BigDecimal min;
    private final BigDecimal max;
    private final Expiry expiry;

    private BoundedIncrement(Call call) {
        this.call = call;
        int minIndex = 0;
        int maxIndex = 0;
        int time = 0;
        boolean persists = false;
        for (int i = 2; i < call.size(); i++) {
            boolean hasValue = i + 1 < call.size();
            if (hasValue && increment == null && (call.is(i, "BYINT") || call.is(i, "BYFLOAT"))) {
                isFraction = call.is(i, "BYFLOAT");
                increment = argument(++i, "Increment");
                if (isInfinite(increment)) {
                    throw new CommandException("ERR BYFLOAT increment cannot be Infinity");
                }
            } else if (hasValue && minIndex == 0 && call.is(i, "LBOUND")) {
                minIndex = ++i;
            } else if (hasValue && maxIndex == 0 && call.is(i, "UBOUND")) {
                maxIndex = ++i;
            } else if (!saturates && call.is(i, "SATURATE")) {
                saturates = true;
            } else if (!keepsDeadline && !persists && call.is(i, "ENX")) {
                keepsDeadline = true;
            } else if (time == 0 && !persists && !keepsDeadline && call.is(i, "PERSIST")) {
                persists = true;
            } else if (time == 0 && !persists && StringCommands.isTime(call, i, 0)) {
                time = i++;
            } else {
                throw CommandException.syntax();
            }
        }
        min = minIndex != 0 ? argument(minIndex, "LBOUND") : isFraction ? FRACTION_MAX.negate() : LONG_MIN;
        max = maxIndex != 0 ? argument(maxIndex, "UBOUND") : isFraction ? FRACTION_MAX : LONG_MAX;
        if (min.compareTo(max) > 0) {
            throw new CommandException("ERR LBOUND can't be greater than UBOUND");
        } else if (keepsDeadline && time == 0) {
            throw new CommandException("ERR ENX flag requires an expiration");
        }
        expiry = persists ? Expiry.NEVER : time == 0 ? Expiry.KEEP : StringCommands.expiry(call, time, "increx");
    }

    static void run(Call call, ReplyWriter out) {
        new BoundedIncrement(call).add(out);
    }

    private BigDecimal argument(int index, String name) {
        return number(call.bytes(index), name);
    }

    private BigDecimal number(byte[] text, String name) {
        if (!isFraction) {
            Long number = Numbers.parse(text);
            if (number == null) {
                throw new CommandException("ERR " + name + " is not an integer or out of range");
            }
            return BigDecimal.valueOf(number);
        } else if (StringCommands.isInfinite(text)) {
            return text[0] == '-' ? INFINITY.negate() : INFINITY;
        }
        BigDecimal number = Numbers.parseDecimal(text);
        if (number == null) {
            throw new CommandException("ERR " + name + " is not a valid float");
        }
        return number;
    }

    private static boolean isInfinite(BigDecimal number) {
        return number.abs().compareTo(INFINITY) == 0;
    }

    private void add(ReplyWriter out) {
        StoredValue present = call.view().get(call.key(1), Numbers.DECIMAL_CHARACTERS_MAX);
        if (present != null && !present.isString()) {
            throw CommandException.wrongType();
        }
        BigDecimal old = present == null ? BigDecimal.ZERO : number(present.bytes(), "value");
        if (isInfinite(old)) {
            throw new CommandException("ERR value cannot be Infinity");
        }
        BigDecimal sum = old.add(Objects.requireNonNullElse(increment, BigDecimal.ONE));
        BigDecimal bounded = sum.max(min).min(max);
        boolean applies = saturates || bounded.compareTo(sum) == 0;
        BigDecimal result = applies ? bounded : old;
        byte[] applied = text(result.subtract(old));
        byte[] value = text(result);
        call.view().spend(Math.max(sum.precision(), value.length)); // Long decimals are slow.
        if (applies) {
            store(value, present);
        }
        out.array(2);
        reply(value, out);
        reply(applied, out);
    }

    private byte[] text(BigDecimal number) {
        if (!isFraction) {
            if (number.compareTo(LONG_MIN) < 0 || number.compareTo(LONG_MAX) > 0) {
                throw new CommandException("ERR applied increment would overflow");
            }
            return Numbers.text(number.longValue());
        }
        byte[] text = Numbers.text(number);
        if (text == null) {
            throw new CommandException("ERR applied increment would be Infinity");
        }
        return text;
    }

    private void store(byte[] value, @Nullable StoredValue present) {
        KeyView view = call.view();
        long before = present == null ? 0 : present.deadlineMicros();
        Expiry change = keepsDeadline && before != 0 ? Expiry.KEEP : expiry;
        long deadline = change.deadline(before, view.times());
        boolean setsDeadline = deadline != 0 && change.kind() != Expiry.Kind.KEEP;
        if (setsDeadline && deadline <= view.times().clusterMicros()) {
            if (present != null) {
                view.delete(call.key(1));
                call.emit(KeyEvent.DEL, 1);
            }
            return;
        }
        view.put(call.key(1), value, deadline);
        call.emit(isFraction ? KeyEvent.INCRBYFLOAT : KeyEvent.INCRBY, 1);
        if (setsDeadline) {
            call.emit(KeyEvent.EXPIRE, 1);
        } else if (deadline != before) {
            call.emit(KeyEvent.PERSIST, 1);
        }
    }

    private void reply(byte[] number, ReplyWriter out) {
        if (!isFraction) {
            out.integer(Objects.requireNonNull(Numbers.parse(number)));
        } else if (out.isVersion3()) {
            out.decimal(Double.parseDouble(new String(number, ISO_8859_1)));
        } else {
            out.bulk(number);
        }
    }
}
