package dev.varve.systemtests.requests;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.requests.Division.Sending;
import dev.varve.systemtests.requests.Row.Need;
import dev.varve.systemtests.requests.Wire.Answer;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Each kind of user sends every request, to a leader and a follower, plain and with TLS. It is refused exactly if its
 * row says so. Keys outside the user's prefix appear in no answer and no count, and do not change.
 *
 * <p>Requests are sent alone and in a transaction. A reader and a writer get the same answers and errors, also in
 * scripts, beside 110,000 foreign keys and more channels than {@code PUBSUB} can list.
 *
 * <p>With {@code -Dvarve.requests.one-way}, each row goes by only one of the four ways.
 */
@Tag("proof")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RightsTest {

    /** Part of the names and values outside {@code app/}. No request has it, so no error can repeat it. */
    private static final String PLANTED = "PLANTED";

    private static final int PLANTED_KEYS = 500;

    /** The requests make at most so many keys under {@code app/}. */
    private static final int OWN_KEYS_MAX = 20;

    /**
     * More keys than one {@code SCAN} looks at, and than {@code RANDOMKEY}, {@code DBSIZE} or {@code INFO} count.
     * {@link Transcript#REPEATS} scans of them exceed the limit of a transaction or script.
     */
    private static final int CROWD_KEYS = 110_000;

    private static final int BATCH_KEYS = 10_000;

    /** So many names of 4,000 bytes exceed what a node reports for {@code PUBSUB}. */
    private static final int CROWD_CHANNELS = 270;

    /** Each shard with own keys has foreign ones too, and no user may learn the foreign boundaries. */
    private static final List<String> BOUNDARIES = List.of("app." + PLANTED + 3, "app/l", "other/l" + PLANTED);

    private static final Input OWN = Input.under("app/");
    private static final Input FOREIGN = Input.under("other/");

    private static final List<Input> INPUTS = List.of(
            OWN,
            FOREIGN,
            OWN.withOther("other/second").withPrefix("app"),
            FOREIGN.withOther("app/second").withPrefix("o"),
            OWN.withKeys(2, i -> i == 0 ? "app/key" : "other/key"));

    private static final Pattern COUNT = Pattern.compile("(?:\"count\":|db0:keys=)(\\d+)");

    enum User {
        NONE(""),
        MONITOR("{\"monitor\":true}"),
        READER("{\"read\":\"app/\"}"),
        WRITER("{\"write\":\"app/\"}"),
        MONITORING_WRITER("{\"write\":\"app/\"},{\"monitor\":true}"),
        ADMIN("{\"admin\":true}"),
        DISABLED("{\"admin\":true}"),
        REMOVED("{\"admin\":true}");

        private final String rights;

        User(String rights) {
            this.rights = rights;
        }

        String path() {
            return "/v1/users/" + name().toLowerCase(Locale.ROOT);
        }

        boolean isGone() {
            return this == DISABLED || this == REMOVED;
        }

        boolean monitors() {
            return this == MONITOR || this == MONITORING_WRITER || this == ADMIN;
        }

        boolean may(Need need, boolean ownKeys) {
            boolean writes = this == WRITER || this == MONITORING_WRITER;
            return this == ADMIN
                    || switch (need) {
                        case NOTHING -> true;
                        case LOGIN -> this != NONE && !isGone();
                        case READ -> ownKeys && (writes || this == READER);
                        case SOME_KEYS -> writes || this == READER;
                        case WRITE -> ownKeys && writes;
                        case MONITOR -> monitors();
                        case MONITOR_AND_READ -> ownKeys && this == MONITORING_WRITER;
                        case ALL_KEYS, BACKUP, ADMIN -> false;
                    };
        }
    }

    /** A node, and how it is reached. */
    private record Way(String node, @Nullable SSLContext tls) {
        @Override
        public String toString() {
            return node + (tls == null ? "" : " with TLS");
        }
    }

    private record Port(Way way, boolean isRedis) {}

    private final List<Way> ways = new ArrayList<>();
    private final Map<User, String> secrets = new EnumMap<>(User.class);
    private final List<String> faults = new ArrayList<>();
    private Nodes nodes;
    private @Nullable String root;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        Certificate certificate = Certificate.create();
        nodes = new Nodes(
                directory,
                "--insecure",
                "--slow-request=1ms", // The planted keys are then among the slow requests.
                "--tls-cert="
                        + Files.writeString(
                                directory.resolve("crt"), certificate.files().certificate()),
                "--tls-key="
                        + Files.writeString(
                                Files.createTempFile(directory, "key", ""),
                                certificate.files().key()));
        for (String node : nodes.start(BOUNDARIES)) {
            ways.addAll(List.of(new Way(node, null), new Way(node, certificate.trusting())));
        }
        root = addUser("/v1/users/root", User.ADMIN.rights);
        asRoot("PUT /v1/users/anonymous", "{\"rights\":[]}");
    }

    @AfterAll
    void stop() {
        nodes.close();
    }

    @BeforeEach
    void plant() throws IOException {
        List<String> keys = new ArrayList<>(List.of("other/key", "other/second", "app", "app0"));
        IntStream.range(0, PLANTED_KEYS)
                .forEach(i -> keys.add(List.of("a", "app.", "app0", "other/").get(i % 4) + PLANTED + i));
        asRoot(
                "POST /batchput",
                keys.stream()
                        .map(key -> "\"" + key + "\":\"" + PLANTED + "\"")
                        .collect(Collectors.joining(",", "{", ",\"app/a\":\"1\",\"app/b\":\"2\",\"app/key\":\"3\"}")));
        for (Way way : ways) {
            try (Wire wire = login(way, root)) {
                wire.call("SCRIPT", "LOAD", Row.SCRIPT);
                wire.call("CONFIG", "SET", "notify-keyspace-events", "");
            }
        }
        try (Wire wire = login(ways.getFirst(), root)) {
            assertThat(wire.call("FUNCTION", "LOAD", "REPLACE", Row.LIBRARY).text())
                    .contains("rows");
        }
        faults.clear();
    }

    @AfterEach
    void nothingIsWrong() {
        assertThat(faults.stream().limit(30)).as("%d faults", faults.size()).isEmpty();
    }

    private String asRoot(String line, String body) throws IOException {
        try (Wire wire = nodes.connect(ways.getFirst().node, false, null)) {
            Answer answer = wire.http(line, body, root);
            assertThat(answer.isError()).as("%s: %s", line, answer).isFalse();
            return answer.body();
        }
    }

    private String addUser(String path, String rights) throws IOException {
        asRoot("PUT " + path, "{\"rights\":[" + rights + "]}");
        return asRoot("POST " + path + "/secrets", "").replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    private @Nullable String secret(User user) throws IOException {
        if (user != User.NONE && (user.isGone() || !secrets.containsKey(user))) {
            if (user == User.DISABLED && secrets.containsKey(user)) {
                asRoot("DELETE " + user.path(), ""); // A user has few secrets.
            }
            secrets.put(user, addUser(user.path(), user.rights));
        }
        return secrets.get(user);
    }

    private void revoke(User user) throws IOException {
        if (user == User.REMOVED) {
            asRoot("DELETE " + user.path(), "");
        } else {
            asRoot("PUT " + user.path(), "{\"disabled\":true,\"rights\":[" + user.rights + "]}");
        }
    }

    private Wire login(Way way, @Nullable String secret) throws IOException {
        Wire wire = nodes.connect(way.node, true, way.tls);
        if (secret != null) {
            wire.call("AUTH", secret);
        }
        return wire;
    }

    /** Returns all that the users other than {@code ADMIN} must not change. */
    private String outside() throws IOException {
        StringBuilder all =
                new StringBuilder(asRoot("GET /v1/keys?end=app/", "")).append(asRoot("GET /v1/keys?start=app0", ""));
        Pattern.compile("\"(name|disabled|id|read|write|admin|monitor)\":[^,}]*")
                .matcher(asRoot("GET /v1/users", "") + asRoot("GET /v1/cluster", ""))
                .results()
                .forEach(field -> all.append(field.group()));
        for (Way way : ways) {
            try (Wire wire = login(way, root)) {
                all.append(wire.call("CONFIG", "GET", "*")).append(wire.call("SCRIPT", "EXISTS", Row.SCRIPT_SHA));
                all.append(wire.call("FUNCTION", "DUMP"));
            }
        }
        return all.toString().replaceAll("\"revision\":\"[^\"]*\"", "");
    }

    @ParameterizedTest
    @EnumSource(
            names = {"DISABLED", "REMOVED"},
            mode = EnumSource.Mode.EXCLUDE)
    void everyRequestNeedsItsRightAndShowsNothingElse(User user) throws IOException {
        String secret = secret(user);
        String before = outside();
        Map<Port, Wire> open = new HashMap<>();
        for (Sending sending : Requests.sendings(ways.size())) {
            Row row = sending.row().withSmallOffset();
            Way way = ways.get(sending.way());
            Port port = new Port(way, row.isRedis());
            boolean namesKeys = row.has("$key") || row.has("$prefix");
            for (Input input : namesKeys && user != User.ADMIN ? INPUTS : List.of(FOREIGN)) {
                Wire wire = open.remove(port);
                wire = wire != null
                        ? wire
                        : row.isRedis() ? login(way, secret) : nodes.connect(way.node, false, way.tls);
                if (send(user, secret, way, row, input, wire)) {
                    open.put(port, wire);
                } else {
                    wire.close();
                }
            }
        }
        for (Wire wire : open.values()) {
            wire.close();
        }
        if (user != User.ADMIN) {
            assertThat(outside()).isEqualTo(before).contains(PLANTED);
        }
    }

    /** Sends a request alone, and a command in a transaction too. Returns whether the connection is as before. */
    private boolean send(User user, @Nullable String secret, Way way, Row row, Input input, Wire wire)
            throws IOException {
        Answer answer = wire.call(row, input, secret);
        judge(user, way, row, input, answer);
        if (!row.isRedis()) {
            return !answer.text().contains("Connection: close") && !row.line().contains("/v1/watch");
        }
        if (row.endsTransaction() || row.isFor("auth")) {
            return false;
        }
        if (user != User.NONE) {
            wire.call("MULTI");
            wire.call(row, input, secret);
            judge(user, way, row, input, wire.call("EXEC"));
        }
        return true;
    }

    private void judge(User user, Way way, Row row, Input input, Answer answer) {
        String text = answer.text();
        boolean refused = answer.status() == 401
                || answer.status() == 403
                || text.contains("-NOAUTH ")
                || text.contains("-NOPERM ");
        String what =
                user + " on " + way + ": " + row + " with " + input.fill("$key, $other, $prefix", input.repeats() - 1);
        if (refused == user.may(row.need(), namesOwnKeys(row, input))
                && !(row.has("$sha") && text.contains("-NOSCRIPT"))) {
            faults.add(what + " gets " + answer);
        }
        if (user == User.ADMIN) {
            return;
        }
        Matcher count = (row.isFor("dbsize") ? Pattern.compile("^:(\\d+)") : COUNT).matcher(text);
        if (text.contains(PLANTED) || (count.find() && Long.parseLong(count.group(1)) > OWN_KEYS_MAX)) {
            faults.add(what + " shows other keys: " + answer);
        }
        if (row.isFor("info") && !user.monitors() && text.matches("(?s).*(total_|used_|_clients|process_id).*")) {
            faults.add(what + " shows figures: " + answer);
        }
    }

    private static boolean namesOwnKeys(Row row, Input input) {
        return List.of("$key", "$other", "$prefix").stream()
                .filter(row::has)
                .allMatch(placeholder -> IntStream.range(0, row.repeats(placeholder) ? input.repeats() : 1)
                        .allMatch(i -> input.fill(placeholder, i).startsWith("app/")));
    }

    /** Runs last, because it leaves many keys. */
    @Test
    @Order(Integer.MAX_VALUE)
    void answersAreTheSameBesideKeysAndChannelsThatExceedEachLimit() throws IOException {
        asRoot("DELETE /v1/keys?all=true", "");
        Map<String, String> alone = answers();

        plant();
        for (int first = 0; first < CROWD_KEYS; first += BATCH_KEYS) {
            asRoot(
                    "POST /batchput",
                    IntStream.range(first, first + BATCH_KEYS)
                            .mapToObj(i -> "\"other/" + i + "\":\"1\"")
                            .collect(Collectors.joining(",", "{", "}")));
        }
        String stranger = addUser("/v1/users/stranger", "{\"read\":\"other/\"}");
        List<String> names = nodes.names();
        try (Wire _ = crowd(names.get(0), stranger, "SUBSCRIBE");
                Wire _ = crowd(names.get(1), stranger, "SSUBSCRIBE");
                Wire _ = crowd(names.get(2), stranger, "PSUBSCRIBE");
                Wire atLeader = login(ways.getFirst(), stranger)) {
            assertThat(atLeader.call("PSUBSCRIBE", "*").isError()).isFalse();
            answers().forEach((request, answer) -> {
                if (!answer.equals(alone.get(request))) {
                    faults.add("%s gets %.300s instead of %.300s".formatted(request, answer, alone.get(request)));
                }
            });
        }
    }

    private Wire crowd(String node, String secret, String command) throws IOException {
        Wire wire = login(new Way(node, null), secret);
        List<String> words = new ArrayList<>(List.of(command));
        IntStream.range(0, CROWD_CHANNELS).forEach(i -> words.add("other/" + i + "x".repeat(4000)));
        wire.send(Wire.command(words));
        for (int i = 0; i < CROWD_CHANNELS; i++) {
            assertThat(wire.reply().text()).doesNotStartWith("-");
        }
        return wire;
    }

    /** Returns what a reader gets from the leader, and a writer from a follower. Each starts with the same keys. */
    private Map<String, String> answers() throws IOException {
        Map<String, String> all = new LinkedHashMap<>();
        for (User user : List.of(User.READER, User.MONITORING_WRITER)) {
            asRoot("DELETE /v1/keys?prefix=app/", "");
            asRoot("POST /batchput", "{\"app/a\":\"1\",\"app/b\":\"2\",\"app/key\":\"3\"}");
            boolean writes = user != User.READER;
            Way way = writes ? ways.getLast() : ways.getFirst();
            try (Transcript transcript = new Transcript(nodes, way.node, requireNonNull(secret(user)), writes)) {
                for (Row row : Requests.part(writes ? 1 : 0)) {
                    transcript.add(row, OWN);
                    if (row.has("$key") || row.has("$prefix")) {
                        transcript.add(row, row.has("$other") ? OWN.withOther("other/second") : FOREIGN);
                    }
                }
                transcript.answers().forEach((request, answer) -> all.put(user + ": " + request, answer));
            }
        }
        return all;
    }

    /** Each request comes through a connection that the user has used until a moment ago. */
    @ParameterizedTest
    @EnumSource(names = {"DISABLED", "REMOVED"})
    void anOpenConnectionLosesItsRightsAtOnce(User user) throws IOException {
        List<Sending> sendings = Requests.sendings(ways.size());
        for (Way way : ways) {
            String secret = secret(user);
            List<Row> rows = sendings.stream()
                    .filter(sending -> ways.get(sending.way()).equals(way))
                    .map(Sending::row)
                    .toList();
            List<Wire> wires = new ArrayList<>();
            for (Row row : rows) {
                wires.add(row.isRedis() ? login(way, secret) : nodes.connect(way.node, false, way.tls));
                Answer allowed = row.isRedis()
                        ? wires.getLast().call("GET", "app")
                        : wires.getLast().http("GET /read?key=app", "", secret);
                assertThat(allowed.text()).contains(PLANTED);
            }
            revoke(user);
            String before = outside();
            for (int i = 0; i < rows.size(); i++) {
                try (Wire wire = wires.get(i)) {
                    judge(user, way, rows.get(i), FOREIGN, wire.call(rows.get(i), FOREIGN, secret));
                } catch (EOFException closed) {
                    assertThat(rows.get(i).isRedis())
                            .as("the server closes Redis connections without a user")
                            .isTrue();
                }
            }
            assertThat(outside()).isEqualTo(before);
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"MONITOR", "READER", "MONITORING_WRITER"})
    void aScanTakesNoStepForOtherKeys(User user) throws IOException {
        for (Way way : ways) {
            try (Wire wire = login(way, secret(user));
                    Wire all = login(way, root)) {
                for (String first : List.of("0", cursor(all.call("SCAN", "0", "COUNT", "1")))) {
                    String cursor = first;
                    int steps = 0;
                    do {
                        Answer answer = wire.call("SCAN", cursor, "COUNT", "1");
                        assertThat(answer.text()).doesNotContain(PLANTED);
                        cursor = cursor(answer);
                        assertThat(++steps).isLessThan(OWN_KEYS_MAX);
                    } while (!cursor.equals("0"));
                }
            }
        }
    }

    private static String cursor(Answer scan) {
        return scan.text().split("\r\n", -1)[2];
    }

    @Test
    void aWatchShowsNothingBeyondItsPrefixOrAfterItsRight() throws IOException {
        for (Way way : ways) {
            for (User user : List.of(User.READER, User.DISABLED, User.REMOVED)) {
                try (Wire watch = nodes.connect(way.node, false, way.tls)) {
                    assertThat(watch.http("GET /v1/watch?prefix=app/", "", secret(user))
                                    .status())
                            .isEqualTo(200);
                    asRoot("POST /v1/batch", """
                            {"do":[{"put":{"key":"app/a","value":"mine"}},{"put":{"key":"other/PLANTED","value":"PLANTED"}}]}""");
                    asRoot("DELETE /v1/keys?start=app.PLANTEDz&end=app0PLANTED", "");
                    asRoot("PUT /put?key=app/a", "last");
                    assertThat(watch.watchUntil("last"))
                            .contains("mine", "deleteRange")
                            .doesNotContain(PLANTED);
                    if (user.isGone()) {
                        revoke(user);
                        asRoot("PUT /put?key=app/a", PLANTED);
                        assertThat(watch.watchUntil(PLANTED))
                                .contains("not-allowed")
                                .doesNotContain(PLANTED);
                    }
                }
            }
        }
    }
}
