package dev.varve.systemtests.requests;

import dev.varve.systemtests.requests.Row.Need;
import dev.varve.systemtests.requests.Wire.Answer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The answers that one user gets from one node, without what differs from run to run: revisions, cursors, times, random
 * choices, and the figures of {@code monitor}. Each Redis command is also sent in a transaction and in a script.
 */
final class Transcript implements AutoCloseable {

    /** A transaction or script has a command without keys so often, since its scans have one limit together. */
    static final int REPEATS = 10;

    private static final String SCRIPT =
            "local reply for i = 1, ARGV[1] do reply = redis.pcall(unpack(ARGV, 2)) end return reply";

    /** Revisions, ids of stream entries, times, and the lengths of strings, which may hold any of these. */
    private static final Pattern CHANGING = Pattern.compile("\\b[0-9a-f]+-\\d+|\\d{5,}|\\$\\d+\r\n");

    private static final List<String> WITH_SMALL_TIMES_OR_IDS = List.of(
            "time",
            "wait",
            "waitaof",
            "role",
            "hello",
            "client id",
            "client info",
            "xpending",
            "xinfo",
            "GET /v1/whoami");

    /** Commands whose answers depend on chance, on connections that are closing, or on which node leads. */
    private static final List<String> RANDOM =
            List.of("randomkey", "hrandfield", "srandmember", "spop", "zrandmember", "client list", "sentinel");

    private final Nodes nodes;
    private final String node;
    private final String secret;
    private final boolean writes;
    private final Map<Boolean, Wire> open = new LinkedHashMap<>();
    private final Map<String, String> answers = new LinkedHashMap<>();

    /** @param writes true if the user may write below {@code app/}. The leader then runs transactions and scripts */
    Transcript(Nodes nodes, String node, String secret, boolean writes) {
        this.nodes = nodes;
        this.node = node;
        this.secret = secret;
        this.writes = writes;
    }

    /** Returns the answers by descriptions of their requests. */
    Map<String, String> answers() {
        return answers;
    }

    /** Sends a request in each of its forms. */
    void add(Row given, Input input) throws IOException {
        Row row = given.withSmallOffset();
        Wire wire = wire(row.isRedis());
        Answer alone = wire.call(row, input, secret);
        note(row, input, "alone", alone);
        boolean isSpent = row.isRedis()
                ? row.endsTransaction() || row.isFor("auth")
                : alone.text().contains("Connection: close") || row.line().contains("/v1/watch");
        if (isSpent) {
            open.remove(row.isRedis(), wire);
            wire.close();
        } else if (row.isRedis()) {
            int repeats = row.has("$key") ? 1 : REPEATS;
            note(row, input, "in a transaction", transaction(wire, row.words(input), repeats));
            List<String> words = new ArrayList<>(List.of(writes ? "EVAL" : "EVAL_RO", SCRIPT, "0", "" + repeats));
            words.addAll(row.words(input));
            note(row, input, "in a script", wire.call(words.toArray(String[]::new)));
        }
    }

    private Wire wire(boolean redis) throws IOException {
        Wire wire = open.get(redis);
        if (wire == null) {
            wire = nodes.connect(node, redis, null);
            open.put(redis, wire);
            if (redis) {
                wire.call("AUTH", secret);
            }
        }
        return wire;
    }

    private Answer transaction(Wire wire, List<String> command, int repeats) throws IOException {
        List<List<String>> commands = new ArrayList<>(Collections.nCopies(repeats, command));
        if (writes) {
            commands.addFirst(List.of("DEL", "app/absent"));
        }
        commands.addFirst(List.of("MULTI"));
        commands.add(List.of("EXEC"));
        wire.send(
                commands.stream().flatMap(words -> Wire.command(words).stream()).toList());
        for (int i = 1; i < commands.size(); i++) {
            wire.reply();
        }
        return wire.reply();
    }

    private void note(Row row, Input input, String form, Answer answer) {
        String keys = input.fill("$key, $other, $prefix", 0);
        answers.put("request " + answers.size() + ", " + row + " with " + keys + " " + form, lasting(row, answer));
    }

    /** Returns the part of an answer that must be the same in each run. */
    private static String lasting(Row row, Answer answer) {
        String text = row.isRedis() ? answer.text() : answer.status() + " " + answer.body();
        boolean hasFigures = row.need() == Need.MONITOR || row.need() == Need.MONITOR_AND_READ || row.isFor("info");
        if (hasFigures || RANDOM.stream().anyMatch(row::isFor)) {
            // INFO keeps its counts of keys. Every other line that stays is an error.
            text = answer.isError()
                    ? text
                    : text.lines().filter(line -> line.matches("(-|db\\d+:).*")).collect(Collectors.joining("\r\n"));
        }
        text = CHANGING.matcher(text).replaceAll("#");
        if (WITH_SMALL_TIMES_OR_IDS.stream().anyMatch(row::isFor)) {
            text = text.replaceAll("\\d+", "#");
        }
        return text;
    }

    @Override
    public void close() throws IOException {
        for (Wire wire : open.values()) {
            wire.close();
        }
    }
}
