package dev.varve.redis;

import static dev.varve.redis.MemberFunction.ofNames;
import static dev.varve.redis.MemberFunction.ofScores;
import static dev.varve.redis.RedisCommand.Flag.BLOCKING;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.RedisCommand.Flag.TAKES;
import static dev.varve.redis.types.End.FIRST;
import static dev.varve.redis.types.End.LAST;

import dev.varve.redis.types.End;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The commands on single members of sorted sets, and their pops. The blocking ones answer at once here. */
final class SortedSetCommands {

    /** The options of {@code ZADD}. */
    private enum Option {
        NX,
        XX,
        GT,
        LT,
        CH,
        INCR
    }

    private static final List<Option> OPTIONS = List.of(Option.values());

    private SortedSetCommands() {}

    static Family family() {
        Keys waited = MultiPop.KEYS_BEFORE_TIMEOUT;
        return new Family("sortedset")
                .write("zadd", -4, Keys.FIRST, ofScores((call, out) -> add(call, out, false)), DENY_OOM, FAST)
                .write("zincrby", 4, Keys.FIRST, ofScores((call, out) -> add(call, out, true)), DENY_OOM, FAST)
                .write(
                        "zrem",
                        -3,
                        Keys.FIRST,
                        ofNames((call, out) -> Members.remove(call, out, KeyType.ZSET, KeyEvent.ZREM)),
                        FAST)
                .write("zpopmin", -2, Keys.FIRST, (call, out) -> pop(call, out, FIRST), FAST, TAKES)
                .write("zpopmax", -2, Keys.FIRST, (call, out) -> pop(call, out, LAST), FAST, TAKES)
                .write("bzpopmin", -3, waited, (call, out) -> popOne(call, out, FIRST), BLOCKING, FAST, TAKES)
                .write("bzpopmax", -3, waited, (call, out) -> popOne(call, out, LAST), BLOCKING, FAST, TAKES)
                .write("zmpop", -4, Keys.NONE.andCounted(1), (call, out) -> popMany(call, out, false), TAKES)
                .write("bzmpop", -5, Keys.NONE.andCounted(2), (call, out) -> popMany(call, out, true), BLOCKING, TAKES)
                .read("zcard", 2, Keys.FIRST, (call, out) -> Members.size(call, out, KeyType.ZSET), FAST)
                .read(
                        "zscore",
                        3,
                        Keys.FIRST,
                        ofNames((call, out) -> write(out, score(set(call, 1), call.bytes(2)))),
                        FAST)
                .read("zmscore", -3, Keys.FIRST, ofNames(SortedSetCommands::zmscore), FAST)
                .read("zrank", -3, Keys.FIRST, (call, out) -> rank(call, out, FIRST), FAST)
                .read("zrevrank", -3, Keys.FIRST, (call, out) -> rank(call, out, LAST), FAST)
                .read("zrandmember", -2, Keys.FIRST, SortedSetCommands::zrandmember)
                .read("zscan", -3, Keys.FIRST, (call, out) -> MemberScan.reply(call, out, KeyType.ZSET));
    }

    /** Carries out {@code ZADD} or {@code ZINCRBY}. */
    static void add(Call call, ReplyWriter out, boolean increments) {
        Set<Option> options = increments ? EnumSet.of(Option.INCR) : EnumSet.noneOf(Option.class);
        int first = 2;
        for (Option option; first < call.size() && (option = option(call, first)) != null; first++) {
            options.add(option);
        }
        double[] scores = scores(call, first, options);
        SortedSet set = options.contains(Option.XX) ? set(call, 1) : new SortedSet(call.rowsOrNew(1, KeyType.ZSET));
        Double accepted = null;
        int counted = 0;
        int changed = 0;
        for (int i = 0; set != null && i < scores.length; i++) {
            byte[] name = call.bytes(first + 2 * i + 1);
            Double present = set.score(name);
            accepted = accept(options, present, scores[i]);
            if (accepted != null) {
                set.put(name, present, accepted);
                boolean changes = present != null && present.doubleValue() != accepted.doubleValue();
                counted += present == null || (changes && options.contains(Option.CH)) ? 1 : 0;
                changed += present == null || changes ? 1 : 0;
            }
        }
        call.emitIfAny(options.contains(Option.INCR) ? KeyEvent.ZINCR : KeyEvent.ZADD, changed);
        if (options.contains(Option.INCR)) {
            write(out, accepted);
        } else {
            out.integer(counted);
        }
    }

    private static @Nullable Option option(Call call, int index) {
        for (Option option : OPTIONS) {
            if (call.is(index, option.name())) {
                return option;
            }
        }
        return null;
    }

    /** Checks the options of {@code ZADD}, and returns the scores that follow them. */
    private static double[] scores(Call call, int first, Set<Option> options) {
        int rest = call.size() - first;
        boolean onlyNew = options.contains(Option.NX);
        boolean greater = options.contains(Option.GT);
        boolean less = options.contains(Option.LT);
        if (rest == 0 || rest % 2 != 0) {
            throw CommandException.syntax();
        } else if (onlyNew && options.contains(Option.XX)) {
            throw new CommandException("ERR XX and NX options at the same time are not compatible");
        } else if ((onlyNew && (greater || less)) || (greater && less)) {
            throw new CommandException("ERR GT, LT, and/or NX options at the same time are not compatible");
        } else if (options.contains(Option.INCR) && rest > 2) {
            throw new CommandException("ERR INCR option supports a single increment-element pair");
        }
        double[] scores = new double[rest / 2];
        for (int i = 0; i < scores.length; i++) {
            Double score = Doubles.parse(call.bytes(first + 2 * i));
            if (score == null) {
                throw new CommandException("ERR value is not a valid float");
            }
            scores[i] = score;
        }
        return scores;
    }

    /** Returns the score that a member gets, or null if the options leave the member alone. */
    private static @Nullable Double accept(Set<Option> options, @Nullable Double present, double given) {
        if (options.contains(present == null ? Option.XX : Option.NX)) {
            return null;
        } else if (present == null) {
            return given;
        }
        double score = options.contains(Option.INCR) ? present + given : given;
        if (Double.isNaN(score)) {
            throw new CommandException("ERR resulting score is not a number (NaN)");
        } else if ((options.contains(Option.GT) && score <= present)
                || (options.contains(Option.LT) && score >= present)) {
            return null;
        }
        return score;
    }

    private static void pop(Call call, ReplyWriter out, End end) {
        if (call.size() > 3) {
            throw CommandException.syntax();
        }
        long count = call.size() == 3 ? Counts.positive(call, 2) : 1;
        SortedSet set = set(call, 1);
        List<Scored> popped = set == null ? List.of() : pop(call, set, end, count);
        call.emitIfAny(event(end), popped.size());
        if (call.size() == 3 || popped.isEmpty()) {
            Scored.write(out, popped, true);
        } else {
            out.array(2);
            write(out, popped.getFirst());
        }
    }

    private static KeyEvent event(End popped) {
        return popped == FIRST ? KeyEvent.ZPOPMIN : KeyEvent.ZPOPMAX;
    }

    private static void popOne(Call call, ReplyWriter out, End end) {
        MultiPop.ofOne(call, end)
                .reply(
                        call,
                        out,
                        KeyType.ZSET,
                        event(end),
                        3,
                        rows -> write(
                                out, pop(call, new SortedSet(rows), end, 1).getFirst()));
    }

    private static void popMany(Call call, ReplyWriter out, boolean hasTimeout) {
        MultiPop pop = MultiPop.parse(call, hasTimeout, "MIN", "MAX");
        pop.reply(call, out, KeyType.ZSET, event(pop.end()), 2, rows -> {
            List<Scored> popped = pop(call, new SortedSet(rows), pop.end(), pop.count());
            out.array(popped.size());
            for (Scored member : popped) {
                out.array(2);
                write(out, member);
            }
        });
    }

    private static List<Scored> pop(Call call, SortedSet set, End end, long countMax) {
        long count = Math.min(countMax, set.size());
        List<Scored> popped = new ArrayList<>();
        if (count > 0) {
            set.visit(end, 0, count, call.view()::hold, row -> popped.add(Scored.kept(call.view(), row)));
            set.removeThrough(
                    end, count, popped.getLast().name(), popped.getLast().score());
        }
        return popped;
    }

    private static void zmscore(Call call, ReplyWriter out) {
        SortedSet set = set(call, 1);
        out.array(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            write(out, score(set, call.bytes(i)));
        }
    }

    private static void rank(Call call, ReplyWriter out, End from) {
        boolean withScore = call.size() == 4;
        if (call.size() > 4) {
            throw CommandException.arity(from == FIRST ? "zrank" : "zrevrank");
        } else if (withScore && !call.is(3, "WITHSCORE")) {
            throw CommandException.syntax();
        }
        SortedSet set = set(call, 1);
        Double score = score(set, call.bytes(2));
        if (set == null || score == null) {
            if (withScore) {
                out.nilArray();
            } else {
                out.nil();
            }
            return;
        }
        long below = set.rank(call.bytes(2), score);
        long rank = from == FIRST ? below : set.size() - 1 - below;
        if (withScore) {
            out.array(2);
            out.integer(rank);
            out.decimal(score);
        } else {
            out.integer(rank);
        }
    }

    private static void zrandmember(Call call, ReplyWriter out) {
        RandomMembers.reply(call, out, KeyType.ZSET, "WITHSCORES", row -> out.decimal(SortedSet.score(row)));
    }

    private static void write(ReplyWriter out, Scored member) {
        out.bulk(member.name());
        out.decimal(member.score());
    }

    private static void write(ReplyWriter out, @Nullable Double score) {
        if (score == null) {
            out.nil();
        } else {
            out.decimal(score);
        }
    }

    private static @Nullable Double score(@Nullable SortedSet set, byte[] name) {
        return set == null ? null : set.score(name);
    }

    /** Returns the sorted set that an argument names, or null if the key does not exist. */
    static @Nullable SortedSet set(Call call, int index) {
        Rows rows = call.rows(index, KeyType.ZSET);
        return rows == null ? null : new SortedSet(rows);
    }
}
