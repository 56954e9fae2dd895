package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.List;

/** Commands on hashes. {@code v} is a value, and {@code d} a fraction that a binary number holds exactly. */
final class RandomHashes extends RandomCollections {

    RandomHashes(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "HSET k m v|HSET k m v m v|HMSET k m v m v|HSETNX k m v|" + refill("HSET", "m v"),
                "HDEL k m|HDEL k m m m m",
                "HINCRBY k m i|HINCRBY k m v|HINCRBYFLOAT k real d|HSET k real d|HDEL k real",
                "HGET k m|HMGET k m m real|HEXISTS k m|HSTRLEN k m|HLEN k|TYPE k",
                "HGETALL k|HKEYS k|HVALS k|HSCAN k 0 COUNT 100000|HSCAN k 0 MATCH p COUNT 100000",
                "HRANDFIELD k|HRANDFIELD k i|HRANDFIELD k i WITHVALUES");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "v" -> pick("", "7", "-3", "text", "v".repeat(130), "9223372036854775806", "-9223372036854775807");
            case "d" -> pick("1.5", "-0.25", "1e3", "3", "x", "0x10", redis70 ? "2" : "inf");
            default -> super.argument(word);
        };
    }

    @Override
    List<List<String>> fill() {
        return fill("HSET", "m v");
    }

    /** Varve adds fractions exactly, so they must not meet numbers that Redis rounds. */
    @Override
    boolean isComparable(List<String> words) {
        boolean isReal = words.contains("real");
        boolean rounds = isReal && words.stream().anyMatch(word -> word.length() > 18);
        return !rounds && (isReal || !words.getFirst().equals("HINCRBYFLOAT")) && super.isComparable(words);
    }

    @Override
    Reply comparable(List<String> command, Reply reply) {
        return switch (command.getFirst()) {
            case "HGETALL" -> sorted(reply, 2);
            case "HKEYS", "HVALS" -> sorted(reply, 1);
            default -> super.comparable(command, reply);
        };
    }
}
