package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;

import dev.varve.bench.everything.Row.Action;
import dev.varve.bench.everything.Row.Step;
import dev.varve.bench.everything.Row.Trial;
import dev.varve.bench.everything.Row.Use;
import dev.varve.bench.everything.Servers.Port;
import dev.varve.bench.everything.Wire.Pipeline;
import dev.varve.cli.Failure;
import dev.varve.client.PutOptions;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;

/**
 * The rows of {@code requests.txt}, which describes their form. They may use further placeholders: {@code $database} is
 * a database with as many keys as the size, {@code $payload} the {@code DUMP} of a hash. {@code $revision} is the
 * revision before the fixtures, and {@code $current} the one after them. {@link Scripts} has the rest.
 */
final class RequestRows {

    private static final Pattern HTTP = Pattern.compile("([A-Z]+ /[^ ?]*).*");
    private static final Pattern HEADER = Pattern.compile("[A-Z][A-Za-z-]+:.*");
    private static final String FRESH = "fresh";
    private static final String RECONNECT = "reconnect";
    private static final List<String> STORED = List.of("database", "payload");

    /** There are too few databases for cold inputs, and the server forgets old changes. */
    private static final List<String> NEVER_COLD = List.of("database", "revision", "current");

    private RequestRows() {}

    static List<Row> all() throws IOException {
        try (InputStream in = requireNonNull(RequestRows.class.getResourceAsStream("requests.txt"))) {
            return new String(in.readAllBytes(), ISO_8859_1)
                    .lines()
                    .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                    .map(RequestRows::parse)
                    .toList();
        }
    }

    static Row parse(String line) {
        String[] sides = line.split(" == ", 2);
        Template timed = new Template(sides[0].split(" // ", 2)[0]);
        List<Template> fixtures = fixtures(timed);
        boolean hasStored = timed.names().stream().anyMatch(STORED::contains);
        return new Row(
                timed.text(),
                covered(timed.text()),
                action(sides[0], Port.VARVE),
                reference(sides[sides.length - 1]),
                timed.isSized() || hasStored || fixtures.stream().anyMatch(Template::isSized),
                (hasStored || !fixtures.isEmpty()) && timed.names().stream().noneMatch(NEVER_COLD::contains));
    }

    /** Returns the route, or each command with and without its second word. */
    private static List<String> covered(String text) {
        var route = HTTP.matcher(text);
        if (route.matches()) {
            return List.of(route.group(1));
        }
        List<String> names = new ArrayList<>();
        for (String command : text.split(" ;>? <?", -1)) {
            String[] words = command.split(" ", 3);
            names.add(words[0]);
            if (words.length > 1) {
                names.add(words[0] + " " + words[1]);
            }
        }
        return names;
    }

    /** Returns what Valkey does for commands with an optional undo. */
    static Action reference(String text) {
        return action(text, Port.VALKEY);
    }

    private static Action action(String text, Port port) {
        String[] parts = text.split(" // ", 2);
        Template timed = new Template(parts[0]);
        String undo = parts.length > 1 ? parts[1] : "";
        return new Action(undo.equals(FRESH) ? Use.FRESH : Use.REPEATED, (servers, input) -> {
            Map<String, String> given = store(timed, servers, port, input);
            if (!HTTP.matcher(timed.text()).matches()) {
                return new Trial(commands(timed, servers, port, input, given), undo(undo, servers, port, input, given));
            }
            byte[] request = encodeHttp(timed.expand(input, given).getFirst());
            boolean isEndless = timed.text().startsWith("GET /v1/watch");
            return new Trial(
                    () -> servers.wire(Port.HTTP).callHttp(request, isEndless),
                    isEndless ? () -> servers.reconnect(Port.HTTP) : undo(undo, servers, port, input, given));
        });
    }

    private static Step undo(String text, Servers servers, Port port, Input input, Map<String, String> given) {
        return switch (text) {
            case "", FRESH -> () -> {};
            case RECONNECT -> () -> servers.reconnect(port);
            default -> commands(new Template(text), servers, port, input, given);
        };
    }

    private static Step commands(Template text, Servers servers, Port port, Input input, Map<String, String> given) {
        Pipeline pipeline = Pipeline.of(text.expand(input, given));
        return () -> servers.wire(port).call(pipeline);
    }

    private static List<Template> fixtures(Template text) {
        return text.names().stream()
                .map(Fixture::commands)
                .filter(Objects::nonNull)
                .toList();
    }

    /** Stores the keys that a text names. Returns the further placeholders. */
    static Map<String, String> store(Template text, Servers servers, Port port, Input input) throws IOException {
        Map<String, String> given = new HashMap<>(Scripts.PLACEHOLDERS);
        List<Template> setup = new ArrayList<>(fixtures(text));
        List<String> names = text.names();
        if (names.contains("revision")) {
            given.put("revision", revision(servers, input));
        }
        if (names.contains("database")) {
            given.put("database", Integer.toString(servers.newDatabase(port)));
            setup.add(new Template("SELECT $database ; MSET <k# $item> ; SELECT 0"));
        }
        if (names.contains("payload")) {
            setup.add(requireNonNull(Fixture.commands("hash")));
        }
        for (Template commands : setup) {
            commands(commands, servers, port, input, given).run();
        }
        if (names.contains("current")) {
            given.put("current", revision(servers, input));
        }
        if (names.contains("payload")) {
            given.put("payload", servers.wire(port).ask("DUMP", input.key("hash")));
        }
        return given;
    }

    /** Returns the present revision of the server. */
    static String revision(Servers servers, Input input) {
        return servers.client().put(input.keyBytes("mark"), new byte[0], PutOptions.defaults());
    }

    private static byte[] encodeHttp(List<String> words) {
        StringBuilder head = new StringBuilder(words.get(0) + " " + words.get(1) + " HTTP/1.1\r\nHost: 127.0.0.1\r\n");
        String body = "";
        for (String word : words.subList(2, words.size())) {
            if (HEADER.matcher(word).matches()) {
                head.append(word).append("\r\n");
            } else if (body.isEmpty()) {
                body = word;
            } else {
                throw new Failure("The body of " + words.get(1) + " has a space.");
            }
        }
        return (head + "Content-Length: " + body.length() + "\r\n\r\n" + body).getBytes(ISO_8859_1);
    }
}
