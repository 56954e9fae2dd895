package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.ArrayList;
import java.util.List;

/**
 * What the generators for hashes, sets, lists and sorted sets share. The placeholders are {@code k} for a key,
 * {@code m} for a member, {@code i} for an index, {@code n} for a count, {@code t} for a timeout, and {@code p} for a
 * pattern.
 */
abstract class RandomCollections extends RandomFamily {

    static final List<String> KEYS = List.of("a", "b", "c");

    RandomCollections(Round round) {
        super(round);
    }

    /** Returns the number of different members. */
    final int members() {
        return large ? 200 : 12;
    }

    /**
     * Returns a member. Some are numbers, and some are not ASCII. Some are too long to stand for themselves, and differ
     * at their start or only at their end.
     */
    final String member(int number) {
        return switch (number % 6) {
            case 0, 1 -> Integer.toString(number - 5);
            case 2 -> "\u00ff\0" + number;
            case 3 -> large ? number + "-".repeat(250 + number % 12) : "m".repeat(number / 6);
            case 4 -> large ? "-".repeat(254 + number % 4) + number : "m" + number;
            default -> "m" + number;
        };
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> random.nextInt(25) == 0 ? pick("text", "missing") : pick(KEYS);
            case "m" -> member(random.nextInt(members()));
            case "i" -> random.nextBoolean() ? between(-3, 3) : between(-members(), members());
            case "n" -> between(0, random.nextInt(10) == 0 ? members() / 4 : 3);
            case "t" -> pick("0", "1", "0.5", "1e2", "-1", "x");
            case "p" -> pick("*", "m*", "*1*", "?", "[0-4]*", "*-");
            default -> word;
        };
    }

    /** Returns commands that create a string, and fill each key by repeating the end of a form. */
    final List<List<String>> fill(String name, String repeated) {
        List<List<String>> commands = new ArrayList<>(List.of(List.of("SET", "text", "1")));
        for (String key : KEYS) {
            commands.add(command(name + " " + key + (" " + repeated).repeat(members())));
        }
        return commands;
    }

    /** Returns a form that makes a key large again, after other commands have emptied or replaced it. */
    final String refill(String name, String repeated) {
        return name + " k" + (" " + repeated).repeat(members() / 2);
    }

    /** Returns false for a scan that may end early, and for a count that Redis 7.0 refuses in other words. */
    @Override
    boolean isComparable(List<String> words) {
        if (words.getFirst().endsWith("SCAN") && words.size() > 2) {
            boolean whole = words.get(2).matches("0|x|nan") && words.contains("100000");
            return whole && !words.getLast().isEmpty();
        }
        boolean huge = words.stream().anyMatch(word -> word.matches("-?922337203685477580."));
        return !(redis70 && huge && words.getFirst().matches(".RAND.*|LPOS|B.*"));
    }

    @Override
    Reply comparable(List<String> command, Reply reply) {
        String name = command.getFirst();
        if (name.endsWith("SCAN")) {
            boolean onlyNames = name.equals("SSCAN") || command.stream().anyMatch("NOVALUES"::equalsIgnoreCase);
            Reply members = sorted(reply.elements().getLast(), onlyNames ? 1 : 2);
            return new Reply(reply.text(), List.of(reply.elements().getFirst(), members));
        }
        return name.contains("RAND") ? shape(reply) : reply;
    }
}
