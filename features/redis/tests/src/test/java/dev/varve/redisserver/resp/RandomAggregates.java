package dev.varve.redisserver.resp;

import java.util.List;

/** The combinations of sorted sets with {@code AGGREGATE COUNT}, which Redis 8.8 has, and 7.4 lacks. */
final class RandomAggregates extends RandomSortedSets {

    RandomAggregates(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "ZADD k s m s m s m|ZRANGE k 0 -1 WITHSCORES",
                "ZUNION 3 k plain k AGGREGATE g WITHSCORES|ZUNION 2 k k WEIGHTS s s AGGREGATE g WITHSCORES",
                "ZINTER 2 k plain AGGREGATE g WITHSCORES|ZINTER 2 k k AGGREGATE g WEIGHTS s s WITHSCORES",
                "ZUNIONSTORE k 2 k k AGGREGATE g|ZUNIONSTORE k 3 k plain k WEIGHTS s s s AGGREGATE g",
                "ZINTERSTORE k 2 k k AGGREGATE g AGGREGATE g|ZINTERSTORE k 2 k k WEIGHTS s s AGGREGATE g",
                "ZDIFF 2 k k AGGREGATE g|ZINTERCARD 2 k k AGGREGATE g|ZADD k s m");
    }

    @Override
    List<String> aggregates() {
        return List.of("COUNT", "COUNT", "count", "SUM", "MIN");
    }
}
