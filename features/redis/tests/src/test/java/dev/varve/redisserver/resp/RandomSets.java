package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.List;

/** Commands on sets. */
final class RandomSets extends RandomCollections {

    RandomSets(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "SADD k m|SADD k m m m|SADD numbers i i|" + refill("SADD", "m"),
                "SREM k m|SREM k m m m|SREM numbers i|SMOVE k k m|SPOP k 0|SADD one x|SPOP one|SPOP k 100000",
                "SISMEMBER k m|SMISMEMBER k m m m|SCARD k|TYPE k|SMEMBERS k|SMEMBERS numbers",
                "SUNION k|SUNION k k k|SINTER k k|SINTER k k k|SDIFF k k|SDIFF k numbers k",
                "SUNIONSTORE k k k|SINTERSTORE k k k|SDIFFSTORE k k k|SINTERCARD 2 k k|SINTERCARD n k k LIMIT i",
                "SRANDMEMBER k|SRANDMEMBER k i|SSCAN k 0 COUNT 100000|SSCAN k 0 COUNT 100000 MATCH p");
    }

    @Override
    List<List<String>> fill() {
        return fill("SADD", "m");
    }

    /** After a pop that chooses, the servers would have different members. */
    @Override
    boolean isComparable(List<String> words) {
        if (words.getFirst().equals("SPOP") && words.size() == 2) {
            return words.getLast().equals("one");
        } else if (words.contains("one")) {
            return words.equals(List.of("SADD", "one", "x"));
        }
        boolean addsText = words.getFirst().equals("SADD")
                && words.contains("numbers")
                && !words.stream().skip(2).allMatch(word -> word.matches("0|-?[1-9]\\d{0,9}"));
        return !addsText && super.isComparable(words);
    }

    @Override
    Reply comparable(List<String> command, Reply reply) {
        return switch (command.getFirst()) {
            case "SMEMBERS" -> command.contains("numbers") ? reply : sorted(reply, 1);
            case "SUNION", "SINTER", "SDIFF", "SPOP" -> sorted(reply, 1);
            default -> super.comparable(command, reply);
        };
    }
}
