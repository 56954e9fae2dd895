package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Times;
import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;

/** Translates the commands for whole keys and their expiry into operations. */
final class KeyCommands {

    private static final long MILLISECOND = 1000;

    private KeyCommands() {}

    static Family family() {
        return new Family("keyspace")
                .read("exists", -2, Keys.ALL, new PlanFunction(KeyCommands::exists), Flag.FAST)
                .read("touch", -2, Keys.ALL, new PlanFunction(KeyCommands::exists), Flag.FAST)
                .read("type", 2, Keys.FIRST, new PlanFunction(KeyCommands::type), Flag.FAST)
                .write("del", -2, Keys.ALL, new PlanFunction(KeyCommands::del))
                .write("unlink", -2, Keys.ALL, new PlanFunction(KeyCommands::del), Flag.FAST)
                .write("rename", 3, Keys.FIRST_TWO, new PlanFunction(KeyCommands::rename))
                .write("renamenx", 3, Keys.FIRST_TWO, new PlanFunction(KeyCommands::renamenx), Flag.FAST)
                .write("copy", -3, Keys.FIRST_TWO, new PlanFunction(KeyCommands::copy), Flag.DENY_OOM)
                .write("move", 3, Keys.FIRST, new PlanFunction(KeyCommands::move), Flag.FAST)
                .write("flushdb", -1, Keys.NONE, new PlanFunction(KeyCommands::flushdb), Flag.DANGEROUS)
                .write("flushall", -1, Keys.NONE, new PlanFunction(KeyCommands::flushall), Flag.DANGEROUS)
                .write("expire", -3, Keys.FIRST, new PlanFunction(KeyCommands::expire), Flag.FAST)
                .write("pexpire", -3, Keys.FIRST, new PlanFunction(KeyCommands::pexpire), Flag.FAST)
                .write("expireat", -3, Keys.FIRST, new PlanFunction(KeyCommands::expireat), Flag.FAST)
                .write("pexpireat", -3, Keys.FIRST, new PlanFunction(KeyCommands::pexpireat), Flag.FAST)
                .write("persist", 2, Keys.FIRST, new PlanFunction(KeyCommands::persist), Flag.FAST)
                .read("ttl", 2, Keys.FIRST, new PlanFunction(KeyCommands::ttl), Flag.FAST)
                .read("pttl", 2, Keys.FIRST, new PlanFunction(KeyCommands::pttl), Flag.FAST)
                .read("expiretime", 2, Keys.FIRST, new PlanFunction(KeyCommands::expiretime), Flag.FAST)
                .read("pexpiretime", 2, Keys.FIRST, new PlanFunction(KeyCommands::pexpiretime), Flag.FAST);
    }

    // ---- Keys ----

    private static Plan del(Arguments arguments) {
        return counted(arguments, key -> new Operation.Delete(key, null));
    }

    private static Plan exists(Arguments arguments) {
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

    private static Plan type(Arguments arguments) {
        return Plan.of(
                Operation.Get.withoutValue(arguments.key(1)),
                (result, out) -> out.simple(
                        result.value() == null ? "none" : result.type().text()));
    }

    private static Plan rename(Arguments arguments) {
        return Plan.of(new Operation.Copy(arguments.key(1), arguments.key(2), true, true), (result, out) -> out.ok());
    }

    private static Plan renamenx(Arguments arguments) {
        return Plan.of(
                new Operation.Copy(arguments.key(1), arguments.key(2), true, false),
                (result, out) -> out.integer(result.number()));
    }

    /** {@code COPY source destination [DB number] [REPLACE]}. */
    private static Plan copy(Arguments arguments) {
        boolean replaces = false;
        Database target = arguments.database();
        for (int i = 3; i < arguments.size(); i++) {
            if (arguments.is(i, "REPLACE")) {
                replaces = true;
            } else if (arguments.is(i, "DB") && i + 1 < arguments.size()) {
                target = arguments.database(++i);
            } else {
                throw CommandException.syntax();
            }
        }
        return transfer(arguments, 2, target, false, replaces);
    }

    /** {@code MOVE key number}. */
    private static Plan move(Arguments arguments) {
        return transfer(arguments, 1, arguments.database(2), true, false);
    }

    /** Copies or moves the first key to a database, where it gets the name that an argument has. */
    private static Plan transfer(Arguments arguments, int name, Database target, boolean moves, boolean replaces) {
        byte[] from = arguments.key(1);
        byte[] to = arguments.in(target).key(name);
        if (Arrays.equals(from, to)) {
            throw new CommandException("ERR source and destination objects are the same");
        }
        Operation.Copy copy = new Operation.Copy(from, to, moves, replaces);
        return new Plan(
                List.of(moves ? new Move(copy) : copy),
                (results, times, out) -> out.integer(results.getFirst().number())); // Also 0 for a missing key.
    }

    /** A rename into another database, which has its own events. It travels to the leader as a call. */
    private record Move(Operation.Copy copy) implements Operation {

        @Override
        public List<byte[]> keys() {
            return copy.keys();
        }

        @Override
        public List<byte[]> keysWithValue() {
            return copy.keysWithValue();
        }

        @Override
        public Result apply(KeyView view) {
            return copy.apply(view, KeyEvent.MOVE_FROM, KeyEvent.MOVE_TO);
        }
    }

    /** Deletes the keys of one database. */
    private record DeleteRanges(List<KeyRange> deletedRanges) implements Operation {

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            deletedRanges.forEach(view::deleteKeys);
            return Result.of(true);
        }
    }

    private static Plan flushdb(Arguments arguments) {
        Database database = arguments.database();
        return database.count() == 1
                ? flushall(arguments)
                : flush(arguments, new DeleteRanges(database.ranges(new byte[0])));
    }

    private static Plan flushall(Arguments arguments) {
        return flush(arguments, new Operation.DeleteAll());
    }

    private static Plan flush(Arguments arguments, Operation operation) {
        boolean valid = arguments.size() == 1
                || (arguments.size() == 2 && (arguments.is(1, "SYNC") || arguments.is(1, "ASYNC")));
        if (!valid) {
            throw CommandException.syntax();
        }
        return Plan.of(operation, (result, out) -> out.ok());
    }

    // ---- Expiry ----

    private static Plan expire(Arguments arguments) {
        return expire(arguments, true, false, "expire");
    }

    private static Plan pexpire(Arguments arguments) {
        return expire(arguments, false, false, "pexpire");
    }

    private static Plan expireat(Arguments arguments) {
        return expire(arguments, true, true, "expireat");
    }

    private static Plan pexpireat(Arguments arguments) {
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

    private static Plan persist(Arguments arguments) {
        return Plan.of(
                new Operation.Expire(arguments.key(1), Expiry.NEVER, Operation.Expire.Deadlines.ALWAYS, null),
                (result, out) -> out.integer(result.number()));
    }

    private static Plan ttl(Arguments arguments) {
        return time(arguments, (deadline, times) -> rounded(leftMillis(deadline, times)));
    }

    private static Plan pttl(Arguments arguments) {
        return time(arguments, KeyCommands::leftMillis);
    }

    private static long leftMillis(long deadline, Times times) {
        return deadline == Expiry.LATEST
                ? Long.MAX_VALUE - times.wallMicros() / MILLISECOND
                : Math.max(0, deadline - times.clusterMicros()) / MILLISECOND;
    }

    private static Plan expiretime(Arguments arguments) {
        return time(arguments, (deadline, times) -> rounded(wallMillis(deadline, times)));
    }

    private static Plan pexpiretime(Arguments arguments) {
        return time(arguments, KeyCommands::wallMillis);
    }

    /** Converts a deadline into a time of the wall clock. */
    private static long wallMillis(long deadline, Times times) {
        return deadline == Expiry.LATEST ? Long.MAX_VALUE : times.wallMillisAt(deadline);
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
                    result.value() == null
                            ? -2
                            : result.number() == 0 ? -1 : conversion.of(result.number(), times.get()));
        });
    }
}
