package dev.varve.redis;

import static dev.varve.redis.MemberFunction.ofNames;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.RedisCommand.Flag.TAKES;
import static dev.varve.redis.SetAlgebra.Kind.DIFFERENCE;
import static dev.varve.redis.SetAlgebra.Kind.INTERSECTION;
import static dev.varve.redis.SetAlgebra.Kind.UNION;

import dev.varve.redis.types.MemberSet;
import dev.varve.redis.types.NamedCollection;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The commands on sets. */
final class SetCommands {

    /** Redis keeps up to so many integers in ascending order, and programs rely on that by accident. */
    private static final int ORDERED_MEMBERS_MAX = 512;

    private SetCommands() {}

    static Family family() {
        Keys storing = Keys.ALL.changingFirst();
        return new Family("set")
                .write("sadd", -3, Keys.FIRST, ofNames(SetCommands::sadd), DENY_OOM, FAST)
                .write(
                        "srem",
                        -3,
                        Keys.FIRST,
                        ofNames((call, out) -> Members.remove(call, out, KeyType.SET, KeyEvent.SREM)),
                        FAST)
                .write("smove", 4, Keys.FIRST_TWO, SetCommands::smove, FAST)
                .write("spop", -2, Keys.FIRST, SetCommands::spop, FAST, TAKES)
                .read("scard", 2, Keys.FIRST, (call, out) -> Members.size(call, out, KeyType.SET), FAST)
                .read(
                        "sismember",
                        3,
                        Keys.FIRST,
                        ofNames((call, out) -> Members.contains(call, out, KeyType.SET)),
                        FAST)
                .read("smismember", -3, Keys.FIRST, ofNames(SetCommands::smismember), FAST)
                .read("smembers", 2, Keys.FIRST, SetCommands::smembers)
                .read("srandmember", -2, Keys.FIRST, SetCommands::srandmember)
                .read("sscan", -3, Keys.FIRST, (call, out) -> MemberScan.reply(call, out, KeyType.SET))
                .read("sunion", -2, Keys.ALL, (call, out) -> write(out, combine(call, 1, UNION)))
                .read("sinter", -2, Keys.ALL, (call, out) -> write(out, combine(call, 1, INTERSECTION)))
                .read("sdiff", -2, Keys.ALL, (call, out) -> write(out, combine(call, 1, DIFFERENCE)))
                .read("sintercard", -3, Keys.NONE.andCounted(1), SetCommands::sintercard)
                .write("sunionstore", -3, storing, (call, out) -> store(call, out, UNION), DENY_OOM)
                .write("sinterstore", -3, storing, (call, out) -> store(call, out, INTERSECTION), DENY_OOM)
                .write("sdiffstore", -3, storing, (call, out) -> store(call, out, DIFFERENCE), DENY_OOM);
    }

    private static void sadd(Call call, ReplyWriter out) {
        MemberSet set = new MemberSet(call.rowsOrNew(1, KeyType.SET));
        int added = 0;
        for (int i = 2; i < call.size(); i++) {
            added += set.add(call.bytes(i)) ? 1 : 0;
        }
        out.integer(call.emitIfAny(KeyEvent.SADD, added));
    }

    private static void smove(Call call, ReplyWriter out) {
        NamedCollection source = set(call, 1);
        if (source == null) {
            out.integer(0);
            return;
        }
        set(call, 2); // Refuses a key of another type.
        byte[] member = call.bytes(3);
        boolean found = source.contains(member);
        if (found && !Arrays.equals(call.bytes(1), call.bytes(2))) {
            source.remove(member);
            call.emit(KeyEvent.SREM, 1);
            if (new MemberSet(call.rowsOrNew(2, KeyType.SET)).add(member)) {
                call.emit(KeyEvent.SADD, 2);
            }
        }
        out.integer(found ? 1 : 0);
    }

    private static void spop(Call call, ReplyWriter out) {
        if (call.size() > 3) {
            throw CommandException.syntax();
        }
        long count = call.size() == 3 ? Counts.positive(call, 2) : 1;
        NamedCollection set = set(call, 1);
        List<byte[]> popped = set == null ? List.of() : pop(call, set, count);
        call.emitIfAny(KeyEvent.SPOP, popped.size());
        if (call.size() == 3) {
            write(out, popped);
        } else if (popped.isEmpty()) {
            out.nil();
        } else {
            out.bulk(popped.getFirst());
        }
    }

    private static List<byte[]> pop(Call call, NamedCollection set, long count) {
        KeyView view = call.view();
        if (count >= set.size()) {
            List<byte[]> all = members(view, set);
            view.delete(call.key(1));
            return all;
        }
        List<byte[]> drawn = new RandomMembers(view, set)
                .distinct(count).stream()
                        .map(row -> Costs.keep(view, set.name(row)))
                        .toList();
        drawn.forEach(set::remove);
        return drawn;
    }

    private static void smismember(Call call, ReplyWriter out) {
        NamedCollection set = set(call, 1);
        out.array(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            out.integer(set != null && set.contains(call.bytes(i)) ? 1 : 0);
        }
    }

    private static void smembers(Call call, ReplyWriter out) {
        NamedCollection set = set(call, 1);
        if (set == null || set.size() <= ORDERED_MEMBERS_MAX) {
            write(out, set == null ? List.of() : members(call.view(), set));
            return;
        }
        out.set(Pairs.length(set.size()));
        set.forEach(row -> {
            out.bulk(set.name(row));
            return true;
        });
    }

    private static void srandmember(Call call, ReplyWriter out) {
        if (call.size() > 3) {
            throw CommandException.syntax();
        }
        RandomMembers.reply(call, out, KeyType.SET, "", _ -> {});
    }

    private static void sintercard(Call call, ReplyWriter out) {
        long keys = Counts.ofKeys(call, 1);
        if (keys > call.size() - 2) {
            throw new CommandException("ERR Number of keys can't be greater than number of args");
        }
        int end = 2 + (int) keys;
        long limit = Long.MAX_VALUE;
        for (int i = end; i < call.size(); i += 2) {
            if (i + 1 == call.size() || !call.is(i, "LIMIT")) {
                throw CommandException.syntax();
            }
            limit = Counts.limit(call, i + 1);
        }
        out.integer(algebra(call, 2, end).countIntersection(limit));
    }

    private static void store(Call call, ReplyWriter out, SetAlgebra.Kind kind) {
        Members.store(call, out, KeyType.SET, algebra(call, 2, call.size()), kind);
    }

    private static List<byte[]> combine(Call call, int firstKey, SetAlgebra.Kind kind) {
        return algebra(call, firstKey, call.size()).compute(kind).stream()
                .map(Scored::name)
                .toList();
    }

    private static SetAlgebra algebra(Call call, int firstKey, int end) {
        List<SetAlgebra.Source> sources = new ArrayList<>();
        for (int i = firstKey; i < end; i++) {
            sources.add(new SetAlgebra.Source(set(call, i), 1));
        }
        return new SetAlgebra(call.view(), sources, SetAlgebra.Aggregate.MIN);
    }

    /** Returns all members of a set or sorted set, and counts their memory. */
    static List<byte[]> members(KeyView view, NamedCollection set) {
        List<byte[]> members = new ArrayList<>();
        set.forEach(row -> members.add(Costs.keep(view, set.name(row))));
        return members;
    }

    private static void write(ReplyWriter out, List<byte[]> members) {
        out.set(members.size());
        ordered(members).forEach(out::bulk);
    }

    /** Returns the members of a set in ascending order if they are a few integers, and otherwise as they are. */
    static List<byte[]> ordered(List<byte[]> members) {
        List<byte[]> ascending = ascendingIntegers(members);
        return ascending == null ? members : ascending;
    }

    /** Returns the members of a set in ascending order if they are a few integers, and otherwise null. */
    static @Nullable List<byte[]> ascendingIntegers(List<byte[]> members) {
        if (members.size() > ORDERED_MEMBERS_MAX) {
            return null;
        }
        SortedMap<Long, byte[]> byNumber = new TreeMap<>();
        for (byte[] member : members) {
            Long number = Numbers.parse(member);
            if (number == null) {
                return null;
            }
            byNumber.put(number, member);
        }
        return List.copyOf(byNumber.values());
    }

    private static @Nullable NamedCollection set(Call call, int index) {
        return Members.of(call, index, KeyType.SET);
    }
}
