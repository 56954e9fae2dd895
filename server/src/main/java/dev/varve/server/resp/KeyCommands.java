package dev.varve.server.resp;

import dev.varve.commands.operations.Expiry;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Times;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;

/** Translates the commands for whole keys and their expiry into operations. */
final class KeyCommands {

    private static final long MILLISECOND = 1000;

    private KeyCommands() {}

    // ---- Keys ----

    static Plan del(Arguments arguments) {
        return counted(arguments, key -> new Operation.Delete(key, null));
    }

    static Plan exists(Arguments arguments) {
        return new Plan(reads(arguments), (results, times, out) -> out.integer(present(results)));
    }

    private static List<Operation> reads(Arguments arguments) {
        return arguments.keysFrom(1).stream()
                .<Operation>map(Operation.Get::withoutValue)
                .toList();
    }

    private static long present(List<Result> results) {
        return results.stream().filter(result -> result.value() != null).count();
    }

    private static Plan counted(Arguments arguments, Function<byte[], Operation> operation) {
        return new Plan(
                arguments.keysFrom(1).stream().map(operation).toList(),
                (results, times, out) ->
                        out.integer(results.stream().mapToLong(Result::number).sum()));
    }

    static Plan type(Arguments arguments) {
        return Plan.of(
                Operation.Get.withoutValue(arguments.key(1)),
                (result, out) -> out.simple(result.value() == null ? "none" : "string"));
    }

    static Plan rename(Arguments arguments) {
        return Plan.of(new Operation.Copy(arguments.key(1), arguments.key(2), true, true), (result, out) -> out.ok());
    }

    static Plan renamenx(Arguments arguments) {
        return Plan.of(
                new Operation.Copy(arguments.key(1), arguments.key(2), true, false),
                (result, out) -> out.integer(result.number()));
    }

    /** {@code COPY source destination [DB 0] [REPLACE]}. */
    static Plan copy(Arguments arguments) {
        boolean replaces = false;
        for (int i = 3; i < arguments.size(); i++) {
            if (arguments.is(i, "REPLACE")) {
                replaces = true;
            } else if (arguments.is(i, "DB") && i + 1 < arguments.size()) {
                arguments.requireDatabase(++i);
            } else {
                throw CommandException.syntax();
            }
        }
        if (Arrays.equals(arguments.bytes(1), arguments.bytes(2))) {
            throw new CommandException("ERR source and destination objects are the same");
        }
        return Plan.of(
                new Operation.Copy(arguments.key(1), arguments.key(2), false, replaces),
                (result, out) -> out.integer(result.number()));
    }

    static Plan flush(Arguments arguments) {
        boolean valid = arguments.size() == 1
                || (arguments.size() == 2 && (arguments.is(1, "SYNC") || arguments.is(1, "ASYNC")));
        if (!valid) {
            throw CommandException.syntax();
        }
        return Plan.of(new Operation.DeleteAll(), (result, out) -> out.ok());
    }

    // ---- Expiry ----

    static Plan expire(Arguments arguments) {
        return expire(arguments, true, false, "expire");
    }

    static Plan pexpire(Arguments arguments) {
        return expire(arguments, false, false, "pexpire");
    }

    static Plan expireat(Arguments arguments) {
        return expire(arguments, true, true, "expireat");
    }

    static Plan pexpireat(Arguments arguments) {
        return expire(arguments, false, true, "pexpireat");
    }

    private static Plan expire(Arguments arguments, boolean seconds, boolean absolute, String command) {
        Operation.Expire.Deadlines condition = condition(arguments);
        long time = arguments.number(2);
        if (StringCommands.isOutOfRange(time, seconds, absolute)) {
            throw CommandException.expireTime(command);
        }
        long micros = StringCommands.micros(time, seconds);
        return Plan.of(
                new Operation.Expire(
                        arguments.key(1), absolute ? Expiry.at(micros) : Expiry.in(micros), condition, null),
                (result, out) -> out.integer(result.number()));
    }

    private static Operation.Expire.Deadlines condition(Arguments arguments) {
        boolean none = false;
        boolean present = false;
        boolean later = false;
        boolean earlier = false;
        for (int i = 3; i < arguments.size(); i++) {
            if (arguments.is(i, "NX")) {
                none = true;
            } else if (arguments.is(i, "XX")) {
                present = true;
            } else if (arguments.is(i, "GT")) {
                later = true;
            } else if (arguments.is(i, "LT")) {
                earlier = true;
            } else {
                throw new CommandException("ERR Unsupported option " + arguments.shown(i));
            }
        }
        if (none && (present || later || earlier)) {
            throw new CommandException("ERR NX and XX, GT or LT options at the same time are not compatible");
        }
        if (later && earlier) {
            throw new CommandException("ERR GT and LT options at the same time are not compatible");
        }
        if (earlier) {
            return present ? Operation.Expire.Deadlines.PRESENT_AND_EARLIER : Operation.Expire.Deadlines.EARLIER;
        }
        return later
                ? Operation.Expire.Deadlines.LATER
                : none
                        ? Operation.Expire.Deadlines.NONE
                        : present ? Operation.Expire.Deadlines.PRESENT : Operation.Expire.Deadlines.ALWAYS;
    }

    static Plan persist(Arguments arguments) {
        return Plan.of(
                new Operation.Expire(arguments.key(1), Expiry.NEVER, Operation.Expire.Deadlines.ALWAYS, null),
                (result, out) -> out.integer(result.number()));
    }

    static Plan ttl(Arguments arguments) {
        return time(arguments, (deadline, times) -> rounded(left(deadline, times) / MILLISECOND));
    }

    static Plan pttl(Arguments arguments) {
        return time(arguments, (deadline, times) -> left(deadline, times) / MILLISECOND);
    }

    private static long left(long deadline, Times times) {
        return Math.max(0, deadline - times.clusterMicros());
    }

    static Plan expiretime(Arguments arguments) {
        return time(arguments, (deadline, times) -> rounded(wallMillis(deadline, times)));
    }

    static Plan pexpiretime(Arguments arguments) {
        return time(arguments, KeyCommands::wallMillis);
    }

    /** Converts a deadline into a time of the wall clock. */
    private static long wallMillis(long deadline, Times times) {
        long ahead = times.wallMicros() - times.clusterMicros();
        return rounded(ahead > 0 && deadline > Long.MAX_VALUE - ahead ? Long.MAX_VALUE : deadline + ahead);
    }

    private static long rounded(long thousandths) {
        return thousandths / 1000 + (thousandths % 1000 >= 500 ? 1 : 0);
    }

    /** Converts the deadline of a key. */
    @FunctionalInterface
    private interface Conversion {
        long of(long deadlineMicros, Times times);
    }

    private static Plan time(Arguments arguments, Conversion conversion) {
        return new Plan(List.of(Operation.Get.withoutValue(arguments.key(1))), (results, times, out) -> {
            Result result = results.getFirst();
            out.integer(
                    result.value() == null ? -2 : result.number() == 0 ? -1 : conversion.of(result.number(), times));
        });
    }
}
