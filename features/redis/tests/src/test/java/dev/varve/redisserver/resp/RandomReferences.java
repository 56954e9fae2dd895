package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.ArrayList;
import java.util.List;

/** The commands and options for streams that Redis 8.8 has, and 7.4 lacks, among those that show their effects. */
final class RandomReferences extends RandomFamily {

    /**
     * {@code k} is a key, {@code n} a new id, {@code i} an id that may have been new once, {@code g} a group, {@code c}
     * a consumer, {@code r} a rule for references, {@code s} one that looks at groups, {@code m} a mode of
     * {@code XNACK}, {@code q} a count, {@code l} a length and {@code t} an idle time.
     */
    private static final List<String> FORMS = List.of(
            "XADD k n f 1|XADD k r n f 1|XADD k n ACKED DELREF",
            "XADD k n f 1|XADD k r MAXLEN l n f 1|XADD k MINID i r NOMKSTREAM n f 1|XADD k MAXLEN ~ l s n f 1",
            "XTRIM k MAXLEN l r|XTRIM k r MINID i|XTRIM k s MINID ~ i LIMIT 0|XTRIM k MAXLEN 0 ACKED|XTRIM k r r MAXLEN l",
            "XDELEX k IDS 1 i|XDELEX k r IDS 3 i i i|XDELEX k IDS 2 i i r|XDELEX k r IDS q i i|XDELEX k r r IDS 1 i",
            "XACKDEL k g IDS 1 i|XACKDEL k g r IDS 4 i i i i|XACKDEL k g IDS 2 i i r|XACKDEL k g r IDS q i i",
            "XNACK k g m IDS 3 i i i|XNACK k g m IDS 2 i i FORCE|XNACK k g m RETRYCOUNT q IDS 2 i i|XNACK k g m IDS q i",
            "XREADGROUP GROUP g c COUNT 3 STREAMS k >|XREADGROUP GROUP g c STREAMS k 0",
            "XCLAIM k g c t i i i|XCLAIM k g c t i i JUSTID|XAUTOCLAIM k g c t 0 COUNT 2|XACK k g i i i i|XDEL k i",
            "XPENDING k g|XPENDING k g - + 200|XPENDING k g IDLE t - + 200|XPENDING k g - + 200 c",
            "XRANGE k - +|XLEN k|XINFO GROUPS k|XGROUP DELCONSUMER k g c|XGROUP CREATE k g 0|XGROUP SETID k g i");

    private int lastId;

    RandomReferences(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return FORMS;
    }

    /** Redis ends a trim with {@code ACKED} early at the border of a node, so each stream gets only one node. */
    @Override
    List<List<String>> fill() {
        List<List<String>> commands = new ArrayList<>();
        commands.add(command("CONFIG SET stream-node-max-entries 0"));
        commands.add(command("CONFIG SET stream-node-max-bytes 0"));
        commands.add(command("SET text 1"));
        for (int i = 0; i < (large ? 70 : 6); i++) {
            commands.add(command("XADD s1 n f 1"));
            commands.add(command("XADD s2 " + lastId + " f 1"));
        }
        for (String group : List.of("s1 g1", "s1 g2", "s2 g1")) {
            commands.add(command("XGROUP CREATE " + group + " 0"));
        }
        commands.add(command("XREADGROUP GROUP g1 c COUNT 65 STREAMS s1 s2 > >"));
        commands.add(command("XREADGROUP GROUP g2 c COUNT 50 NOACK STREAMS s1 >"));
        return commands;
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> random.nextInt(12) == 0 ? pick("text", "s3") : pick("s1", "s2");
            case "n" -> Integer.toString(++lastId);
            case "i" -> between(random.nextBoolean() ? 0 : Math.max(0, lastId - 12), lastId + 1L);
            case "g" -> pick("g1", "g1", "g1", "g2");
            case "c" -> pick("ann", "bob", "");
            case "r" -> pick("KEEPREF", "DELREF", "ACKED", "ACKED");
            case "s" -> pick("DELREF", "ACKED");
            case "m" -> pick("SILENT", "FAIL", "FATAL");
            case "q" -> between(-1, 3);
            case "l" -> between(large ? 40 : 2, large ? 80 : 12);
            case "t" -> pick("0", "1000000000");
            default -> word;
        };
    }

    @Override
    boolean isComparable(List<String> words) {
        return (!words.contains("~") || words.contains("ACKED") || words.contains("DELREF"))
                && !words.contains("" + Long.MAX_VALUE);
    }

    /** Keeps of an idle time only whether it is -1, as that of a released entry is. */
    @Override
    Reply comparable(List<String> command, Reply reply) {
        if (!command.getFirst().equals("XPENDING") || command.size() == 3) {
            return reply;
        }
        List<Reply> entries = new ArrayList<>();
        for (Reply entry : reply.elements()) {
            List<Reply> elements = new ArrayList<>(entry.elements());
            elements.set(2, elements.get(2).text().equals(":-1") ? elements.get(2) : shape(elements.get(2)));
            entries.add(new Reply(entry.text(), elements));
        }
        return new Reply(reply.text(), entries);
    }
}
