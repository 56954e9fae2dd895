package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/**
 * Commands on streams. Ids never come from the clock, and idle times are none or weeks. Only the stream {@code blocks}
 * is trimmed approximately: its entries are tiny and none is deleted, so Redis's nodes are Varve's blocks.
 */
final class RandomStreams extends RandomFamily {

    /**
     * {@code k} is a key, {@code n} a new id, {@code i} an id that was new once, {@code a} and {@code z} the ends of a
     * range, {@code g} a group, {@code c} a consumer, {@code v} a value, {@code q} a count, {@code l} a length,
     * {@code t} an idle time, {@code b} the stream {@code blocks} and {@code m} one of its lengths.
     */
    private static final List<String> FORMS = List.of(
            "XADD k n f v|XADD k n f v g2 v|XADD k n v v|XADD k NOMKSTREAM n f v",
            "XADD k n f v|XADD k n f v|XADD k i f v|XADD far * f v|XADD far MAXLEN q * f v|XADD k 0-0 f v|XADD k 0-* f v",
            "XADD k n f v|XADD k MAXLEN l n f v|XADD k MAXLEN = l n f v|XADD k MINID i n f v|XADD k n f|XADD k 1-2-* f v",
            "XADD b MAXLEN ~ m n f 1|XADD b MINID ~ i n f 1|XADD b n f 1|XADD b MAXLEN ~ m LIMIT m n f 1|XLEN b",
            "XTRIM b MAXLEN ~ m|XTRIM b MINID ~ i|XTRIM b MINID ~ i LIMIT m|XTRIM b MAXLEN ~ m LIMIT m|XLEN b|XLEN k",
            "XTRIM k MAXLEN l|XTRIM k MINID i|XTRIM k MAXLEN l LIMIT q|XTRIM k LIMIT q|XTRIM k MAXLEN 1 MINID 1|XLEN k",
            "XRANGE k a z|XRANGE k a z COUNT q|XREVRANGE k z a|XREVRANGE k z a COUNT q|XRANGE k a z COUNT",
            "XDEL k i|XDEL k i i i|XDEL k i x|XSETID k i|XSETID k n|XSETID k n ENTRIESADDED m MAXDELETEDID i",
            "XREAD STREAMS k i|XREAD COUNT q STREAMS k k i i|XREAD STREAMS k $|XREAD STREAMS k >|XREAD STREAMS k k i",
            "XREAD STREAMS b +|XREAD STREAMS none +|XREADGROUP GROUP g c STREAMS k +",
            "XREAD NOACK STREAMS k 0|XREAD GROUP g c STREAMS k 0|XREAD BLOCK -1 STREAMS k 0|XREAD COUNT q STREAMS k 0",
            "XGROUP CREATE k g i|XGROUP CREATE k g $ MKSTREAM|XGROUP CREATE k g 0 MKSTREAM ENTRIESREAD q|XGROUP NO k",
            "XGROUP SETID k g i|XGROUP SETID k g $|XGROUP SETID k g a ENTRIESREAD q|XGROUP CREATECONSUMER k g c",
            "XGROUP DELCONSUMER k g c|XGROUP DESTROY k g|XGROUP CREATE k g 0|XGROUP CREATE k g 0|XINFO GROUPS k",
            "XREADGROUP GROUP g c COUNT q STREAMS k >|XREADGROUP GROUP g c COUNT 2 NOACK STREAMS k >",
            "XREADGROUP GROUP g c COUNT q STREAMS k k > >|XREADGROUP GROUP g c STREAMS k 0|XREADGROUP GROUP g c STREAMS k $",
            "XREADGROUP GROUP g c COUNT q STREAMS k i|XREADGROUP GROUP g c BLOCK 5 STREAMS k 0|XREADGROUP COUNT 1 NOACK STREAMS k >",
            "XACK k g i|XACK k g i i i i|XACK k g i x",
            "XPENDING k g|XPENDING k g a z q|XPENDING k g a z q c|XPENDING k g IDLE t a z 50|XPENDING k g IDLE t - + q c",
            "XCLAIM k g c t i i i|XCLAIM k g c t i i JUSTID|XCLAIM k g c 0 i i FORCE|XCLAIM k g c 0 i i IDLE 2000000000",
            "XCLAIM k g c t i FORCE TIME 1000 RETRYCOUNT q|XCLAIM k g c t i LASTID i|XCLAIM k g c 0 i NO",
            "XAUTOCLAIM k g c t a|XAUTOCLAIM k g c t a COUNT q|XAUTOCLAIM k g c t 0 COUNT 1 JUSTID",
            "XINFO STREAM k|XINFO STREAM k FULL|XINFO STREAM k FULL COUNT q|XINFO GROUPS k|XINFO CONSUMERS k g");

    /** With the endings that consumers add, the digests are in the order of the names. */
    private static final String LONG_NAME = "n".repeat(300);

    private static final Set<String> NOT_COMPARED =
            Set.of("radix-tree-keys", "radix-tree-nodes", "idle", "inactive", "seen-time", "active-time");

    private final Map<String, List<String>> ids = new HashMap<>();
    private String key = "";
    private long millis = 1;
    private long sequence;

    RandomStreams(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return FORMS;
    }

    @Override
    List<List<String>> fill() {
        List<List<String>> commands = new ArrayList<>();
        commands.add(command("SET text 1"));
        commands.add(command("XADD far 9000000000000-18446744073709551610 f 1"));
        commands.add(command("XADD full 18446744073709551615-18446744073709551614 f 1"));
        for (int i = 0; i < (large ? 350 : 5); i++) {
            commands.add(command("XADD b n f 1"));
        }
        for (String name : List.of("s1", "s2")) {
            key = name;
            for (int i = 0; i < (large ? 70 : 2); i++) {
                commands.add(command("XADD " + name + " n f v"));
            }
            commands.add(command("XGROUP CREATE " + name + " g1 0"));
            commands.add(command("XREADGROUP GROUP g1 c COUNT 30 STREAMS " + name + " >"));
        }
        return commands;
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> use(random.nextInt(12) == 0 ? pick("text", "s3", "s4", "full") : pick("s1", "s2"));
            case "b" -> use("blocks");
            case "n" -> newId();
            case "i" -> knownId();
            case "a" -> random.nextBoolean() ? "-" : bound();
            case "z" -> random.nextBoolean() ? "+" : bound();
            case "g" -> pick("g1", "g1", "g1", "g1", "g1", "g", "g\u00ff", LONG_NAME);
            case "c" -> pick("ann", "ann", "bob", "bob", "", LONG_NAME + "2", LONG_NAME + "3");
            case "v" -> pick("", "1", "007", "text", "\u0000\r\n", "x".repeat(large ? 200 : 20));
            case "q" -> between(-1, 6);
            case "l" -> random.nextInt(20) == 0 ? "0" : between(large ? 50 : 2, large ? 90 : 12);
            case "m" -> pick("0", "50", "99", "100", "150", "200", "250", "260", "300", "400", "400", "400");
            case "t" -> pick("0", "0", "1000000000");
            default -> word;
        };
    }

    private String use(String name) {
        key = name;
        return name;
    }

    private String newId() {
        boolean later = random.nextBoolean();
        millis += later ? 1 + random.nextInt(2) : 0;
        sequence = later ? 0 : sequence + 1;
        String id = millis + "-" + sequence;
        ids.computeIfAbsent(key, _ -> new ArrayList<>()).add(id);
        return later ? pick(id, id, millis + "-*", Long.toString(millis)) : pick(id, id, id, millis + "-*");
    }

    private String knownId() {
        List<String> known = ids.getOrDefault(key, List.of("0"));
        if (random.nextInt(30) == 0) {
            return pick("0-0", "18446744073709551616", "1-", "1--0", "1--1", "-", "+", between(0, millis + 1));
        }
        int recent = random.nextBoolean() ? known.size() : Math.min(known.size(), 6);
        return known.get(known.size() - 1 - random.nextInt(recent));
    }

    private String bound() {
        return pick("", "", "(") + (random.nextInt(30) == 0 ? "18446744073709551615" : knownId());
    }

    @Override
    boolean isComparable(List<String> words) {
        if ((words.contains("*") && !words.get(1).equals("far"))
                || (words.contains("~") && !words.get(1).equals("blocks"))
                || (words.size() > 3 && words.subList(2, words.size()).contains("9223372036854775807"))) {
            return false;
        }
        if (words.getFirst().startsWith("XREAD") && words.contains("+") && !isSamePlus(words)) {
            return false;
        }
        if (words.getFirst().equals("XREAD")
                && words.contains("0")
                && words.get(1).equalsIgnoreCase("BLOCK")) {
            return words.get(2).startsWith("-"); // It would wait.
        }
        return !redis70 || isSameIn70(words);
    }

    /** Redis has {@code +} since 7.4. Unlike Varve, it finds no entry if the newest one was deleted. */
    private boolean isSamePlus(List<String> words) {
        return redis74 && (words.getFirst().equals("XREADGROUP") || words.contains("blocks") || words.contains("none"));
    }

    /** Redis 7.2 added times and checks, creates consumers earlier, and reworded an error. */
    private static boolean isSameIn70(List<String> words) {
        List<String> upper =
                words.stream().map(word -> word.toUpperCase(Locale.ROOT)).toList();
        int streams = upper.indexOf("STREAMS");
        return (streams < 0 || (words.size() - streams) % 2 == 1)
                && !upper.contains("XSETID")
                && !upper.contains("CREATECONSUMER")
                && (!upper.contains("XINFO") || (upper.contains("STREAM") && words.size() == 3));
    }

    @Override
    Reply comparable(List<String> command, Reply reply) {
        if (command.getFirst().equals("XPENDING") && command.size() > 3) {
            return withoutTimes(reply);
        }
        return command.getFirst().equals("XINFO") ? withoutTimesAndNodes(reply) : reply;
    }

    /** Removes the last but one element of each pending entry. */
    private static Reply withoutTimes(Reply entries) {
        List<Reply> kept = new ArrayList<>();
        for (Reply entry : entries.elements()) {
            List<Reply> elements = new ArrayList<>(entry.elements());
            elements.remove(elements.size() - 2);
            kept.add(new Reply(entry.text(), elements));
        }
        return new Reply(entries.text(), kept);
    }

    private static Reply withoutTimesAndNodes(Reply reply) {
        List<Reply> kept = new ArrayList<>();
        String name = "";
        for (Reply element : reply.elements()) {
            if (NOT_COMPARED.contains(name) && !element.text().equals(":-1")) {
                kept.add(shape(element));
            } else {
                kept.add(name.equals("pending") ? withoutTimes(element) : withoutTimesAndNodes(element));
            }
            name = element.text().substring(element.text().indexOf(' ') + 1);
        }
        return new Reply(reply.text(), kept);
    }
}
