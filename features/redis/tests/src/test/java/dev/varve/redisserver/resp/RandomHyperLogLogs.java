package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.ArrayList;
import java.util.List;

/** Commands on HyperLogLogs: sparse ones, dense ones, and strings that only look like one. */
final class RandomHyperLogLogs extends RandomFamily {

    private static final String SPARSE = "HYLL\u0001" + "\u0000".repeat(10) + "\u0080";

    /** {@code k} is a key, {@code e} an element, and {@code s} a string that may be damaged. */
    private static final List<String> FORMS = List.of(
            "PFADD k e|PFADD k e e e e e|PFADD k",
            "PFADD k e e|PFCOUNT k|PFCOUNT k k|PFCOUNT k k k",
            "PFCOUNT k|PFMERGE k k|PFMERGE k k k|PFMERGE k|DEL k|GET k|GET k",
            "SET odd s|PFADD odd e e|PFCOUNT odd|PFCOUNT k odd|PFMERGE k odd|EXPIREAT k 4000000000|EXPIRETIME k");

    RandomHyperLogLogs(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return FORMS;
    }

    @Override
    List<List<String>> fill() {
        List<List<String>> commands = new ArrayList<>(List.of(command("XADD stream 1 f v"), command("SET text 1")));
        if (large) {
            commands.add(command("PFADD h1" + " e".repeat(1_000)));
            commands.add(command("PFADD h2" + " e".repeat(3_000 + random.nextInt(5_000))));
        }
        return commands;
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> random.nextInt(30) == 0 ? pick("text", "stream") : pick("h1", "h2", "h3", "h4");
            case "e" -> "\u00e9".repeat(random.nextInt(12)) + between(0, large ? 1_000_000 : 20);
            case "s" ->
                pick(
                        SPARSE + "\u007f\u00ff",
                        SPARSE + "\u007f\u00fd\u00fd",
                        SPARSE + "\u007f\u00fe\u0083",
                        SPARSE + "\u007f\u00ffhello",
                        SPARSE + "\u007f\u00f0",
                        SPARSE,
                        "HYLL\u0001\u0000\u0000\u0000\u0007" + "\u0000".repeat(7) + "\u007f\u00ff",
                        SPARSE.replace('\u0001', '\u0000'),
                        SPARSE.replace('\u0001', '\u0002') + "\u007f\u00ff",
                        "HYL");
            default -> word;
        };
    }

    @Override
    boolean isComparable(List<String> words) {
        // Redis 7.0 does not check all of a sparse string.
        return (!words.getFirst().equals("EXPIREAT") || words.getLast().equals("4000000000"))
                && !(redis70 && words.contains(SPARSE + "\u007f\u00fe\u0083"));
    }

    /** Only Redis stores counts. It may also split a run of equal registers, so only dense strings are compared. */
    @Override
    Reply comparable(List<String> command, Reply reply) {
        int header = reply.text().indexOf("HYLL");
        if (header < 0) {
            return reply;
        }
        boolean dense = reply.text().charAt(header + 4) == 0;
        return new Reply(dense ? "dense " + reply.text().substring(header + 16) : "sparse", List.of());
    }
}
