package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Compares a server with the lists of requests, Redis commands and metrics of the last release. */
final class ReleasedLists {

    /** The last release. Its folder in {@code released} has the lists. */
    static final String VERSION = "0.6.0";

    /** A word of a Redis command; single quotes hold one with spaces. */
    private static final Pattern WORD = Pattern.compile("'([^']*)'|\\S+");

    /** A line break, or a byte in hexadecimal. */
    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:n|x(\\p{XDigit}{2}))");

    private static final Pattern HEADER = Pattern.compile("([A-Za-z-]+): (.*)");
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"");

    /** What later requests take from the body of an answer, by the name of the variable. */
    private static final Map<String, Pattern> IN_BODY = Map.of(
            "id", Pattern.compile("\"id\":\"(\\w+)\",\"secret\""),
            "hold", Pattern.compile("\"id\":\"(\\w+)\",\"revision\""),
            "file", Pattern.compile("\"files\":\\[\\{\"name\":\"([^\"]+)"),
            "source", Pattern.compile("\"node\":\"(\\w+)\",\"state\":\"follower\""),
            "spare", Pattern.compile("\"id\":\"(\\w+)\",\"answers\":true,\"replicas\":0"),
            "next", Pattern.compile("\"next\":\"([^\"]+)"));

    private ReleasedLists() {}

    /** Returns the lines of a list, without its comments. */
    static List<String> released(String list) throws IOException {
        try (InputStream lines =
                Objects.requireNonNull(ReleasedLists.class.getResourceAsStream("/released/" + VERSION + "/" + list))) {
            return new String(lines.readAllBytes(), UTF_8)
                    .lines()
                    .filter(line -> !line.startsWith("#"))
                    .toList();
        }
    }

    /** Sends the requests of a list, whose format {@code http.txt} describes, and compares the answers. */
    static void checkRequests(HttpClient http, ServerProcess server, String list, Runnable afterEach)
            throws IOException, InterruptedException {
        Map<String, String> variables = new HashMap<>();
        for (String line : released(list)) {
            String[] sides = line.split(" => ", -1);
            String request = sides[0];
            for (Map.Entry<String, String> variable : variables.entrySet()) {
                request = request.replace("$" + variable.getKey(), variable.getValue());
            }
            HttpResponse<InputStream> answer = http.send(request(server, request), BodyHandlers.ofInputStream());
            String body;
            try (BufferedReader reader = new BufferedReader(new InputStreamReader(answer.body(), UTF_8))) {
                body = request.contains("/v1/watch") ? reader.readLine() : reader.readAllAsString();
            }
            List<String> expected = List.of(sides[1].split(" \\| ", -1));
            assertThat(answer.statusCode()).as("%s%n%s", line, body).hasToString(expected.getFirst());
            for (String part : expected.subList(1, expected.size())) {
                Matcher header = HEADER.matcher(part);
                if (header.matches()) {
                    assertThat(answer.headers().firstValue(header.group(1)).orElse(null))
                            .as(line)
                            .matches(glob(header.group(2)));
                } else {
                    assertThat(body).as(line).matches(glob(part));
                }
            }
            for (String name : List.of("ETag", "Varve-Revision")) {
                answer.headers().firstValue(name).ifPresent(value -> variables.put(name, value));
            }
            for (Map.Entry<String, Pattern> variable : IN_BODY.entrySet()) {
                variable.getValue()
                        .matcher(body)
                        .results()
                        .forEach(found -> variables.put(variable.getKey(), found.group(1)));
            }
            afterEach.run();
        }
    }

    private static HttpRequest request(ServerProcess server, String text) {
        List<String> parts = List.of(text.split(" \\| ", -1));
        String[] route = parts.getFirst().replace("\"", "").split(" ", -1); // An ETag without quotes is a revision.
        HttpRequest.Builder request =
                HttpRequest.newBuilder(URI.create(server.url() + route[1])).method(route[0], BodyPublishers.noBody());
        for (String part : parts.subList(1, parts.size())) {
            Matcher header = HEADER.matcher(part);
            if (header.matches()) {
                request.header(header.group(1), header.group(2));
            } else {
                request.method(route[0], BodyPublishers.ofString(part));
            }
        }
        return request.build();
    }

    /** Sends the commands of a list, and compares the replies. An empty line begins a new connection. */
    static void checkCommands(int redisPort, String list) throws IOException {
        for (String commands : String.join("\n", released(list)).split("\n\n", -1)) {
            checkConnection(redisPort, commands.lines().toList());
        }
    }

    private static void checkConnection(int redisPort, List<String> lines) throws IOException {
        try (RedisConnection redis = new RedisConnection(redisPort)) {
            for (String line : lines) {
                String[] sides = line.split(" => ", -1);
                String[] words = WORD.matcher(sides[0])
                        .results()
                        .map(word -> Objects.requireNonNullElse(word.group(1), word.group()))
                        .map(ReleasedLists::unescape)
                        .toArray(String[]::new);
                assertThat(redis.call(words)).as(line).matches(glob(sides[1]));
            }
        }
    }

    private static String unescape(String word) {
        return ESCAPE.matcher(word)
                .replaceAll(escape -> Matcher.quoteReplacement(
                        escape.group(1) == null ? "\n" : Character.toString(Integer.parseInt(escape.group(1), 16))));
    }

    private static Pattern glob(String text) {
        return Pattern.compile(Pattern.quote(text).replace("*", "\\E.*?\\Q"), Pattern.DOTALL);
    }

    /** Checks that a page of metrics has all names, types and labels of a list. */
    static void checkMetrics(String page, String list) throws IOException {
        Set<String> present = metrics(page);
        assertThat(released(list).stream().filter(line -> !present.contains(line)))
                .as("no longer offered")
                .isEmpty();
    }

    /** Returns {@code NAME TYPE} for each metric, and {@code NAME{LABEL}} for each of its labels. */
    private static Set<String> metrics(String page) {
        Set<String> names = new TreeSet<>();
        for (String line : page.lines().toList()) {
            if (line.startsWith("# TYPE ")) {
                names.add(line.substring("# TYPE ".length()));
            } else if (!line.startsWith("#")) {
                LABEL.matcher(line)
                        .results()
                        .forEach(label -> names.add(line.substring(0, line.indexOf('{') + 1) + label.group(1) + "}"));
            }
        }
        return names;
    }
}
