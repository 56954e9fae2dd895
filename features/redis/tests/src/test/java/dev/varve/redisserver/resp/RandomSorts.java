package dev.varve.redisserver.resp;

import java.util.ArrayList;
import java.util.List;

/**
 * {@code SORT} of a list, a set and a sorted set of numbers. {@code w} is a pattern for weights, {@code g} one for
 * values, and {@code d} a direction.
 */
final class RandomSorts extends RandomCollections {

    RandomSorts(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "RPUSH a m m|SADD b m m|ZADD c i m|LREM a 1 m|SREM b m|ZREM c m|RPUSH words m x|DEL words",
                "SET weight i|HSET object f i|SET weight 1.5|DEL weight|DEL object",
                "SORT k|SORT k d|SORT_RO k d LIMIT i i|SORT k ALPHA d|SORT words|SORT words ALPHA LIMIT n i",
                "SORT k BY w d|SORT_RO k BY w GET g GET g LIMIT i i|SORT a BY w ALPHA GET g d",
                "SORT a BY nosort d LIMIT i i|SORT c BY nosort GET g d LIMIT i i|SORT k BY nosort d STORE out",
                "SORT k BY w GET g STORE out|SORT k LIMIT n n STORE out|SORT_RO k STORE out|LRANGE out 0 -1");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "m" -> between(-2, members());
            case "weight" -> "weight:" + argument("m");
            case "object" -> "object:" + argument("m") + ":";
            case "w" -> pick("weight:*", "object:*:->f");
            case "g" -> pick("#", "weight:*", "object:*:->f", "object:*:->", "object:*:", "weight:*->f", "plain");
            case "d" -> pick("ASC", "DESC");
            default -> super.argument(word);
        };
    }

    @Override
    List<List<String>> fill() {
        List<List<String>> commands = new ArrayList<>(List.of(
                List.of("SET", "text", "1"),
                command("RPUSH a" + " m".repeat(members())),
                command("SADD b" + " m".repeat(members())),
                command("ZADD c" + " i m".repeat(members()))));
        for (int i = 0; i < members() / 4; i++) {
            commands.add(command("SET weight i"));
            commands.add(command("HSET object f i"));
        }
        return commands;
    }

    /** Elements must stay numbers, because Redis sorts texts by its locale. An unsorted set has no defined order. */
    @Override
    boolean isComparable(List<String> words) {
        if (!words.getFirst().startsWith("SORT")) {
            return words.stream().allMatch(word -> word.matches("[a-zA-Z]+|-?[1-9]\\d{0,5}|0|1\\.5|\\w+:.*"));
        }
        int by = words.indexOf("BY");
        boolean unsorted = by > 0 && by + 1 < words.size() && !words.get(by + 1).contains("*");
        return !(unsorted && words.get(1).equals("b") && !words.contains("STORE"));
    }
}
