package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.Program;
import dev.varve.systemtests.ServerProcess;
import dev.varve.systemtests.requests.CostlyRequests.Data;
import dev.varve.systemtests.requests.CostlyRequests.Form;
import dev.varve.systemtests.requests.Row.Need;
import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.io.TempDir;

/**
 * For each route and command, a greedy user sends its {@linkplain CostlyRequests most expensive form} from 200
 * connections, which then stop reading or leave. Meanwhile all that a {@link Neighbour} does succeeds. Afterwards all
 * memory and threads are free. The limits for values and time are lowered, so that the budgets fill soon.
 *
 * <p>{@code -Dvarve.neighbours.step=N} takes every N-th form of each {@link Kind}, and at least one.
 * {@code -Dvarve.neighbours.only=REGEX} takes those that begin with a match. A cluster with
 * {@linkplain ShardLayout shards} gets all forms, in place of the single server.
 * {@code -Dvarve.requests.split=N} gives one in N forms to that cluster, and the others to the single server.
 */
@Tag("proof")
class NeighboursTest {

    private static final int CONNECTIONS = 200;

    /** The greedy user may wait long behind its own writes. The server would close a neighbour that idles meanwhile. */
    private static final Duration IDLE_MAX = Duration.ofSeconds(15);

    private static final int STEP = Integer.getInteger("varve.neighbours.step", 1);
    private static final Pattern ONLY = Pattern.compile(System.getProperty("varve.neighbours.only", ""));

    private static final List<String> LIMITS = List.of(
            "--max-value-bytes=" + CostlyRequests.VALUE_BYTES_MAX,
            "--max-string-bytes=" + CostlyRequests.VALUE_BYTES_MAX,
            "--max-batch-bytes=" + CostlyRequests.BATCH_BYTES_MAX,
            "--script-time-limit=1s",
            "--request-timeout=5s");

    /** A follower has queues of its own only for writes, so it gets these forms. */
    private static final Pattern FORWARDED =
            Pattern.compile("set \\$key \\$value$|eval \\S+ 0|multi ; eval|PUT /put|subscribe");

    /** They divide the many keys, the two large ones, and those of the neighbour, who shares a shard. */
    private static final List<String> BOUNDARIES =
            List.of(CostlyRequests.member(CostlyRequests.MEMBERS / 2), CostlyRequests.PREFIX + "l", "modest/k");

    /** A form that gets such an answer is not legal, and would prove nothing. */
    private static final Pattern ILLEGAL = Pattern.compile(
            "(?s)(-(NOPERM|NOAUTH|WRONGTYPE|NOSCRIPT|NOGROUP|EXECABORT)|40[13] |41[34] |-ERR (syntax|wrong number|unknown|Error compiling)|-ERR (?!.*--script-time-limit).*(limit is|too large|exceeds)).*");

    /** What the node may still use: the request for the metrics, with its connection and its thread. */
    private static final Map<String, Integer> IDLE = Map.of(
            "varve_connections",
            1,
            "varve_request_memory_bytes",
            1000,
            "varve_commands_in_flight",
            0,
            "varve_commands_in_flight_bytes",
            0,
            "varve_read_tasks",
            1,
            "varve_unsent_bytes",
            0,
            "varve_watches",
            0,
            "varve_redis_blocked_clients",
            0,
            "varve_redis_subscribers",
            0,
            "varve_redis_waiting_bytes",
            0);

    /** Each kind of form fills budgets that the other kinds leave empty. */
    private enum Kind {
        SCRIPT,
        BLOCKED,
        SUBSCRIPTION,
        WATCH,
        OTHER_COMMAND,
        OTHER_ROUTE;

        static Kind of(Form form) {
            Row row = form.row();
            if (!row.isRedis()) {
                return row.isFor("GET /v1/watch") ? WATCH : OTHER_ROUTE;
            } else if (row.subscribes()) {
                return SUBSCRIPTION;
            } else if (row.line().matches("b[lrz]m?pop(min|max)? .*")) {
                return BLOCKED;
            }
            return row.line().matches("(eval|fcall).*") ? SCRIPT : OTHER_COMMAND;
        }
    }

    private final Map<String, String> secrets = new HashMap<>();

    /** The other nodes that work for the requests. */
    private final List<ServerProcess> others = new ArrayList<>();

    private Runnable stop = () -> {};

    @SuppressWarnings("NullAway.Init") // Each factory starts its own.
    private ServerProcess node;

    private int httpPort;
    private int redisPort;

    /** What the greedy user's keys hold, unless a write may have changed them. */
    private @Nullable Data planted;

    @AfterEach
    void stop() {
        stop.run();
    }

    @TestFactory
    Stream<DynamicTest> onOneServer(@TempDir Path directory) throws IOException {
        if (ShardLayout.IS_WANTED) {
            return Stream.empty();
        }
        int port = FreePort.find();
        List<String> options = new ArrayList<>(LIMITS);
        options.addAll(List.of("--memory=256MiB", "--resp=127.0.0.1:" + port));
        ServerProcess server = new ServerProcess(
                directory, line -> Program.command(List.of("-Xmx96m"), line), options.toArray(String[]::new));
        stop = server::close;
        use(server.start(), port);
        return allTests();
    }

    @TestFactory
    Stream<DynamicTest> throughAFollower(@TempDir Path directory) throws IOException {
        Nodes nodes = new Nodes(directory, LIMITS.toArray(String[]::new));
        stop = nodes::close;
        String follower = nodes.start(BOUNDARIES).getLast();
        use(nodes.processes().node(follower), nodes.redisPort(follower));
        if (ShardLayout.IS_WANTED) {
            nodes.names().stream()
                    .filter(name -> !name.equals(follower))
                    .forEach(name -> others.add(nodes.processes().node(name)));
            return allTests();
        }
        return tests(CostlyRequests.all().stream()
                .filter(form -> FORWARDED.matcher(form.toString()).lookingAt())
                .toList());
    }

    private Stream<DynamicTest> allTests() {
        return Stream.concat(
                tests(Division.OF_THIS_RUN.forCluster(CostlyRequests.all(), _ -> false)),
                Stream.of(
                                new Row(Need.WRITE, "set $key $value", null),
                                new Row(Need.WRITE, "PUT /put?key=$key", "$value"))
                        .filter(row -> ONLY.matcher("unfinished " + row).lookingAt())
                        .map(row -> DynamicTest.dynamicTest("unfinished " + row, () -> besideUnfinished(row))));
    }

    private Stream<DynamicTest> tests(List<Form> forms) {
        Map<Kind, List<Form>> byKind = forms.stream().collect(Collectors.groupingBy(Kind::of));
        return forms.stream()
                .filter(form -> {
                    List<Form> alike = Objects.requireNonNull(byKind.get(Kind.of(form)));
                    return alike.indexOf(form) % STEP == Seeds.offset(Math.min(STEP, alike.size()));
                })
                .filter(form -> ONLY.matcher(form.toString()).lookingAt())
                .map(form -> DynamicTest.dynamicTest(form.toString(), () -> beside(form)));
    }

    private void use(ServerProcess target, int port) throws IOException {
        node = target;
        httpPort = URI.create(target.url()).getPort();
        redisPort = port;
        addUser("root", "{\"admin\":true}");
        addUser("greedy", "{\"write\":\"" + CostlyRequests.PREFIX + "\"},{\"monitor\":true}");
        addUser("boss", "{\"admin\":true}");
        addUser("modest", "{\"write\":\"modest/\"}");
        asRoot("PUT /v1/users/anonymous", "{\"rights\":[]}");
    }

    private void addUser(String name, String rights) throws IOException {
        asRoot("PUT /v1/users/" + name, "{\"rights\":[" + rights + "]}");
        String created = asRoot("POST /v1/users/" + name + "/secrets", "");
        secrets.put(name, created.replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1"));
    }

    private String secret(String user) {
        return Objects.requireNonNull(secrets.get(user));
    }

    private String asRoot(String line, String body) throws IOException {
        return asRoot(node, line, body);
    }

    private String asRoot(ServerProcess server, String line, String body) throws IOException {
        try (Wire wire = new Wire(URI.create(server.url()).getPort(), null)) {
            Answer answer = wire.http(line, body, secrets.get("root"));
            assertThat(answer.isError()).as("%s: %s", line, answer).isFalse();
            return answer.body();
        }
    }

    private void beside(Form form) throws Exception {
        Row row = form.row();
        boolean needsAll = List.of(Need.ALL_KEYS, Need.BACKUP, Need.ADMIN).contains(row.need());
        boolean keysStay = !row.isFor("flushdb") && !row.isFor("flushall");
        String secret = secret(needsAll ? "boss" : "greedy");
        plant(form.data());
        if (row.callsFunction()) {
            try (Wire wire = Neighbour.login(redisPort, secret("boss"))) {
                assertThat(wire.call("FUNCTION", "LOAD", "REPLACE", Row.LIBRARY).text())
                        .contains("rows");
            }
        }
        planted = List.of(Need.WRITE, Need.ALL_KEYS).contains(row.need()) ? null : planted;
        int port = row.isRedis() ? redisPort : httpPort;
        List<byte[]> requests = form.bytes(secret);
        try (Neighbour neighbour = new Neighbour(httpPort, redisPort, secret("modest"));
                Wire reader = row.isRedis() ? Neighbour.login(port, secret) : new Wire(port, null)) {
            try (Crowd crowd = new Crowd()) {
                byte[] plain = withLogin(row, secret, requests);
                byte[] queued = row.isRedis()
                                && !row.endsTransaction()
                                && form.requests().size() == 1
                        ? withLogin(row, secret, inTransaction(requests))
                        : plain;
                for (int i = 0; i < CONNECTIONS; i++) {
                    crowd.add(port, i % 3 == 0 ? queued : plain, i % 4 == 0);
                }
                reader.send(requests);
                crowd.send();
                neighbour.work(keysStay);
                FutureTask<Boolean> reading = new FutureTask<>(() -> requireLegal(form, reader), true);
                Thread thread = Thread.ofPlatform().start(reading);
                while (!thread.join(IDLE_MAX)) {
                    neighbour.work(keysStay);
                }
                reading.get();
                if (row.subscribes() || row.isFor("GET /v1/watch")) {
                    flood(row, neighbour);
                }
                neighbour.work(keysStay);
            }
            neighbour.work(keysStay);
        } finally {
            awaitIdle();
        }
    }

    private static void requireLegal(Form form, Wire reader) {
        try {
            for (Row request : form.requests()) {
                assertThat(reader.answer(request).toString()).doesNotMatch(ILLEGAL);
            }
        } catch (IOException closed) {
            // This connection is the greedy user's, too, and has not read for a while. So the server may close it.
        }
    }

    /** A request takes the memory for its whole body before that arrives. */
    private void besideUnfinished(Row row) throws IOException {
        Input input = Input.under(CostlyRequests.PREFIX).withBytes(CostlyRequests.LARGE);
        byte[] whole = withLogin(row, secret("greedy"), row.bytes(input, secret("greedy")));
        try (Neighbour neighbour = new Neighbour(httpPort, redisPort, secret("modest"));
                Crowd crowd = new Crowd()) {
            for (int i = 0; i < CONNECTIONS; i++) {
                crowd.add(row.isRedis() ? redisPort : httpPort, Arrays.copyOf(whole, whole.length / 2), false);
            }
            crowd.send();
            node.await(
                    "requests that wait for memory",
                    () -> metrics(node).getOrDefault("varve_requests_waiting_for_memory", 0.0) > 0);
            neighbour.work(true);
        } finally {
            awaitIdle();
        }
    }

    private static byte[] withLogin(Row row, String secret, List<byte[]> requests) {
        List<byte[]> all = new ArrayList<>(row.isRedis() ? Wire.command(List.of("AUTH", secret)) : List.of());
        all.addAll(requests);
        return Crowd.join(all);
    }

    private static List<byte[]> inTransaction(List<byte[]> request) {
        return Stream.of(Wire.command(List.of("MULTI")), request, Wire.command(List.of("EXEC")))
                .flatMap(List::stream)
                .toList();
    }

    /** Gives subscribers and watches far more than their sockets hold. */
    private void flood(Row row, Neighbour neighbour) throws IOException {
        String command = row.isFor("ssubscribe") ? "SPUBLISH" : row.isRedis() ? "PUBLISH" : "SET";
        try (Wire wire = Neighbour.login(redisPort, secret("greedy"))) {
            for (int i = 0; i < 24 && sends(wire, command); i++) {
                if (i % 8 == 7) {
                    neighbour.work(true);
                }
            }
        }
        planted = null;
    }

    /** Returns false if the server has closed the connection, since its user has no memory left for the command. */
    private static boolean sends(Wire wire, String command) {
        try {
            wire.call(command, CostlyRequests.KEY, CostlyRequests.LARGE);
            return true;
        } catch (IOException closed) {
            return false;
        }
    }

    /** Gives the greedy user many small keys, and two keys with the given data. */
    private void plant(Data data) throws IOException {
        if (data == planted) {
            return;
        }
        List<List<String>> commands = new ArrayList<>(List.of(List.of("FLUSHALL")));
        List<String> small = new ArrayList<>(List.of("MSET"));
        IntStream.range(0, CostlyRequests.MEMBERS)
                .forEach(i -> Collections.addAll(small, CostlyRequests.member(i) + "/", "1"));
        commands.add(small);
        commands.addAll(data.commands(CostlyRequests.KEY));
        commands.addAll(data == Data.STREAM ? List.of() : data.commands(CostlyRequests.OTHER));
        try (Wire wire = Neighbour.login(redisPort, secret("root"))) {
            wire.send(commands.stream()
                    .flatMap(command -> Wire.command(command).stream())
                    .toList());
            for (List<String> command : commands) {
                assertThat(wire.reply().toString()).as(command.getFirst()).doesNotStartWith("-");
            }
        }
        planted = data;
    }

    private void awaitIdle() {
        awaitIdle(node);
        others.forEach(this::awaitIdle);
    }

    private void awaitIdle(ServerProcess server) {
        List<String> busy = new ArrayList<>();
        try {
            server.await("free memory and threads", () -> {
                Map<String, Double> metrics = metrics(server);
                busy.clear();
                IDLE.forEach((name, most) -> {
                    if (Objects.requireNonNull(metrics.get(name), name) > most) {
                        busy.add(name + " " + metrics.get(name));
                    }
                });
                return busy.isEmpty();
            });
        } catch (AssertionError e) {
            throw new AssertionError("still in use: " + busy, e);
        }
        assertThat(server.log()).doesNotContain("OutOfMemory", "OutOfDirectMemory", "unexpected error");
    }

    private Map<String, Double> metrics(ServerProcess server) {
        try {
            Map<String, Double> metrics = new HashMap<>();
            asRoot(server, "GET /metrics", "")
                    .lines()
                    .filter(line -> line.matches("varve_\\w+ \\d\\S*"))
                    .map(line -> line.split(" ", 2))
                    .forEach(parts -> metrics.put(parts[0], Double.parseDouble(parts[1])));
            return metrics;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
