package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.List;
import java.util.stream.Collectors;

/** Commands on the bits of strings, and {@code LCS}. */
final class RandomBits extends RandomFamily {

    /**
     * {@code k} is a key, {@code v} a value, {@code w} a word, {@code o} an offset, {@code b} a bit, {@code i} an
     * index, {@code u} a unit, {@code t} a type, {@code f} a field's offset, {@code n} a number, {@code h} a handling
     * of overflow.
     */
    private static final List<String> FORMS = List.of(
            "SET k v|SET k v|SET k w|GET k|GET k|DEL k|EXPIREAT k 4000000000|EXPIRETIME k",
            "SETBIT k o b|GETBIT k o|SETBIT k 4294967296 1|GETBIT k 4294967295",
            "BITCOUNT k|BITCOUNT k i i|BITCOUNT k i i u|BITCOUNT k i",
            "BITPOS k b|BITPOS k b i|BITPOS k b i i|BITPOS k b i i u",
            "BITOP AND k k k|BITOP OR k k k k|BITOP XOR k k k|BITOP NOT k k|BITOP NOT k k k|BITOP AND k k|BITOP NO k k",
            "BITFIELD k GET t f|BITFIELD k SET t f n|BITFIELD k INCRBY t f n GET t f|BITFIELD k",
            "BITFIELD k OVERFLOW h SET t f n|BITFIELD k OVERFLOW h INCRBY t 0 n INCRBY t 0 n OVERFLOW h INCRBY t 0 n",
            "BITFIELD_RO k GET t f GET t f|BITFIELD_RO k SET t f n|BITFIELD_RO k OVERFLOW h",
            "LCS k k|LCS k k LEN|LCS k k IDX|LCS k k IDX MINMATCHLEN i WITHMATCHLEN|LCS k k IDX LEN|SET k w|SET k w");

    RandomBits(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return FORMS;
    }

    @Override
    List<List<String>> fill() {
        return List.of(command("XADD stream 1 field value"));
    }

    @Override
    String argument(String word) {
        int bits = large ? 2_000 : 40;
        return switch (word) {
            case "k" -> random.nextInt(40) == 0 ? "stream" : pick("k1", "k2", "k3", "k4");
            case "v" -> pick("", "17", "\u00ff\u00ff\u00ff", "\u0000\u0000", text(bits / 8, 256));
            case "w" -> text(bits / 8 + 10, 3);
            case "o" -> between(0, bits);
            case "b" -> pick("0", "1");
            case "i" -> random.nextBoolean() ? between(-6, 6) : between(-bits, bits);
            case "u" -> pick("BIT", "BYTE");
            case "t" -> pick("i", "u") + pick("1", "2", "8", "63", "64", between(0, 65));
            case "f" -> pick(between(0, bits), "#" + between(0, 5));
            case "n" -> pick(between(-3, 3), between(-300, 300), Long.toString(random.nextLong() >> random.nextInt(3)));
            case "h" -> pick("WRAP", "SAT", "FAIL");
            default -> word;
        };
    }

    private String text(int lengthMax, int characters) {
        byte[] bytes = new byte[random.nextInt(lengthMax + 1)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = (byte) ('a' + random.nextInt(characters));
        }
        return new String(bytes, ISO_8859_1);
    }

    @Override
    boolean isComparable(List<String> words) {
        if (words.getFirst().equals("EXPIREAT")) {
            return words.getLast().equals("4000000000");
        }
        if (!redis74 && words.getFirst().matches("BITCOUNT|BITPOS") && !hasValidRange(words)) {
            return false; // Before 7.4, Redis looks at the key first.
        }
        // Redis's check of a signed SET overflows for numbers near the lowest one, and saturates them upwards.
        return words.stream().noneMatch("SET"::equalsIgnoreCase)
                || words.stream().noneMatch(word -> word.matches("-\\d{19}"));
    }

    private static boolean hasValidRange(List<String> words) {
        String rest = words.stream().skip(2).map(word -> "|" + word).collect(Collectors.joining());
        String form = words.getFirst().equals("BITCOUNT") ? "(nnu?)?" : "n(n(nu?)?)?";
        return rest.matches(form.replace("n", "(\\|(0|-?[1-9]\\d{0,9}))").replace("u", "(\\|BIT|\\|BYTE)"));
    }
}
