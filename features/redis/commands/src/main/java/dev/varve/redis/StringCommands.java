package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Translates the commands for strings and numbers into operations. */
public final class StringCommands {

    private static final long MILLISECOND = 1000;
    private static final long SECOND = 1000 * MILLISECOND;
    private static final long OFFSET_MAX = Integer.MAX_VALUE;

    /** The latest present, in the year 2109. */
    private static final long NOW_MILLIS_MAX = 1L << 42;

    private static final List<String> TIME_OPTIONS = List.of("EX", "PX", "EXAT", "PXAT");

    private StringCommands() {}

    static Family family() {
        PlanFunction getrange = new PlanFunction(StringCommands::getrange);
        return new Family("string")
                .read("get", 2, Keys.FIRST, new PlanFunction(StringCommands::get), Flag.FAST)
                .read("mget", -2, Keys.ALL, new PlanFunction(StringCommands::mget), Flag.FAST)
                .read("strlen", 2, Keys.FIRST, Inspect.function(StringCommands::strlen, Inspect.NO_BYTES), Flag.FAST)
                .read("getrange", 4, Keys.FIRST, getrange)
                .read("substr", 4, Keys.FIRST, getrange)
                .write("set", -3, Keys.FIRST, new PlanFunction(StringCommands::set), Flag.DENY_OOM)
                .write("setnx", 3, Keys.FIRST, new PlanFunction(StringCommands::setnx), Flag.DENY_OOM, Flag.FAST)
                .write("setex", 4, Keys.FIRST, new PlanFunction(StringCommands::setex), Flag.DENY_OOM)
                .write("psetex", 4, Keys.FIRST, new PlanFunction(StringCommands::psetex), Flag.DENY_OOM)
                .write(
                        "getset",
                        3,
                        Keys.FIRST,
                        new PlanFunction(StringCommands::getset),
                        Flag.DENY_OOM,
                        Flag.FAST,
                        Flag.TAKES)
                .write("getdel", 2, Keys.FIRST, new PlanFunction(StringCommands::getdel), Flag.FAST, Flag.TAKES)
                .write("getex", -2, Keys.FIRST, new PlanFunction(StringCommands::getex), Flag.FAST)
                .write("mset", -3, Keys.range(1, -1, 2), new PlanFunction(StringCommands::mset), Flag.DENY_OOM)
                .write("msetnx", -3, Keys.range(1, -1, 2), new PlanFunction(StringCommands::msetnx), Flag.DENY_OOM)
                .write("append", 3, Keys.FIRST, new PlanFunction(StringCommands::append), Flag.DENY_OOM, Flag.FAST)
                .write("setrange", 4, Keys.FIRST, new PlanFunction(StringCommands::setrange), Flag.DENY_OOM)
                .write("incr", 2, Keys.FIRST, new PlanFunction(StringCommands::incr), Flag.DENY_OOM, Flag.FAST)
                .write("decr", 2, Keys.FIRST, new PlanFunction(StringCommands::decr), Flag.DENY_OOM, Flag.FAST)
                .write("incrby", 3, Keys.FIRST, new PlanFunction(StringCommands::incrby), Flag.DENY_OOM, Flag.FAST)
                .write("decrby", 3, Keys.FIRST, new PlanFunction(StringCommands::decrby), Flag.DENY_OOM, Flag.FAST)
                .write(
                        "incrbyfloat",
                        3,
                        Keys.FIRST,
                        new PlanFunction(StringCommands::incrbyfloat),
                        Flag.DENY_OOM,
                        Flag.FAST);
    }

    static void value(Result result, ReplyWriter out) {
        out.bulkOrNil(result.value());
    }

    private static void number(Result result, ReplyWriter out) {
        out.integer(result.number());
    }

    private static void okOrNil(Result result, ReplyWriter out) {
        if (result.number() == 1) {
            out.ok();
        } else {
            out.nil();
        }
    }

    // ---- Reads ----

    private static Plan get(Arguments arguments) {
        return Plan.of(new Operation.Get(arguments.key(1)), StringCommands::value);
    }

    private static Plan mget(Arguments arguments) {
        List<Operation> gets = new ArrayList<>(arguments.size() - 1);
        for (int i = 1; i < arguments.size(); i++) {
            gets.add(new Operation.Get(arguments.key(i)));
        }
        return new Plan(gets, (results, times, out) -> {
            out.array(results.size());
            results.forEach(result -> value(result, out));
        });
    }

    private static Plan strlen(Arguments arguments, Function<byte[], Operation> read) {
        return Plan.of(read.apply(arguments.key(1)), (result, out) -> {
            if (result.type() == KeyType.STRING) {
                out.integer(Inspect.sizeOf(result));
            } else {
                out.error(Plan.text(Result.Failure.WRONG_TYPE));
            }
        });
    }

    private static Slice slice(Arguments arguments) {
        long first = arguments.number(2);
        long last = arguments.number(3);
        return new Slice(arguments.key(1), first, last);
    }

    private static Plan getrange(Arguments arguments) {
        return Plan.of(slice(arguments), (result, out) -> out.bulk(Objects.requireNonNull(result.value())));
    }

    // ---- Writes ----

    /** {@code SET key value [NX | XX | condition value] [GET] [EX | PX | EXAT | PXAT time | KEEPTTL]}. */
    private static Plan set(Arguments arguments) {
        int time = 0;
        boolean keepsTime = false;
        Operation.Set.Only only = Operation.Set.Only.ALWAYS;
        ValueCondition condition = null;
        byte[] expected = null;
        boolean returnsOld = false;
        for (int i = 3; i < arguments.size(); i++) {
            boolean hasValue = i + 1 < arguments.size();
            if (arguments.is(i, "GET")) {
                returnsOld = true;
            } else if (arguments.is(i, "NX")
                    && (only == Operation.Set.Only.ALWAYS || only == Operation.Set.Only.ABSENT)) {
                only = Operation.Set.Only.ABSENT;
            } else if (arguments.is(i, "XX")
                    && (only == Operation.Set.Only.ALWAYS || only == Operation.Set.Only.PRESENT)) {
                only = Operation.Set.Only.PRESENT;
            } else if (arguments.is(i, "KEEPTTL") && time == 0) {
                keepsTime = true;
            } else if (!keepsTime && isTime(arguments, i, time)) {
                time = i++;
            } else if (hasValue && only == Operation.Set.Only.ALWAYS && ValueCondition.named(arguments, i) != null) {
                only = Operation.Set.Only.EQUAL;
                condition = ValueCondition.named(arguments, i);
                expected = arguments.bytes(++i);
            } else {
                throw CommandException.syntax();
            }
        }
        Expiry expiry = keepsTime ? Expiry.KEEP : time == 0 ? Expiry.NEVER : expiry(arguments, time, "set");
        Plan.SingleReply reply = returnsOld ? StringCommands::value : StringCommands::okOrNil;
        byte[] key = arguments.key(1);
        if (condition == null || condition == ValueCondition.IFEQ) {
            return Plan.of(new Operation.Set(key, arguments.bytes(2), expiry, only, expected, returnsOld), reply);
        }
        Operation.Set set =
                new Operation.Set(key, arguments.bytes(2), expiry, Operation.Set.Only.ALWAYS, null, returnsOld);
        return Plan.of(new ConditionalStrings.SetIf(set, condition, Objects.requireNonNull(expected)), reply);
    }

    /**
     * Returns whether an option gives a time. It may repeat an earlier option, and then replaces it.
     *
     * @param earlier the index of an earlier option with a time; 0 for none
     */
    static boolean isTime(Arguments arguments, int index, int earlier) {
        for (String option : TIME_OPTIONS) {
            if (arguments.is(index, option)) {
                return index + 1 < arguments.size() && (earlier == 0 || arguments.is(earlier, option));
            }
        }
        return false;
    }

    /** Returns the expiry that an option and the number behind it stand for. */
    static Expiry expiry(Arguments arguments, int option, String command) {
        boolean absolute = arguments.is(option, "EXAT") || arguments.is(option, "PXAT");
        boolean seconds = arguments.is(option, "EX") || arguments.is(option, "EXAT");
        return expiry(arguments.number(option + 1), seconds, absolute, command);
    }

    /** Creates an expiry of a positive time. */
    private static Expiry expiry(long time, boolean seconds, boolean absolute, String command) {
        if (time <= 0 || isOutOfRange(time, seconds, absolute)) {
            throw CommandException.expireTime(command);
        }
        long micros = micros(time, seconds);
        return absolute ? Expiry.at(micros) : Expiry.in(micros);
    }

    /** Returns whether a time is more than 64 bits of milliseconds since 1970 can hold. */
    static boolean isOutOfRange(long time, boolean seconds, boolean absolute) {
        long max = absolute ? Long.MAX_VALUE : Long.MAX_VALUE - NOW_MILLIS_MAX;
        return seconds ? time > max / 1000 || time < Long.MIN_VALUE / 1000 : time > max;
    }

    /** Converts a time into microseconds. Times beyond 290,000 years become the latest one. */
    public static long micros(long time, boolean seconds) {
        long unit = seconds ? SECOND : MILLISECOND;
        long max = Long.MAX_VALUE / unit;
        return time > max ? Long.MAX_VALUE : time < -max ? -Long.MAX_VALUE : time * unit;
    }

    private static Plan setnx(Arguments arguments) {
        return Plan.of(
                new Operation.Set(
                        arguments.key(1), arguments.bytes(2), Expiry.NEVER, Operation.Set.Only.ABSENT, null, false),
                StringCommands::number);
    }

    private static Plan setex(Arguments arguments) {
        return setWithTime(arguments, true, "setex");
    }

    private static Plan psetex(Arguments arguments) {
        return setWithTime(arguments, false, "psetex");
    }

    private static Plan setWithTime(Arguments arguments, boolean seconds, String command) {
        Expiry expiry = expiry(arguments.number(2), seconds, false, command);
        return Plan.of(
                new Operation.Set(arguments.key(1), arguments.bytes(3), expiry, Operation.Set.Only.ALWAYS, null, false),
                StringCommands::okOrNil);
    }

    private static Plan getset(Arguments arguments) {
        return Plan.of(
                new Operation.Set(
                        arguments.key(1), arguments.bytes(2), Expiry.NEVER, Operation.Set.Only.ALWAYS, null, true),
                StringCommands::value);
    }

    private static Plan getdel(Arguments arguments) {
        return Plan.of(new Operation.Delete(arguments.key(1), null, true), StringCommands::value);
    }

    /** {@code GETEX key [EX | PX | EXAT | PXAT time | PERSIST]}. */
    private static Plan getex(Arguments arguments) {
        Operation get = new Operation.Get(arguments.key(1));
        int time = 0;
        boolean persists = false;
        for (int i = 2; i < arguments.size(); i++) {
            if (time == 0 && arguments.is(i, "PERSIST")) {
                persists = true;
            } else if (!persists && isTime(arguments, i, time)) {
                time = i++;
            } else {
                throw CommandException.syntax();
            }
        }
        if (time == 0 && !persists) {
            return Plan.of(get, StringCommands::value);
        }
        Expiry expiry;
        try {
            expiry = persists ? Expiry.NEVER : expiry(arguments, time, "getex");
        } catch (CommandException e) {
            // Redis reads the key first.
            return Plan.of(get, (result, out) -> {
                if (result.value() == null) {
                    out.nil();
                } else {
                    out.error(e.reply());
                }
            });
        }
        Operation expire = new Operation.Expire(arguments.key(1), expiry, Operation.Expire.Deadlines.ALWAYS, null);
        return new Plan(
                List.of(get, expire), Plan.of(get, StringCommands::value).reply());
    }

    private static Plan mset(Arguments arguments) {
        requirePairs(arguments, "mset");
        List<Operation> operations = new ArrayList<>();
        for (int i = 1; i < arguments.size(); i += 2) {
            operations.add(new Operation.Set(arguments.key(i), arguments.bytes(i + 1)));
        }
        return new Plan(operations, (results, times, out) -> out.ok());
    }

    private static Plan msetnx(Arguments arguments) {
        requirePairs(arguments, "msetnx");
        List<byte[]> keys = new ArrayList<>();
        List<byte[]> values = new ArrayList<>();
        for (int i = 1; i < arguments.size(); i += 2) {
            keys.add(arguments.key(i));
            values.add(arguments.bytes(i + 1));
        }
        return Plan.of(new Operation.SetAllIfAbsent(keys, values), StringCommands::number);
    }

    private static void requirePairs(Arguments arguments, String command) {
        if (arguments.size() % 2 == 0) {
            throw CommandException.arity(command);
        }
    }

    private static Plan append(Arguments arguments) {
        return Plan.of(new Operation.Append(arguments.key(1), arguments.bytes(2)), StringCommands::number);
    }

    private static Plan setrange(Arguments arguments) {
        long offset = arguments.number(2);
        if (offset < 0) {
            throw new CommandException("ERR offset is out of range");
        }
        return Plan.of(
                new Operation.WriteAt(arguments.key(1), Math.min(offset, OFFSET_MAX), arguments.bytes(3)),
                StringCommands::number);
    }

    // ---- Numbers ----

    private static Plan incr(Arguments arguments) {
        return add(arguments, 1);
    }

    private static Plan decr(Arguments arguments) {
        return add(arguments, -1);
    }

    private static Plan incrby(Arguments arguments) {
        return add(arguments, arguments.number(2));
    }

    private static Plan decrby(Arguments arguments) {
        long by = arguments.number(2);
        if (by == Long.MIN_VALUE) {
            throw new CommandException("ERR decrement would overflow");
        }
        return add(arguments, -by);
    }

    private static Plan add(Arguments arguments, long by) {
        return Plan.of(new Operation.Add(arguments.key(1), by), StringCommands::number);
    }

    private static Plan incrbyfloat(Arguments arguments) {
        @Nullable BigDecimal by = Numbers.parseDecimal(arguments.bytes(2));
        if (by == null) {
            throw new CommandException(
                    isInfinite(arguments.bytes(2))
                            ? "ERR increment would produce NaN or Infinity"
                            : "ERR value is not a valid float");
        }
        return Plan.of(new Operation.AddDecimal(arguments.key(1), by), StringCommands::value);
    }

    static boolean isInfinite(byte[] number) {
        return number.length <= "+infinity".length()
                && new String(number, StandardCharsets.ISO_8859_1).matches("(?i)[+-]?inf(inity)?");
    }
}
