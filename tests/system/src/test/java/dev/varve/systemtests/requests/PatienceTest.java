package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.SimulatedTime;
import dev.varve.server.VarveServer;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * After every request, a connection rests, stops in the middle of the next request, or stops reading. The server has
 * its default timeouts, and a clock that the test moves past each of them. With {@linkplain ShardLayout shards},
 * all nodes have that clock.
 *
 * <p>With {@code -Dvarve.requests.one-way}, the tests run either with TLS or without.
 */
@Tag("proof")
@Execution(ExecutionMode.CONCURRENT)
@ParameterizedClass(name = "TLS: {0}")
@MethodSource("encryptions")
@Timeout(3 * Program.PATIENCE_SECONDS)
class PatienceTest {

    private static final Timeouts TIMEOUTS = Timeouts.defaults();
    private static final Duration MARGIN = Duration.ofSeconds(1);
    private static final Input INPUT = Input.under("app/");

    /** The large value and the list of the blocked client lie in the third shard, on the nodes of the first. */
    private static final List<String> BOUNDARIES = List.of("app/l", "b", "n");

    /** The answers to so many reads of the large value do not fit into the buffers of the sockets. */
    private static final int LARGE_READS = 100;

    private static final int LARGE_BYTES = 128 << 10;

    private record Client(Row row, Wire wire, Answer first) {
        boolean watches() {
            return row.isFor("GET /v1/watch");
        }

        boolean hasQuit() {
            return row.isFor("quit");
        }
    }

    private final SimulatedTime time = new SimulatedTime();
    private final List<Wire> opened = new ArrayList<>();
    private final List<VarveServer> servers = new CopyOnWriteArrayList<>();
    private final boolean encrypted;
    private @Nullable SSLContext tls;
    private VarveServer server;

    PatienceTest(boolean encrypted) {
        this.encrypted = encrypted;
    }

    static List<Boolean> encryptions() {
        return Division.OF_THIS_RUN.encryptions();
    }

    @BeforeEach
    void start(@TempDir Path directory) throws Exception {
        Certificate certificate = Certificate.create();
        tls = encrypted ? certificate.trusting() : null;
        server = ShardLayout.IS_WANTED
                ? startCluster(directory, certificate)
                : start(options(directory, certificate).build());
    }

    private static ServerOptions.Builder options(Path directory, Certificate certificate) {
        return ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .tls(certificate::files)
                .insecure(true)
                .eventLoops(1)
                .requestMemoryBytes(400 << 20); // No client waits for memory while the clock jumps.
    }

    private VarveServer start(ServerOptions options) {
        VarveServer started = time.start(options);
        servers.add(started);
        return started;
    }

    /** Returns a node that lacks the shard of {@code app/key} without TLS, and one that has it with TLS. */
    private VarveServer startCluster(Path directory, Certificate certificate) throws IOException {
        Map<String, ClusterSettings.Address> peers = new HashMap<>();
        for (String name : ShardLayout.NAMES) {
            peers.put(name, new ClusterSettings.Address("127.0.0.1", FreePort.find()));
        }
        Map<String, CompletableFuture<VarveServer>> nodes = new HashMap<>();
        peers.forEach((name, raft) -> {
            ServerOptions options = options(directory.resolve(name), certificate)
                    .nodeId(name)
                    .cluster(new ClusterSettings(
                            raft.host(),
                            raft.port(),
                            peers,
                            true,
                            null,
                            ClusterSettings.Credentials.NONE,
                            0,
                            32 << 20,
                            false,
                            false))
                    .build();
            nodes.put(name, CompletableFuture.supplyAsync(() -> start(options), Thread::startVirtualThread));
        });
        nodes.values().forEach(CompletableFuture::join);
        List<String> two = ShardLayout.arrange(servers.getFirst().httpAddress().getPort(), BOUNDARIES);
        return Objects.requireNonNull(nodes.get(two.get(encrypted ? 0 : 1))).join();
    }

    @AfterEach
    void stop() throws IOException {
        for (Wire wire : opened) {
            wire.close();
        }
        servers.stream()
                .map(each -> CompletableFuture.runAsync(each::close, Thread::startVirtualThread))
                .toList()
                .forEach(CompletableFuture::join);
    }

    private Wire connect(boolean redis) throws IOException {
        opened.add(
                new Wire((redis ? Objects.requireNonNull(server.respAddress()) : server.httpAddress()).getPort(), tls));
        return opened.getLast();
    }

    /** Opens a connection for each row, which has sent its request and read the answer. */
    private List<Client> clients() throws IOException {
        List<Client> clients = new ArrayList<>();
        for (Row listed : Requests.part(encrypted ? 1 : 0)) {
            // Later rows edit a chunked string, which would end a watch that wants its values.
            Row row = listed.isFor("GET /v1/watch")
                    ? new Row(listed.need(), listed.line() + "&large=size", listed.body())
                    : listed;
            Wire wire = connect(row.isRedis());
            clients.add(new Client(row, wire, wire.call(row, INPUT, null)));
            if (row.isFor("monitor")) { // It would get the commands of all later clients.
                wire.call("RESET");
            }
        }
        return clients;
    }

    private long metric(String name) throws IOException {
        try (Wire wire = new Wire(server.httpAddress().getPort(), null)) {
            return (long) Double.parseDouble(
                    wire.http("GET /metrics", "", null).text().replaceAll("(?s).*\n" + name + " (\\S+).*", "$1"));
        }
    }

    /** Returns the keys under {@code app/}, without their times and the revision. */
    private String contents() throws IOException {
        try (Wire wire = new Wire(server.httpAddress().getPort(), null)) {
            Answer answer = wire.http("GET /v1/keys?prefix=app/&items=true", "", null);
            assertThat(answer.status()).as("%s", answer).isEqualTo(200);
            return answer.body().replaceAll("\"(ttl|revision)\":\"[^\"]*\"", "");
        }
    }

    /** Moves the clock, and waits until the server has checked all timeouts, as a deadline on the same loop shows. */
    private void pass(Duration duration) throws IOException {
        metric("varve_connections"); // The loop has read what was sent before.
        time.skip(duration);
        try (Wire probe = new Wire(server.httpAddress().getPort(), null)) {
            Row late = new Row(Row.Need.WRITE, "PUT /put?key=probe&timeout=1ms", "never complete");
            probe.sendMost(late.bytes(INPUT, null));
            assertThat(probe.answer(late).status()).isEqualTo(503);
        }
    }

    /** Returns the unsent bytes of each Redis connection, line by line. */
    private static String unsent(Wire wire) throws IOException {
        return Pattern.compile(" omem=(\\d+)")
                .matcher(wire.call("CLIENT", "LIST").text())
                .results()
                .map(field -> field.group(1))
                .collect(Collectors.joining("\n"));
    }

    /**
     * In any cluster, a jump of the clock is a time without a leader. A watch ends then, and is reset if its client
     * does not read that end. The client continues in both cases.
     */
    private void assertWatchShows(Client client, String key) throws IOException {
        String lines;
        try {
            lines = client.wire.watchUntil(key);
        } catch (SocketException reset) {
            assertThat(ShardLayout.IS_WANTED).as("%s", reset).isTrue();
            lines = watchAgain(client, client.first.text(), key);
        }
        if (ShardLayout.IS_WANTED && lines.endsWith("{\"end\":{\"code\":\"no-leader\"}}\n")) {
            lines = watchAgain(client, lines, key);
        }
        assertThat(lines).contains(key);
    }

    /** Watches from the last revision in some lines until a key appears. */
    private String watchAgain(Client client, String lines, String key) throws IOException {
        String last = lines.replaceAll("(?s).*\"revision\":\"([^\"]*)\".*", "$1");
        try (Wire next = connect(false)) {
            next.resetOnClose();
            Row again = new Row(client.row.need(), client.row.line() + "&after=" + last, "");
            assertThat(next.call(again, INPUT, null).status()).isEqualTo(200);
            return next.watchUntil(key);
        }
    }

    /** The next reply belongs to the next command. */
    private static void assertUsable(Client client) throws IOException {
        if (client.row.subscribes()) {
            assertThat(client.wire.call("PING", "mine").text()).endsWith("pong\r\n$4\r\nmine\r\n");
        } else if (client.row.isRedis()) {
            assertThat(client.wire.call("ECHO", "mine").text())
                    .as("after %s", client.row)
                    .isEqualTo(client.row.isFor("multi") ? "+QUEUED\r\n" : "$4\r\nmine\r\n");
        } else {
            assertThat(client.wire.http("GET /livez", "", null).status())
                    .as("after %s", client.row)
                    .isEqualTo(200);
        }
    }

    @Test
    void aRedisConnectionRestsForEverAndAnHttpConnectionUntilItsTimeout() throws IOException {
        List<Client> clients = clients();
        Wire unused = connect(true);
        Wire blocked = connect(true);
        blocked.send(Wire.command(List.of("BLPOP", "morning", "0")));
        Wire blankLine = connect(true);
        blankLine.send(List.of("\r\n".getBytes(StandardCharsets.US_ASCII)));

        for (Duration rest : List.of(TIMEOUTS.header(), TIMEOUTS.body(), TIMEOUTS.request(), TIMEOUTS.write())) {
            pass(rest.plus(MARGIN));
            for (Client client : clients) {
                if (!client.watches() && !client.hasQuit()) {
                    assertUsable(client);
                }
            }
        }
        pass(TIMEOUTS.idle().plus(MARGIN));
        pass(Duration.ofHours(10));

        assertThat(connect(true).call("SET", "app/morning", "1").text()).startsWith("+OK");
        assertThat(unused.call("RPUSH", "morning", "job").text()).startsWith(":1");
        assertThat(blocked.reply().text()).endsWith("job\r\n");
        assertThat(unused.call("PING").text()).startsWith("+PONG");
        assertThat(blankLine.call("PING").text()).startsWith("+PONG");
        for (Client client : clients) {
            if (client.watches()) {
                assertWatchShows(client, "app/morning");
            } else if (client.row.isRedis() && !client.hasQuit()) {
                assertUsable(client);
            } else {
                assertThat(client.wire.rest()).as("after %s", client.row).isEmpty();
            }
        }
    }

    @Test
    void aServerThatStopsSendsNothingToRestingRedisConnections() throws IOException {
        List<Wire> wires = new ArrayList<>(clients().stream()
                .filter(client -> client.row.isRedis())
                .map(Client::wire)
                .toList());
        wires.add(connect(true));
        pass(MARGIN);

        server.close();

        for (Wire wire : wires) {
            assertThat(wire.rest()).isEmpty();
        }
    }

    @Test
    void anUnfinishedRequestGetsOneErrorAndChangesNothing() throws IOException {
        List<Client> clients = new ArrayList<>();
        for (Client client : clients()) {
            if (client.watches() || client.hasQuit()) {
                client.wire.close(); // It takes no further request.
            } else {
                clients.add(client);
            }
        }
        long revision = server.store().revision();
        String before = contents();
        for (Client client : clients) {
            client.wire.sendMost(
                    client.row.bytes(INPUT.withBytes("1".repeat(client.row.has("$value") ? 20_000 : 5)), null));
        }

        pass(Duration.ZERO);
        pass(TIMEOUTS.body().plus(MARGIN));

        for (Client client : clients) {
            Answer answer = client.wire.answer(client.row);
            assertThat(answer.text())
                    .as("%s", client.row)
                    .containsAnyOf("took longer than", "too slowly", " 408 ")
                    .startsWith(client.row.isRedis() ? "-ERR " : "HTTP/1.1 408 ");
            // The server cannot know that a head which is not complete asks for no body.
            assertThat(client.wire.rest())
                    .as("%s", client.row)
                    .matches(client.row.line().startsWith("HEAD") ? "(?s)(\\{.*)?" : "");
        }
        assertThat(contents()).isEqualTo(before); // The store of a node with shards is only the root.
        try (Changes since = server.store().changes(revision)) { // Expiry writes in the background.
            while (since.next()) {
                assertThat(since.changes()).allMatch(Change.Expire.class::isInstance);
            }
        }
        while (metric("varve_request_memory_bytes") > 0) { // Subscriptions end on another thread.
            pass(Duration.ZERO);
        }
    }

    @Test
    void aClientThatStopsReadingIsResetAndHoldsNothing() throws IOException {
        List<Client> clients = new ArrayList<>();
        int turn = Seeds.offset(Requests.PART_STEP);
        for (Client client : clients()) {
            // Filling a socket takes long with TLS.
            if (client.hasQuit() || (encrypted && !client.watches() && turn++ % Requests.PART_STEP != 0)) {
                client.wire.close();
            } else {
                clients.add(client);
            }
        }
        Wire other = connect(true);
        other.call("SET", "large", "x".repeat(LARGE_BYTES));
        for (Client client : clients) {
            if (client.watches()) {
                continue; // It may take any time, and catches up from the log.
            }
            if (client.row.isFor("multi") || client.row.subscribes()) {
                client.wire.call("RESET");
            }
            Row read = new Row(
                    Row.Need.READ,
                    client.row.isRedis() ? "get large" : "GET /read?key=large",
                    client.row.isRedis() ? null : "");
            client.wire.send(Collections.nCopies(LARGE_READS, read.bytes(INPUT, null)).stream()
                    .flatMap(List::stream)
                    .toList());
        }

        // A read that is under way when the clock jumps would miss its deadline. So all sockets must be full first.
        String before = "";
        for (String now = unsent(other);
                !now.equals(before) || now.lines().filter("0"::equals).count() > 1;
                now = unsent(other)) {
            before = now;
            LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
        }

        // Only the watches of a single server, the other client and the request for the metric stay.
        long staying = (ShardLayout.IS_WANTED
                        ? 0
                        : clients.stream().filter(Client::watches).count())
                + 2;
        for (int passes = 0; metric("varve_connections") > staying; passes++) {
            assertThat(passes)
                    .as("timeouts after which connections are still open")
                    .isLessThan(200);
            pass(TIMEOUTS.write().plus(MARGIN));
            assertThat(other.call("INCR", "other").isError()).isFalse();
        }

        for (Client client : clients) {
            if (client.watches()) {
                other.call("SET", "app/later", "1");
                assertWatchShows(client, "app/later");
            } else {
                assertThat(client.wire.rest())
                        .as("after %s", client.row)
                        .doesNotContain("-ERR", "-LOADING", "problem+json");
            }
            client.wire.close();
        }
        while (metric("varve_request_memory_bytes") > 0) {
            pass(MARGIN);
        }
    }
}
