package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.Collections;
import java.util.List;

/**
 * Commands on sorted sets. {@code s} is a score, {@code b} the end of a range of scores, {@code l} that of a range of
 * names, {@code o} an option of {@code ZADD}, and {@code e} an end. All members of the key {@code names} have score 0.
 */
class RandomSortedSets extends RandomCollections {

    RandomSortedSets(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "ZADD k s m|ZADD k s m s m|ZADD k o s m|ZADD k o o s m s m|ZADD k o o s m|ZINCRBY k s m",
                refill("ZADD", "s m") + "|ZADD names" + " 0 m".repeat(members() / 2) + "|SADD plain m m m",
                "ZREM k m|ZREM k m m m|ZREMRANGEBYRANK k i i|ZREMRANGEBYSCORE k b b|ZREMRANGEBYLEX names l l",
                "ZPOPMIN k|ZPOPMAX k|ZPOPMIN k n|ZPOPMAX k n|ZMPOP 2 k k e|ZMPOP n k k e COUNT n|BZPOPMIN k k t"
                        + "|BZPOPMAX k t|BZMPOP t 1 k e COUNT n",
                "ZCARD k|TYPE k|ZSCORE k m|ZMSCORE k m m|ZRANK k m|ZREVRANK k m|ZRANK k m WITHSCORE|ZCOUNT k b b",
                "ZRANGE k i i|ZRANGE k 0 -1 WITHSCORES|ZRANGE k i i REV|ZREVRANGE k i i WITHSCORES|ZRANGESTORE k k i i"
                        + "|ZRANGE k i i LIMIT i i",
                "ZRANGE k b b BYSCORE LIMIT i i|ZRANGE k b b REV BYSCORE WITHSCORES|ZRANGEBYSCORE k b b"
                        + "|ZREVRANGEBYSCORE k b b LIMIT n i WITHSCORES|ZRANGESTORE k k b b BYSCORE REV LIMIT n i",
                "ZRANGEBYLEX names l l|ZREVRANGEBYLEX names l l LIMIT n i|ZLEXCOUNT names l l"
                        + "|ZRANGE names l l BYLEX REV|ZRANGESTORE k names l l BYLEX|ZRANGEBYLEX names l l WITHSCORES",
                "ZUNION 2 k k WITHSCORES|ZINTER 2 k k WEIGHTS s s WITHSCORES|ZDIFF 3 k plain k WITHSCORES"
                        + "|ZINTER 2 k plain AGGREGATE g WITHSCORES|ZINTERCARD 2 k k|ZINTERCARD n k k LIMIT i"
                        + "|ZUNIONSTORE k 3 k plain k WEIGHTS s s s AGGREGATE g|ZINTERSTORE k 2 k k|ZDIFFSTORE k n k k",
                "ZRANDMEMBER k|ZRANDMEMBER k i|ZRANDMEMBER k i WITHSCORES|ZSCAN names 0 MATCH p COUNT 100000");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "s" -> random.nextInt(8) > 0 ? between(-4, 4) : pick("inf", "-inf", "0.5", "-2.5", "1e1", "0x2");
            case "b" -> pick("", "", "(") + (random.nextInt(4) > 0 ? argument("s") : pick("-inf", "+inf"));
            case "l" -> random.nextInt(4) > 0 ? pick("(", "[") + argument("m") : pick("-", "+");
            case "o" -> pick("NX", "XX", "GT", "LT", "CH", "INCR");
            case "e" -> pick("MIN", "MAX");
            case "g" -> pick(aggregates());
            default -> super.argument(word);
        };
    }

    /** Returns those that the other server has. */
    List<String> aggregates() {
        return List.of("SUM", "MIN", "MAX");
    }

    @Override
    List<List<String>> fill() {
        return fill("ZADD", "s m");
    }

    /** Redis does not define ranges of names among different scores. Redis 7.0 has no rank with a score. */
    @Override
    boolean isComparable(List<String> words) {
        if (words.getFirst().equals("ZADD") && words.contains("names")) {
            return words.stream().filter("0"::equals).count() >= members() / 2;
        } else if (!aggregates().contains("COUNT")
                && Collections.indexOfSubList(words, List.of("AGGREGATE", "COUNT")) >= 0) {
            return false;
        }
        boolean byName = words.stream().anyMatch(word -> word.endsWith("LEX") || word.equals("ZLEXCOUNT"));
        boolean withScore = words.getFirst().matches("Z(REV)?RANK") && words.size() > 3;
        return (!byName || words.contains("names")) && !(redis70 && withScore) && super.isComparable(words);
    }

    /** A large sorted set of Redis keeps the sign of a score of 0. */
    @Override
    Reply comparable(List<String> command, Reply reply) {
        return super.comparable(command, withoutSignOfZero(reply));
    }

    private static Reply withoutSignOfZero(Reply reply) {
        String text = switch (reply.text()) {
            case "$2 -0" -> "$1 0";
            case ",-0" -> ",0";
            default -> reply.text();
        };
        return new Reply(
                text,
                reply.elements().stream()
                        .map(RandomSortedSets::withoutSignOfZero)
                        .toList());
    }
}
