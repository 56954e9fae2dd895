package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.List;

/** The commands and options for strings and bits that Redis 8.8 has, and 7.4 lacks. */
final class RandomConditions extends RandomFamily {

    /**
     * {@code k} is a key, {@code v} a value, {@code d} a digest, {@code c} and {@code h} conditions on them, {@code x}
     * a condition on the key, {@code n} a whole number, {@code f} a fraction, {@code u} the unit of a time {@code t},
     * {@code e} a number that may be at the edge of 64 bits, and {@code o} an operation on bits.
     */
    private static final List<String> FORMS = List.of(
            "SET k v|SET k n|SET k f|SET k v EXAT 4000000000|GET k|GET k|EXPIRETIME k|EXPIRETIME k|DIGEST k|RPUSH l v",
            "SET k v c v|SET k v c v GET|SET k v h d|SET k v h d KEEPTTL|SET k v c v u t|SET k v x c v|SET k v c v h d",
            "DELEX k|DELEX k c v|DELEX k c v|DELEX k h d|DELEX k h d|DELEX k x v|DELEX k c",
            "MSETEX 1 k v|MSETEX 2 k v k v x|MSETEX 2 k v k v u t|MSETEX 3 k v k v k v x KEEPTTL|MSETEX n k v k v",
            "MSETEX 1 k v u t x|MSETEX 1 k v x x|MSETEX 1 k v u t u t|MSETEX 1 k v KEEPTTL u t|MSETEX 1 k v GET",
            "INCREX k|INCREX k BYINT n|INCREX k BYINT n UBOUND n|INCREX k LBOUND n UBOUND n BYINT n SATURATE",
            "INCREX k BYINT n SATURATE|INCREX k LBOUND n SATURATE u t|INCREX k UBOUND n u t ENX|INCREX k PERSIST",
            "INCREX k BYFLOAT f|INCREX k UBOUND f BYFLOAT f|INCREX k BYFLOAT f LBOUND f UBOUND f SATURATE u t",
            "INCREX k PXAT 5|INCREX k EXAT 5 ENX|INCREX k ENX|INCREX k ENX PERSIST|INCREX k u t u t|INCREX k ENX LBOUND v",
            "SET edge e|INCREX edge BYINT e|INCREX edge BYINT e SATURATE|INCREX edge BYINT e LBOUND e UBOUND e SATURATE",
            "BITOP o k k|BITOP o k k k|BITOP o k k k k|BITOP o k k k k k|SETBIT k 100 1");

    /** The digests of the empty value and of {@code 1}, and two wrong ones. */
    private static final List<String> DIGESTS =
            List.of("2d06800538d394c2", "65cd25028f98f158", "65CD25028F98F158", "zzzzzzzzzzzzzzzz", "12");

    private String unit = "";

    RandomConditions(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return FORMS;
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> random.nextInt(20) == 0 ? "l" : pick("a", "b", "c", "n1", "n2", "s1", "s2");
            case "v" ->
                pick("", "1", "1", "22", "text", "\u00f0\u000f" + "x".repeat(random.nextInt(large ? 2000 : 20)));
            case "d" -> pick(DIGESTS);
            case "c" -> pick("IFEQ", "IFNE");
            case "h" -> pick("IFDEQ", "IFDNE");
            case "x" -> pick("NX", "XX");
            case "n" -> between(-9, 9);
            case "e" -> pick("" + Long.MAX_VALUE, "" + Long.MIN_VALUE, between(-9, 9));
            case "f" -> random.nextInt(20) == 0 ? pick("inf", "-inf") : pick("0.5", "-1.25", "3", "1e2", "-40.125");
            case "u" -> {
                unit = pick("EXAT", "PXAT");
                yield unit;
            }
            case "t" -> between(4_000_000_000L, 4_000_000_009L) + (unit.equals("EXAT") ? "" : "000");
            case "o" -> pick("DIFF", "DIFF1", "ANDOR", "ONE", "AND", "OR", "XOR", "NOT");
            default -> word;
        };
    }

    @Override
    boolean isComparable(List<String> words) {
        if (!words.contains("edge") && words.stream().anyMatch(word -> word.matches("-?\\d{19}"))) {
            return false; // Varve computes fractions exactly, and keeps times up to 290,000 years.
        }
        // Redis 8.8 sends two replies if GET comes with a wrong digest.
        return !words.contains("GET") || words.stream().noneMatch(word -> word.startsWith("IFD"));
    }

    /** Varve computes fractions exactly, so the replies to {@code INCREX} count as equal if their doubles are. */
    @Override
    Reply comparable(List<String> command, Reply reply) {
        if (!command.getFirst().equals("INCREX") || reply.text().startsWith(":")) {
            return reply;
        } else if (reply.elements().isEmpty()) {
            String text = reply.text();
            return new Reply(text.charAt(0) + "" + Double.valueOf(text.replaceFirst("^(,|\\$\\d+ )", "")), List.of());
        }
        return new Reply(
                reply.text(),
                reply.elements().stream().map(each -> comparable(command, each)).toList());
    }
}
