package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.List;

/**
 * The expiry of fields, as Redis 7.4 has it. {@code s} is a time in seconds and {@code l} one in milliseconds, far
 * ahead or long ago. {@code c} is a condition.
 */
final class RandomFields extends RandomCollections {

    RandomFields(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "HSET k m i|HSETNX k m i|HINCRBY k m i|HDEL k m m|COPY k k REPLACE|" + refill("HSET", "m i"),
                "HEXPIREAT k s FIELDS 2 m m|HPEXPIREAT k l c FIELDS 3 m m m|HEXPIREAT k s c FIELDS 1 m",
                "HEXPIRE k 0 FIELDS 1 m|HPEXPIRE k 0 c FIELDS 2 m m|HPERSIST k FIELDS 2 m m|HTTL missing FIELDS n m",
                "HEXPIRETIME k FIELDS 2 m m|HPEXPIRETIME k FIELDS 3 m m m|HLEN k|HGETALL k|HSCAN k 0 COUNT 100000",
                "HSCAN k 0 NOVALUES COUNT 100000|HSCAN k 0 COUNT 100000 MATCH p NOVALUES");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "s" -> random.nextInt(9) == 0 ? "5" : between(4_000_000_000L, 4_000_000_003L);
            case "l" -> argument("s") + pick("000", "001", "999");
            case "c" -> pick("NX", "XX", "GT", "LT");
            default -> super.argument(word);
        };
    }

    @Override
    List<List<String>> fill() {
        return fill("HSET", "m i");
    }

    @Override
    Reply comparable(List<String> command, Reply reply) {
        return command.getFirst().equals("HGETALL") ? sorted(reply, 2) : super.comparable(command, reply);
    }
}
