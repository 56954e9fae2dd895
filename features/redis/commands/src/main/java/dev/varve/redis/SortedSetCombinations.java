package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.SetAlgebra.Kind.DIFFERENCE;
import static dev.varve.redis.SetAlgebra.Kind.INTERSECTION;
import static dev.varve.redis.SetAlgebra.Kind.UNION;

import dev.varve.redis.SetAlgebra.Aggregate;
import dev.varve.redis.SetAlgebra.Kind;
import dev.varve.redis.SetAlgebra.Source;
import dev.varve.sequencer.operations.KeyType;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The commands that combine sorted sets, and plain sets with them. */
final class SortedSetCombinations {

    /** What a command does with its result. */
    private enum Use {
        REPLY,
        STORE,
        COUNT
    }

    private SortedSetCombinations() {}

    static Family family() {
        Keys reading = Keys.NONE.andCounted(1);
        Keys storing = Keys.FIRST.andCounted(2).changingFirst();
        return new Family("sortedset")
                .read("zunion", -3, reading, (call, out) -> combine(call, out, UNION, Use.REPLY))
                .read("zinter", -3, reading, (call, out) -> combine(call, out, INTERSECTION, Use.REPLY))
                .read("zdiff", -3, reading, (call, out) -> combine(call, out, DIFFERENCE, Use.REPLY))
                .read("zintercard", -3, reading, (call, out) -> combine(call, out, INTERSECTION, Use.COUNT))
                .write("zunionstore", -4, storing, store(UNION), DENY_OOM)
                .write("zinterstore", -4, storing, store(INTERSECTION), DENY_OOM)
                .write("zdiffstore", -4, storing, store(DIFFERENCE), DENY_OOM);
    }

    private static RedisCommand.Function store(Kind kind) {
        return (call, out) -> combine(call, out, kind, Use.STORE);
    }

    private static void combine(Call call, ReplyWriter out, Kind kind, Use use) {
        int firstKey = use == Use.STORE ? 3 : 2;
        List<Source> sources = sources(call, firstKey);
        boolean weighs = kind != DIFFERENCE && use != Use.COUNT;
        Aggregate aggregate = Aggregate.SUM;
        boolean withScores = false;
        long limit = Long.MAX_VALUE;
        for (int i = firstKey + sources.size(); i < call.size(); i++) {
            int following = call.size() - 1 - i;
            if (weighs && following >= sources.size() && call.is(i, "WEIGHTS")) {
                for (int source = 0; source < sources.size(); source++) {
                    sources.set(source, new Source(sources.get(source).members(), weight(call.bytes(++i))));
                }
            } else if (weighs && following > 0 && call.is(i, "AGGREGATE")) {
                aggregate = aggregate(call, ++i);
            } else if (use == Use.REPLY && call.is(i, "WITHSCORES")) {
                withScores = true;
            } else if (use == Use.COUNT && following > 0 && call.is(i, "LIMIT")) {
                limit = Counts.limit(call, ++i);
            } else {
                throw CommandException.syntax();
            }
        }
        SetAlgebra algebra = new SetAlgebra(call.view(), sources, aggregate);
        switch (use) {
            case COUNT -> out.integer(algebra.countIntersection(limit));
            case STORE -> Members.store(call, out, KeyType.ZSET, algebra, kind);
            case REPLY -> {
                List<Scored> members = algebra.compute(kind);
                Scored.sort(call.view(), members);
                Scored.write(out, members, withScores);
            }
        }
    }

    /** Returns the keys that follow their number. Redis checks their types before the options. */
    private static List<Source> sources(Call call, int firstKey) {
        long count = call.number(firstKey - 1);
        if (count < 1) {
            throw new CommandException(
                    "ERR at least 1 input key is needed for '" + call.text(0).toLowerCase(Locale.ROOT) + "' command");
        } else if (count > call.size() - firstKey) {
            throw CommandException.syntax();
        }
        List<Source> sources = new ArrayList<>();
        for (int i = firstKey; i < firstKey + count; i++) {
            KeyType type = call.view().type(call.key(i)) == KeyType.SET ? KeyType.SET : KeyType.ZSET;
            sources.add(new Source(Members.of(call, i, type), 1));
        }
        return sources;
    }

    private static double weight(byte[] text) {
        Double weight = Doubles.parse(text);
        if (weight == null) {
            throw new CommandException("ERR weight value is not a float");
        }
        return weight;
    }

    private static Aggregate aggregate(Call call, int index) {
        for (Aggregate aggregate : Aggregate.values()) {
            if (call.is(index, aggregate.name())) {
                return aggregate;
            }
        }
        throw CommandException.syntax();
    }
}
