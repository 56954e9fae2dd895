package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.types.End.FIRST;
import static dev.varve.redis.types.End.LAST;

import dev.varve.redis.types.End;
import dev.varve.redis.types.Range;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The commands that read, count or remove a range of a sorted set. */
final class SortedSetRanges {

    /** What the ends of a range are. */
    private enum By {
        RANK,
        SCORE,
        NAME
    }

    /** The options of {@code ZRANGE} and its older forms. */
    private record Query(By by, End from, boolean withScores, long offset, long limit) {

        /**
         * @param key the index of the key, which the two ends and then the options follow
         * @param by null if an option may choose it
         * @param from null if an option may choose it
         */
        static Query parse(Call call, int key, @Nullable By by, @Nullable End from) {
            boolean stores = key > 1;
            boolean withScores = false;
            long offset = 0;
            long limit = -1;
            for (int i = key + 3; i < call.size(); i++) {
                if (!stores && call.is(i, "WITHSCORES")) {
                    withScores = true;
                } else if (i + 2 < call.size() && call.is(i, "LIMIT")) {
                    offset = call.number(++i);
                    limit = call.number(++i);
                } else if (from == null && call.is(i, "REV")) {
                    from = LAST;
                } else if (by == null && call.is(i, "BYLEX")) {
                    by = By.NAME;
                } else if (by == null && call.is(i, "BYSCORE")) {
                    by = By.SCORE;
                } else {
                    throw CommandException.syntax();
                }
            }
            Query query = new Query(by == null ? By.RANK : by, from == null ? FIRST : from, withScores, offset, limit);
            if (limit != -1 && query.by() == By.RANK) {
                throw new CommandException(
                        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
            } else if (withScores && query.by() == By.NAME) {
                throw new CommandException("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
            }
            return query;
        }
    }

    private SortedSetRanges() {}

    static Family family() {
        return new Family("sortedset")
                .read("zrange", -4, Keys.FIRST, (call, out) -> read(call, out, null, null))
                .read("zrevrange", -4, Keys.FIRST, (call, out) -> read(call, out, By.RANK, LAST))
                .read("zrangebyscore", -4, Keys.FIRST, (call, out) -> read(call, out, By.SCORE, FIRST))
                .read("zrevrangebyscore", -4, Keys.FIRST, (call, out) -> read(call, out, By.SCORE, LAST))
                .read("zrangebylex", -4, Keys.FIRST, (call, out) -> read(call, out, By.NAME, FIRST))
                .read("zrevrangebylex", -4, Keys.FIRST, (call, out) -> read(call, out, By.NAME, LAST))
                .write("zrangestore", -5, Keys.FIRST_TWO.changingFirst(), SortedSetRanges::zrangestore, DENY_OOM)
                .read("zcount", 4, Keys.FIRST, (call, out) -> count(call, out, By.SCORE), FAST)
                .read("zlexcount", 4, Keys.FIRST, (call, out) -> count(call, out, By.NAME), FAST)
                .write("zremrangebyrank", 4, Keys.FIRST, SortedSetRanges::zremrangebyrank)
                .write("zremrangebyscore", 4, Keys.FIRST, (call, out) -> remove(call, out, By.SCORE))
                .write("zremrangebylex", 4, Keys.FIRST, (call, out) -> remove(call, out, By.NAME));
    }

    private static void read(Call call, ReplyWriter out, @Nullable By by, @Nullable End from) {
        Query query = Query.parse(call, 1, by, from);
        if (query.by() != By.RANK) {
            List<Scored> members = new ArrayList<>();
            select(call, 1, query).accept(row -> members.add(Scored.kept(call.view(), row)));
            Scored.write(out, members, query.withScores());
            return;
        }
        // The head tells the length of this reply, so the members need not be collected first.
        Indexes ranks = Indexes.parse(call, 2);
        SortedSet set = SortedSetCommands.set(call, 1);
        long count = set == null ? 0 : ranks.count(set.size());
        Pairs.begin(out, count, query.withScores());
        if (set != null) {
            set.visit(query.from(), ranks.first(set.size()), count, call.view()::hold, row -> {
                new Scored(set.name(row), SortedSet.score(row)).write(out, query.withScores());
                return true;
            });
        }
    }

    private static void zrangestore(Call call, ReplyWriter out) {
        Consumer<Rows.Visitor> selection = select(call, 2, Query.parse(call, 2, null, null));
        Members.store(call, out, 1, KeyType.ZSET, KeyEvent.ZRANGESTORE, rows -> {
            SortedSet target = new SortedSet(rows);
            selection.accept(row -> {
                target.put(SortedSet.nameOf(row), null, SortedSet.score(row));
                return true;
            });
            return target.size();
        });
    }

    /** Checks the arguments and opens the set. Returns what visits the members that the query selects. */
    private static Consumer<Rows.Visitor> select(Call call, int key, Query query) {
        if (query.by() == By.RANK) {
            Indexes ranks = Indexes.parse(call, key + 1);
            SortedSet set = SortedSetCommands.set(call, key);
            return set == null
                    ? _ -> {}
                    : visitor -> set.visit(
                            query.from(), ranks.first(set.size()), ranks.count(set.size()), call.view()::hold, visitor);
        }
        Range range = query.from() == FIRST
                ? range(call, query.by(), call.bytes(key + 1), call.bytes(key + 2))
                : range(call, query.by(), call.bytes(key + 2), call.bytes(key + 1));
        SortedSet set = SortedSetCommands.set(call, key);
        long countMax = query.limit() < 0 ? Long.MAX_VALUE : query.limit();
        return set == null || query.offset() < 0
                ? _ -> {}
                : visitor -> set.visit(range, query.from(), query.offset(), countMax, call.view()::hold, visitor);
    }

    private static void count(Call call, ReplyWriter out, By by) {
        Range range = range(call, by, call.bytes(2), call.bytes(3));
        SortedSet set = SortedSetCommands.set(call, 1);
        out.integer(set == null ? 0 : set.count(range));
    }

    private static void zremrangebyrank(Call call, ReplyWriter out) {
        Indexes ranks = Indexes.parse(call, 2);
        SortedSet set = SortedSetCommands.set(call, 1);
        long count = set == null ? 0 : ranks.count(set.size());
        if (set != null && count == set.size()) {
            call.view().delete(call.key(1));
        } else if (set != null && count > 0) {
            set.remove(ranks.first(set.size()), count, call.view()::hold);
        }
        out.integer(call.emitIfAny(KeyEvent.ZREMRANGEBYRANK, count));
    }

    private static void remove(Call call, ReplyWriter out, By by) {
        Range range = range(call, by, call.bytes(2), call.bytes(3));
        SortedSet set = SortedSetCommands.set(call, 1);
        long count;
        if (set != null && set.isCoveredBy(range)) {
            count = set.size();
            call.view().delete(call.key(1));
        } else {
            count = set == null ? 0 : set.remove(range);
        }
        out.integer(call.emitIfAny(by == By.SCORE ? KeyEvent.ZREMRANGEBYSCORE : KeyEvent.ZREMRANGEBYLEX, count));
    }

    private static Range range(Call call, By by, byte[] min, byte[] max) {
        Costs.beforeCopy(call.view(), by == By.SCORE ? 0 : (long) min.length + max.length);
        return by == By.SCORE
                ? new Range.Scores(score(min), excludes(min), score(max), excludes(max))
                : new Range.Lexical(border(min, FIRST), border(max, LAST));
    }

    private static boolean excludes(byte[] end) {
        return end.length > 0 && end[0] == '(';
    }

    private static double score(byte[] end) {
        Double score = Doubles.parseLeniently(end, excludes(end) ? 1 : 0, false);
        if (score == null) {
            throw new CommandException("ERR min or max is not a float");
        }
        return score;
    }

    private static Range.Border border(byte[] text, End end) {
        int mark = text.length == 0 ? 0 : text[0];
        if (mark == '(' || mark == '[') {
            Range.Side side = excludes(text) == (end == FIRST) ? Range.Side.ABOVE_NAME : Range.Side.BELOW_NAME;
            return new Range.Border(side, Arrays.copyOfRange(text, 1, text.length));
        } else if ((mark == '-' || mark == '+') && (text.length == 1 || text[1] == 0)) {
            return mark == '-' ? Range.Border.BELOW_ALL : Range.Border.ABOVE_ALL;
        }
        throw new CommandException("ERR min or max not valid string range item");
    }
}
