package dev.varve.redisserver.resp;

import java.util.List;

/** Commands on lists. {@code e} is an end. */
final class RandomLists extends RandomCollections {

    RandomLists(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "LPUSH k m|RPUSH k m|LPUSH k m m m|RPUSHX k m m|LPUSHX k m|" + refill("RPUSH", "m"),
                "LPOP k|RPOP k|LPOP k n|RPOP k n|LMPOP 2 k k e|LMPOP n k k e COUNT n|LMOVE k k e e|RPOPLPUSH k k",
                "BLPOP k k t|BRPOP k t|BLMPOP t 2 k k e COUNT n|BLMOVE k k e e t|BRPOPLPUSH k k t",
                "LSET k i m|LINSERT k BEFORE m m|LINSERT k AFTER m m|LREM k i m|LREM k 0 m|LTRIM k i i|LTRIM k n -2",
                "LLEN k|TYPE k|LINDEX k i|LRANGE k i i|LRANGE k 0 -1",
                "LPOS k m|LPOS k m RANK i|LPOS k m COUNT n|LPOS k m RANK i COUNT n MAXLEN i");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "e" -> pick("LEFT", "RIGHT");
            case "m" -> member(random.nextInt(members() / 3));
            default -> super.argument(word);
        };
    }

    /** Only from 7.2 on does Redis cut the index of {@code LSET} to 32 bits, and refuse the lowest rank. */
    @Override
    boolean isComparable(List<String> words) {
        if (!redis74 && words.getFirst().equals("LREM") && words.contains(Long.toString(Long.MIN_VALUE))) {
            return false; // Redis refuses this count since 7.4.
        }
        return !redis70
                || switch (words.getFirst()) {
                    case "LSET" -> words.stream().noneMatch(word -> word.matches("-?\\d{19}"));
                    case "LPOS" -> !words.contains(Long.toString(Long.MIN_VALUE));
                    default -> true;
                };
    }

    @Override
    List<List<String>> fill() {
        return fill("RPUSH", "m");
    }
}
