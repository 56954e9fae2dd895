package dev.varve.redis;

import static dev.varve.redis.MemberFunction.ofFields;
import static dev.varve.redis.MemberFunction.ofNames;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.RedisCommand.Flag.TAKES;

import dev.varve.redis.types.Hash;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Times;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.ToLongBiFunction;
import org.jspecify.annotations.Nullable;

/** The commands on hashes that name their fields after the word {@code FIELDS}. Most of them concern deadlines. */
final class FieldExpiryCommands {

    // The replies for one field.
    private static final int MISSING = -2;
    private static final int NO_DEADLINE = -1;
    private static final int UNCHANGED = 0;
    private static final int CHANGED = 1;
    private static final int DELETED = 2;

    private static final String NOT_POSITIVE = "ERR Number of fields must be a positive integer";

    /** The forms of a time, by their options. */
    private enum Unit {
        EX(1000, false),
        PX(1, false),
        EXAT(1000, true),
        PXAT(1, true);

        private final long millis;
        private final boolean absolute;

        Unit(long millis, boolean absolute) {
            this.millis = millis;
            this.absolute = absolute;
        }

        static @Nullable Unit at(Call call, int index) {
            for (Unit unit : values()) {
                if (call.is(index, unit.name())) {
                    return unit;
                }
            }
            return null;
        }

        Deadline parse(Call call, int index) {
            long time = call.number(index);
            Times now = call.view().times();
            long baseMillis = absolute ? 0 : now.wallMicros() / 1000;
            if (time < 0) {
                throw new CommandException("ERR invalid expire time, must be >= 0");
            } else if (time > (Deadline.WALL_MILLIS_MAX - baseMillis) / millis) {
                throw CommandException.expireTime(call.text(0).toLowerCase(Locale.ROOT));
            }
            return absolute
                    ? Deadline.at(time * millis, now)
                    : new Deadline(now.clusterMicros() + 1000 * time * millis, baseMillis + time * millis);
        }

        /** Rounds up, so that a field which exists never has 0 left. */
        long of(Deadline deadline, Times now) {
            return absolute
                    ? Math.ceilDiv(deadline.wallMillis(), millis)
                    : Math.max(1, Math.ceilDiv(deadline.micros() - now.clusterMicros(), 1000 * millis));
        }
    }

    /** A condition on the present deadline. As in Valkey, {@code XX} can join {@code GT} or {@code LT}. */
    private enum Condition {
        NX,
        XX,
        GT,
        LT;

        static @Nullable Condition at(Arguments arguments, int index) {
            for (Condition condition : values()) {
                if (index < arguments.size() && arguments.is(index, condition.name())) {
                    return condition;
                }
            }
            return null;
        }

        /** Adds the conditions from an index on, and returns the index behind them. */
        static int read(Call call, int index, Set<Condition> conditions) {
            int i = index;
            for (Condition condition = at(call, i); condition != null; condition = at(call, ++i)) {
                conditions.add(condition);
            }
            if (conditions.size() > 1 && (conditions.contains(NX) || conditions.containsAll(List.of(GT, LT)))) {
                throw new CommandException("ERR Multiple condition flags specified");
            }
            return i;
        }

        boolean holds(@Nullable Deadline present, Deadline wanted) {
            return switch (this) {
                case NX -> present == null;
                case XX -> present != null;
                case GT -> present != null && wanted.wallMillis() > present.wallMillis();
                case LT -> present == null || wanted.wallMillis() < present.wallMillis();
            };
        }
    }

    /**
     * The options of {@code HGETEX} or {@code HSETEX}.
     *
     * @param other whether the command has its option without a time: {@code PERSIST} or {@code KEEPTTL}
     * @param condition the index of {@code FNX} or {@code FXX}; 0 for none
     */
    private record Options(@Nullable Deadline deadline, boolean other, int condition, FieldList fields) {

        static Options parse(Call call, boolean sets) {
            String otherWord = sets ? "KEEPTTL" : "PERSIST";
            Deadline deadline = null;
            boolean other = false;
            int condition = 0;
            FieldList fields = null;
            for (int i = 2; fields == null || i < call.size(); i++) {
                if (fields == null && (i + 1 >= call.size() || call.is(i, "FIELDS"))) {
                    fields = FieldList.beforeOptions(call, i, sets ? 2 : 1, "ERR invalid number of fields");
                    i = fields.end() - 1;
                    continue;
                }
                Unit unit = Unit.at(call, i);
                if (sets && (call.is(i, "FNX") || call.is(i, "FXX"))) {
                    if (condition > 0) {
                        throw new CommandException("ERR Only one of FXX or FNX arguments can be specified");
                    }
                    condition = i;
                } else if (unit == null && !call.is(i, otherWord)) {
                    throw unknownArgument(call, i);
                } else if (other || deadline != null) {
                    throw new CommandException(
                            "ERR Only one of EX, PX, EXAT, PXAT or " + otherWord + " arguments can be specified");
                } else if (unit != null && i + 1 == call.size()) {
                    throw new CommandException("ERR missing expire time");
                } else {
                    other = unit == null;
                    deadline = unit == null ? null : unit.parse(call, ++i);
                }
            }
            return new Options(deadline, other, condition, fields);
        }
    }

    /** Changes the fields of one command. All of them have the same event. */
    private static final class Changes {

        private @Nullable KeyEvent event;

        /** Returns the reply for the field. */
        int setDeadline(Hash hash, byte[] name, @Nullable Deadline deadline) {
            if (deadline == null && hash.deadline(name) == null) {
                return NO_DEADLINE;
            }
            boolean stays = hash.setDeadline(name, deadline);
            event = deadline == null ? KeyEvent.HPERSIST : stays ? KeyEvent.HEXPIRE : KeyEvent.HDEL;
            return stays ? CHANGED : DELETED;
        }

        void remove(Hash hash, byte[] name) {
            hash.remove(name);
            event = KeyEvent.HDEL;
        }

        void emit(Call call) {
            if (event != null) {
                call.emit(event, 1);
            }
        }
    }

    private FieldExpiryCommands() {}

    static Family family() {
        return new Family("hash")
                .write("hexpire", -6, Keys.FIRST, ofNames(expire(Unit.EX)).withDeadlines(), DENY_OOM, FAST)
                .write("hpexpire", -6, Keys.FIRST, ofNames(expire(Unit.PX)).withDeadlines(), DENY_OOM, FAST)
                .write("hexpireat", -6, Keys.FIRST, ofNames(expire(Unit.EXAT)).withDeadlines(), DENY_OOM, FAST)
                .write("hpexpireat", -6, Keys.FIRST, ofNames(expire(Unit.PXAT)).withDeadlines(), DENY_OOM, FAST)
                .write(
                        "hpersist",
                        -5,
                        Keys.FIRST,
                        ofNames(FieldExpiryCommands::hpersist).withDeadlines(),
                        FAST)
                .read(
                        "httl",
                        -5,
                        Keys.FIRST,
                        ofNames((call, out) -> time(call, out, Unit.EX)).withDeadlines(),
                        FAST)
                .read(
                        "hpttl",
                        -5,
                        Keys.FIRST,
                        ofNames((call, out) -> time(call, out, Unit.PX)).withDeadlines(),
                        FAST)
                .read(
                        "hexpiretime",
                        -5,
                        Keys.FIRST,
                        ofNames((call, out) -> time(call, out, Unit.EXAT)).withDeadlines(),
                        FAST)
                .read(
                        "hpexpiretime",
                        -5,
                        Keys.FIRST,
                        ofNames((call, out) -> time(call, out, Unit.PXAT)).withDeadlines(),
                        FAST)
                .write(
                        "hgetdel",
                        -5,
                        Keys.FIRST,
                        ofNames(FieldExpiryCommands::hgetdel).withDeadlines(),
                        FAST,
                        TAKES)
                .write(
                        "hgetex",
                        -5,
                        Keys.FIRST,
                        ofNames(FieldExpiryCommands::hgetex).withDeadlines(),
                        FAST)
                .write(
                        "hsetex",
                        -6,
                        Keys.FIRST,
                        ofFields(FieldExpiryCommands::hsetex).withDeadlines(),
                        DENY_OOM,
                        FAST);
    }

    private static RedisCommand.Function expire(Unit unit) {
        return (call, out) -> expire(call, out, unit);
    }

    private static CommandException unknownArgument(Call call, int index) {
        return new CommandException("ERR unknown argument: " + call.shown(index));
    }

    private static void expire(Call call, ReplyWriter out, Unit unit) {
        Hash hash = hash(call);
        Deadline deadline = unit.parse(call, 2);
        Set<Condition> conditions = EnumSet.noneOf(Condition.class);
        FieldList fields = FieldList.beforeOptions(
                call, Condition.read(call, 3, conditions), 1, "ERR Parameter `numFields` should be greater than 0");
        int end = Condition.read(call, fields.end(), conditions);
        if (end < call.size()) {
            throw unknownArgument(call, end);
        }
        Changes changes = new Changes();
        numbers(call, out, hash, fields, (found, name) -> {
            Deadline present = found.deadline(name);
            for (Condition condition : conditions) {
                if (!condition.holds(present, deadline)) {
                    return UNCHANGED;
                }
            }
            return changes.setDeadline(found, name, deadline);
        });
        changes.emit(call);
    }

    private static void hpersist(Call call, ReplyWriter out) {
        Changes changes = new Changes();
        numbers(call, out, hash(call), fields(call), (hash, name) -> changes.setDeadline(hash, name, null));
        changes.emit(call);
    }

    private static void time(Call call, ReplyWriter out, Unit unit) {
        Times now = call.view().times();
        numbers(call, out, hash(call), fields(call), (hash, name) -> {
            Deadline deadline = hash.deadline(name);
            return deadline == null ? NO_DEADLINE : unit.of(deadline, now);
        });
    }

    /** Replies with a number for each field. The function gets those that exist. */
    private static void numbers(
            Call call,
            ReplyWriter out,
            @Nullable Hash hash,
            FieldList fields,
            ToLongBiFunction<Hash, byte[]> function) {
        out.array(fields.end() - fields.first());
        for (int i = fields.first(); i < fields.end(); i++) {
            byte[] name = call.bytes(i);
            // The function needs the deadline anyway, and a field that has one exists.
            out.integer(
                    hash == null || (hash.deadline(name) == null && !hash.contains(name))
                            ? MISSING
                            : function.applyAsLong(hash, name));
        }
    }

    private static void hgetdel(Call call, ReplyWriter out) {
        Changes changes = new Changes();
        values(call, out, hash(call), fields(call), changes::remove);
        changes.emit(call);
    }

    private static void hgetex(Call call, ReplyWriter out) {
        Hash hash = hash(call);
        Options options = Options.parse(call, false);
        Changes changes = new Changes();
        values(call, out, hash, options.fields, (found, name) -> {
            if (options.other || options.deadline != null) {
                changes.setDeadline(found, name, options.deadline);
            }
        });
        changes.emit(call);
    }

    /** Replies with the value of each field, and then changes that field if it exists. */
    private static void values(
            Call call, ReplyWriter out, @Nullable Hash hash, FieldList fields, BiConsumer<Hash, byte[]> change) {
        out.array(fields.end() - fields.first());
        for (int i = fields.first(); i < fields.end(); i++) {
            byte[] value = hash == null ? null : hash.get(call.bytes(i));
            out.bulkOrNil(value);
            if (hash != null && value != null) {
                change.accept(hash, call.bytes(i));
            }
        }
    }

    private static void hsetex(Call call, ReplyWriter out) {
        Options options = Options.parse(call, true);
        Hash present = hash(call);
        for (int i = options.fields.first(); options.condition > 0 && i < options.fields.end(); i += 2) {
            if (call.is(options.condition, "FXX") != (present != null && present.contains(call.bytes(i)))) {
                out.integer(0);
                return;
            }
        }
        Hash hash = present != null ? present : hash(call, call.view().create(call.key(1), KeyType.HASH));
        Changes changes = new Changes();
        for (int i = options.fields.first(); i < options.fields.end(); i += 2) {
            if (options.other) {
                hash.update(call.bytes(i), call.bytes(i + 1));
            } else {
                hash.put(call.bytes(i), call.bytes(i + 1));
                changes.setDeadline(hash, call.bytes(i), options.deadline);
            }
        }
        call.emit(KeyEvent.HSET, 1);
        changes.emit(call);
        out.integer(1);
    }

    /** Returns the fields of a command without options. */
    private static FieldList fields(Call call) {
        return FieldList.last(call, 2, 1, NOT_POSITIVE);
    }

    private static @Nullable Hash hash(Call call) {
        Rows rows = call.rows(1, KeyType.HASH);
        return rows == null ? null : hash(call, rows);
    }

    private static Hash hash(Call call, Rows rows) {
        return new Hash(HashRows.of(rows, call.view().times()));
    }
}
