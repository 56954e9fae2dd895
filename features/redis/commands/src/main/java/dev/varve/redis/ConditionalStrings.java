package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Operation.Set.Only;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** The commands of Redis 8 and Valkey 9 that change strings under a condition, and {@code DIGEST}. */
final class ConditionalStrings {

    /** A {@code SET} with a condition that {@link Operation.Set} lacks. It travels to the leader as a call. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record SetIf(Operation.Set set, ValueCondition condition, byte[] argument) implements Operation.OnKey {

        @Override
        public byte[] key() {
            return set.key();
        }

        @Override
        public boolean returnsValue() {
            return set.returnsValue();
        }

        @Override
        public long sizeBytes() {
            return set.sizeBytes();
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue present = view.get(key());
            if (present != null && !present.isString()) {
                return Result.wrongType(present.type());
            }
            byte[] value = present == null ? null : present.bytes();
            return condition.holds(view, value, argument)
                    ? set.apply(view)
                    : new Result(null, 0, set.returnsOld() ? value : null);
        }
    }

    private ConditionalStrings() {}

    static Family family() {
        Keys counted = Keys.NONE.foundBy(ConditionalStrings::keysOfPairs);
        return new Family("string")
                .read("digest", 2, Keys.FIRST, ConditionalStrings::digest, FAST)
                .write("delex", -2, Keys.FIRST, ConditionalStrings::delex, FAST)
                .write("delifeq", 3, Keys.FIRST, ConditionalStrings::delifeq, FAST)
                .write("msetex", -4, counted, ConditionalStrings::msetex, DENY_OOM)
                .write("increx", -2, Keys.FIRST, BoundedIncrement::run, DENY_OOM, FAST);
    }

    private static void digest(Call call, ReplyWriter out) {
        StringValue value = StringValue.read(call, 1);
        if (value.exists()) {
            out.bulk(ValueCondition.digest(call.view(), value.bytes()));
        } else {
            out.nil();
        }
    }

    /** {@code DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]}. */
    private static void delex(Call call, ReplyWriter out) {
        if (call.size() != 2 && call.size() != 4) {
            throw CommandException.arity("delex");
        }
        KeyType type = call.view().type(call.key(1));
        if (type == null || call.size() == 2) {
            deleteIf(type != null, call, out);
            return;
        }
        ValueCondition condition = ValueCondition.named(call, 2);
        if (type != KeyType.STRING) {
            throw new CommandException("ERR Key should be of string type if conditions are specified");
        } else if (condition == null) {
            throw new CommandException("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
        }
        deleteIf(condition.holds(call.view(), StringValue.read(call, 1).bytes(), call.bytes(3)), call, out);
    }

    private static void delifeq(Call call, ReplyWriter out) {
        byte[] expected = call.bytes(2);
        StoredValue value = call.view().get(call.key(1), expected.length); // A longer string need not be read.
        if (value != null && !value.isString()) {
            throw CommandException.wrongType();
        }
        deleteIf(value != null && value.hasBytes() && Arrays.equals(value.bytes(), expected), call, out);
    }

    private static void deleteIf(boolean holds, Call call, ReplyWriter out) {
        out.integer(
                holds
                        ? new Operation.Delete(call.key(1), null)
                                .apply(call.view())
                                .number()
                        : 0);
    }

    /** Returns the indexes of the keys of {@code MSETEX}, or none if their number is wrong. */
    private static int[] keysOfPairs(Arguments arguments) {
        Long count = Numbers.parse(arguments.bytes(1));
        int pairs = count == null || count < 0 || count > (arguments.size() - 2) / 2 ? 0 : count.intValue();
        return IntStream.range(0, pairs).map(pair -> 2 + 2 * pair).toArray();
    }

    /** {@code MSETEX count key value ... [NX | XX] [EX | PX | EXAT | PXAT time | KEEPTTL]}. */
    private static void msetex(Call call, ReplyWriter out) {
        Long count = Numbers.parse(call.bytes(1));
        if (count == null || count < 1 || count > Integer.MAX_VALUE) {
            throw new CommandException("ERR invalid numkeys value");
        }
        List<byte[]> keys = IntStream.of(keysOfPairs(call)).mapToObj(call::key).toList();
        if (keys.isEmpty()) {
            throw new CommandException("ERR wrong number of key-value pairs");
        }
        Only only = Only.ALWAYS;
        boolean keepsTime = false;
        int time = 0;
        for (int i = 2 + 2 * keys.size(); i < call.size(); i++) {
            if (call.is(i, "NX") && only != Only.PRESENT) {
                only = Only.ABSENT;
            } else if (call.is(i, "XX") && only != Only.ABSENT) {
                only = Only.PRESENT;
            } else if (call.is(i, "KEEPTTL") && time == 0) {
                keepsTime = true;
            } else if (!keepsTime && StringCommands.isTime(call, i, time)) {
                time = i++;
            } else {
                throw CommandException.syntax();
            }
        }
        Expiry expiry =
                keepsTime ? Expiry.KEEP : time == 0 ? Expiry.NEVER : StringCommands.expiry(call, time, "msetex");
        for (int i = 0; only != Only.ALWAYS && i < keys.size(); i++) {
            if ((call.view().find(keys.get(i)) != null) != (only == Only.PRESENT)) {
                out.integer(0);
                return;
            }
        }
        for (int i = 0; i < keys.size(); i++) {
            set(call.view(), keys.get(i), call.bytes(3 + 2 * i), expiry);
        }
        out.integer(1);
    }

    /** Unlike {@code SET}, {@code MSETEX} announces the deadline before the value. */
    private static void set(KeyView view, byte[] key, byte[] value, Expiry expiry) {
        StoredValue present = view.find(key);
        view.put(key, value, expiry.deadline(present == null ? 0 : present.deadlineMicros(), view.times()));
        if (!expiry.equals(Expiry.NEVER) && !expiry.equals(Expiry.KEEP)) {
            view.emit(KeyEvent.EXPIRE, key);
        }
        view.emit(KeyEvent.SET, key);
        if (view.hasEvents() && view.find(key) == null) {
            view.emit(KeyEvent.EXPIRED, key);
        }
    }
}
