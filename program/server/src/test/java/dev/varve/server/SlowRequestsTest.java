package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.Node;
import dev.varve.http.net.Connection;
import dev.varve.http.net.EventLoopContext;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.TopLoad;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a single server records of its requests. Its clock moves only when a test advances it, so times are exact. */
@Timeout(120)
class SlowRequestsTest {

    private static final int LARGE_BYTES = 8 << 20;

    private final AtomicLong nanos = new AtomicLong(1);
    private final GatedFiles files = new GatedFiles();
    private final ExecutorService reads = Executors.newCachedThreadPool();
    private final List<RawClient> clients = new ArrayList<>();
    private StandaloneStore served;
    private Node ports;
    private RedisFeature redisPort;

    @BeforeEach
    void start(@TempDir Path directory) {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .eventLoops(1)
                .build();
        Environment gated = files.environment();
        Environment environment = new Environment(gated.files(), nanos::get, gated.wallClock(), gated.random());
        served = new StandaloneStore(Store.open(directory, options.store(), environment), "a", reads);
        redisPort = new RedisFeature(options, environment);
        ports = new Node(
                options, environment, new ReadPool(reads, 100), VarveServer.features(options, redisPort), null);
        ports.serve(served, new Journal(environment, options.data(), null), null, List.of());
    }

    @AfterEach
    void stop() throws IOException {
        files.openGate();
        for (RawClient client : clients) {
            client.close();
        }
        ports.close();
        served.close();
        reads.close();
    }

    // ---- Stages ----

    @Test
    void aSlowDiskDelaysWritesAndWhatIsBehindThem() throws IOException {
        RawClient http = http();
        RawClient redis = redis();
        call(redis, "CLIENT SETNAME shop", "+OK");
        call(redis, "SELECT 2", "+OK");
        call(redis, "INCR first", ":1");
        files.closeGate();
        http.send(put("app/a", "secret-value"));
        files.awaitHeld();
        redis.send("SET b secret-value\r\nPING\r\nMULTI\r\nINCR c\r\nEXEC\r\n");
        await(() -> served.sequencerStats().commandsInFlight() == 2);
        advance(400);
        assertThat(http().exchange(head("GET /read?key=other")).status()).isEqualTo(404);
        files.openGate();
        assertThat(http.answer().status()).isEqualTo(200);
        expect(redis, "+OK", "+PONG", "+OK", "+QUEUED", "*1", ":1");

        assertThat(slow())
                .containsExactlyInAnyOrder(
                        "PUT /put app/a ok: disk 400",
                        "set @redis-db/2/b ok: disk 400",
                        "ping null ok: disk 400",
                        "multi null ok: disk 400",
                        "incr @redis-db/2/c ok: disk 400",
                        "exec @redis-db/2/c ok: disk 400");
        SlowRequests.Entry written = entry("PUT /put");
        assertThat(written.protocol()).isEqualTo("http");
        assertThat(written.user()).isEqualTo("anonymous");
        assertThat(written.client()).matches("127\\.0\\.0\\.1:[1-9]\\d+");
        assertThat(written.requestBytes()).isEqualTo("app/a".length() + "secret-value".length());
        assertThat(entry("set").requestBytes()).isEqualTo("b".length() + "secret-value".length());
        assertThat(entry("exec").requestBytes()).isEqualTo("c".length());
        assertThat(entry("ping").answerBytes()).isEqualTo("+PONG\r\n".length());
        assertThat(http.exchange(head("GET /v1/admin/slow")).text())
                .contains("app/a")
                .doesNotContain("secret-value");
        assertThat(http.exchange(head("GET /metrics")).text())
                .contains("varve_slow_requests_total{protocol=\"http\"} 1.0")
                .contains("varve_slow_requests_total{protocol=\"redis\"} 5.0");
    }

    @Test
    void aWriteThatTimesOutShowsTheWaitThatHasNotEnded() throws IOException {
        RawClient redis = redis();
        call(redis, "SET k 1", "+OK");
        files.closeGate();
        redis.send("SET k 2\r\n");
        files.awaitHeld();
        advance(3000);
        assertThat(redis.line()).startsWith("-UNKNOWN");

        assertThat(slow()).containsExactly("set k outcome-unknown: disk 3000");
    }

    @Test
    void aPauseOfTheGarbageCollectorDuringARequestIsNamed() throws IOException {
        RawClient redis = redis();
        call(redis, "SET k 1", "+OK");
        ports.loops().network().traffic().newLoop().pollPauses(nanos.get()); // As the first tick does.
        files.closeGate();
        redis.send("SET k 2\r\n");
        files.awaitHeld();
        for (int i = 0; i < 3; i++) { // The JVM counts whole milliseconds.
            System.gc();
        }
        advance(400);
        files.openGate();
        expect(redis, "+OK");

        assertThat(entry("set").gcPauseMicros()).isBetween(1_000L, 400_000L);
    }

    @Test
    void aClientThatSendsSlowly() throws IOException {
        RawClient http = http();
        RawClient redis = redis();
        http.send(head("GET /livez") + "PUT /put?key=a HTTP/1.1\r\n").answer();
        redis.send("PING\r\n*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$2\r\n1");
        expect(redis, "+PONG");
        advance(150);
        http.send("Host: localhost\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n");
        assertThat(http.line()).contains("100");
        http.line();
        advance(50);
        assertThat(http.exchange("v").status()).isEqualTo(200);
        call(redis, "2", "+OK");

        assertThat(slow()).containsExactly("set b ok: reading 200", "PUT /put a ok: reading 200");
    }

    @Test
    void healthChecksDoNotCount() throws IOException {
        RawClient http = http();
        http.send(head("GET /livez") + "GET /readyz HTTP/1.1\r\n").answer();
        for (String next : List.of("/livez", "/read?key=a")) {
            advance(150);
            http.send("Host: localhost\r\n\r\nGET " + next + " HTTP/1.1\r\n").answer();
        }
        advance(150);
        http.exchange("Host: localhost\r\n\r\n");

        assertThat(entries()).extracting(SlowRequests.Entry::operation).containsExactly("GET /read");
    }

    @Test
    void aClientThatReadsSlowly() throws IOException {
        served.store().put("large".getBytes(US_ASCII), new byte[LARGE_BYTES], Durability.MAJORITY);
        RawClient http = connect(ports.http().address());
        http.send(head("GET /read?key=large"));
        advanceWhenStalled(300);
        assertThat(http.answer().body()).hasSize(LARGE_BYTES);
        await(() -> slow().size() == 1);

        RawClient redis = connect(Objects.requireNonNull(redisPort.address()));
        redis.send("GET large\r\n");
        advanceWhenStalled(200);
        expect(redis, "$" + LARGE_BYTES);
        redis.skip(LARGE_BYTES + 2);
        await(() -> slow().size() == 2);

        http.send(head("GET /read?key=large"));
        advanceWhenStalled(100);
        http.close();
        await(() -> slow().size() == 3);

        assertThat(slow())
                .containsExactly(
                        "GET /read large disconnected: sending 100",
                        "get large ok: sending 200",
                        "GET /read large ok: sending 300");
        assertThat(entry("get").answerBytes()).isGreaterThan(LARGE_BYTES);
    }

    @Test
    void aRequestThatWaitsForMemory() throws IOException {
        FairBudget small = ports.loops().network().memory().of(1);
        long all = small.capacity();
        RawClient http = http();
        RawClient redis = redis();
        assertThat(small.tryTake(Tenant.SYSTEM, all)).isTrue();
        SlowClientTest.useUpReserve(small);

        http.send(put("a", "v"));
        redis.send("SET b v\r\n");
        await(() -> ports.loops().network().memory().waiting() == 2);
        advance(250);
        small.release(Tenant.SYSTEM, all);
        assertThat(http.answer().status()).isEqualTo(200);
        expect(redis, "+OK");

        assertThat(slow()).containsExactlyInAnyOrder("PUT /put a ok: memory 250", "set b ok: memory 250");
    }

    @Test
    void aColdKeyDelaysItsReadsItsScriptAndTheWritesBehindThat() throws IOException {
        RawClient script = redis();
        RawClient writer = redis();
        call(script, "INCR other", ":1");
        call(script, "SET cold " + "v".repeat(1000), "+OK");
        files.closeGateForReads();
        script.send("EVAL \"return #redis.call('get', KEYS[1])\" 1 cold\r\n");
        files.awaitHeld();
        writer.send("SET cold 1\r\n");
        await(() -> served.sequencerStats().commandsInFlight() == 2);
        advance(300);
        files.openGate();
        expect(script, ":1000");
        expect(writer, "+OK");

        assertThat(slow()).containsExactlyInAnyOrder("eval cold ok: disk 300", "set cold ok: key 300");
    }

    @Test
    void aColdRead() throws IOException {
        served.store().put("cold".getBytes(US_ASCII), new byte[1000], Durability.MAJORITY);
        files.closeGateForReads();
        RawClient http = http().send(head("GET /read?key=cold"));
        files.awaitHeld();
        advance(120);
        files.openGate();
        assertThat(http.answer().status()).isEqualTo(200);

        assertThat(slow()).containsExactly("GET /read cold ok: disk 120");
    }

    @Test
    void chosenWaitsAndIdleTimeDoNotCount() throws IOException {
        RawClient blocked = redis();
        RawClient watch = http();
        RawClient other = redis();
        blocked.send("BLPOP list 0\r\nPING\r\n");
        watch.send(head("GET /v1/watch?prefix=w")).answerWithoutBody();
        await(() -> metrics().contains("varve_redis_blocked_clients 1.0"));
        call(other, "MULTI", "+OK");
        advance(900);
        call(other, "RPUSH list a", "+QUEUED");
        call(other, "EXEC", "*1", ":1");
        expect(blocked, "*2", "$4", "list", "$1", "a", "+PONG");
        watch.close();

        assertThat(slow()).isEmpty();
    }

    @Test
    void theTryOfABlockingCommandCounts() throws IOException {
        RawClient redis = redis();
        call(redis, "RPUSH list a", ":1");
        files.closeGate();
        redis.send("BLPOP list 0\r\n");
        files.awaitHeld();
        advance(200);
        files.openGate();
        expect(redis, "*2");

        assertThat(slow()).containsExactly("blpop list ok: disk 200");
    }

    @Test
    void aBodyThatNeverArrivesIsReading() throws IOException {
        RawClient http = http();
        RawClient redis = redis();
        http.send(head("PUT /put?key=a", "Content-Length: 9\r\n", "Expect: 100-continue\r\n"))
                .line();
        http.line();
        redis.send("PING\r\n*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1000000\r\n1");
        expect(redis, "+PONG");
        advance(40_000);
        assertThat(http.answer().status()).isEqualTo(408);
        assertThat(redis.line()).startsWith("-");

        assertThat(slow()).hasSize(2).allMatch(line -> line.endsWith(": reading 40000"));
    }

    // ---- SLOWLOG ----

    @Test
    void slowlogHasTheFormOfRedisWithoutValues() throws IOException {
        RawClient redis = redis();
        call(redis, "CONFIG GET slowlog-*", "*4", "$23", "slowlog-log-slower-than", "$6", "100000");
        expect(redis, "$15", "slowlog-max-len", "$3", "256");
        call(redis, "CLIENT SETNAME shop", "+OK");
        call(redis, "CONFIG SET slowlog-log-slower-than 0", "+OK");
        http().exchange(put("a", "secret"));
        call(redis, "MSET " + "k".repeat(300) + " secret l secret", "+OK");
        call(redis, "AUTH secret", "+OK");
        redis.send("secret secret\r\n").line();
        call(redis, "CONFIG SET slowlog-log-slower-than -1", "+OK");

        call(redis, "SLOWLOG LEN", ":5");
        assertThat(reply(redis, "SLOWLOG GET 4"))
                .matches("\\*4"
                        + logged(4, "\\*1 UNKNOWN", "shop")
                        + logged(3, "\\*1 AUTH", "shop")
                        + logged(2, "\\*2 MSET k{256}\\.\\.\\.", "shop")
                        + logged(1, "\\*3 PUT /put a", ""));
        assertThat(reply(redis, "SLOWLOG GET -1")).startsWith("*5 ");
        call(redis, "SLOWLOG GET 0", "*0");
        call(redis, "SLOWLOG GET -2", "-ERR count should be greater than or equal to -1");
        assertThat(reply(redis, "SLOWLOG GET 1 2")).startsWith("-ERR unknown subcommand or wrong number of arguments");
        redis.send("SET a 1\r\nSLOWLOG GET 0\r\nSLOWLOG GET 0\r\nMULTI\r\nSLOWLOG GET 0\r\nEXEC\r\nPING\r\n");
        expect(redis, "+OK", "*0", "*0", "+OK", "+QUEUED", "*1", "*0", "+PONG");
        assertThat(reply(redis, "SLOWLOG HELP")).contains("RESET");
        call(redis, "SLOWLOG RESET", "+OK");
        call(redis, "SLOWLOG GET", "*0");
    }

    @Test
    void aTransactionReservesMemoryForTheWholeSlowlog() throws IOException {
        RawClient redis = redis();
        call(redis, "CLIENT SETNAME " + "n".repeat(200), "+OK");
        call(redis, "CONFIG SET slowlog-log-slower-than 0", "+OK");
        for (int i = 0; i < 250; i++) {
            call(redis, "GET " + "k".repeat(300), "$-1");
        }
        call(redis, "CONFIG SET slowlog-log-slower-than -1", "+OK");
        int replyBytes = reply(redis, "SLOWLOG GET -1").length();

        call(redis, "MULTI", "+OK");
        call(redis, "SLOWLOG GET -1", "+QUEUED");
        call(redis, "SLOWLOG GET -1", "+QUEUED");
        assertThat(ports.loops().network().memory().usedBytes()).isGreaterThan(2L * replyBytes);
    }

    private static String logged(int id, String arguments, String name) {
        return " \\*6 :" + id + " :\\d{10} :0 " + arguments + " 127\\.0\\.0\\.1:\\d+ " + name;
    }

    @Test
    void slowlogHidesKeysThatTheAskerMayNotRead() throws IOException {
        RawClient redis = redis();
        String root = addUser("root", "{\"admin\":true}", "");
        String half = addUser("half", "{\"monitor\":true},{\"read\":\"own/\"}", root);
        call(redis, "AUTH " + root, "+OK");
        call(redis, "CONFIG SET slowlog-log-slower-than 0", "+OK");
        call(redis, "CLIENT SETNAME other-name", "+OK");
        call(redis, "SET own/a 1", "+OK");
        call(redis, "SET other/a 1", "+OK");
        call(redis, "CLIENT SETNAME own-name", "+OK");
        call(redis, "AUTH " + half, "+OK");
        call(redis, "PING", "+PONG");

        assertThat(reply(redis, "SLOWLOG GET"))
                .contains("SET own/a", "SET (hidden)", "own-name")
                .doesNotContain("other", "vrv_");
        assertThat(reply(redis, "SLOWLOG RESET")).startsWith("-NOPERM");

        // A guess of a hidden key must not show in the counts.
        assertThat(reply(redis, "GET other/a")).startsWith("-NOPERM");
        call(redis, "MULTI", "+OK");
        reply(redis, "GET other/a");
        reply(redis, "EXEC");
        assertThat(lines(top().keys())).containsExactlyInAnyOrder("own/a 0 1", "other/a 0 1");
    }

    private String addUser(String name, String rights, String secret) throws IOException {
        String login = secret.isEmpty() ? "" : "Authorization: Bearer " + secret + "\r\n";
        String body = "{\"rights\":[" + rights + "]}";
        RawClient http = http();
        http.exchange(head("PUT /v1/users/" + name, login, "Content-Length: " + body.length() + "\r\n") + body);
        return http.exchange(head("POST /v1/users/" + name + "/secrets", login, "Content-Length: 0\r\n"))
                .text()
                .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    // ---- Load and metrics ----

    @Test
    void bothProtocolsCountInTheLoadAndInTheMetrics() throws IOException {
        RawClient http = http();
        RawClient redis = redis();
        http.exchange(put("app/a", "12345"));
        http.exchange(head("GET /v1/key?key=app/a"));
        http.exchange(head("GET /v1/key?key=app/none"));
        http.exchange(head("GET /no-such-route"));
        String batch = "{\"app/a\":\"1\",\"log:b\":\"2\"}";
        http.exchange(head("POST /batchput", "Content-Length: " + batch.length() + "\r\n") + batch);
        reply(redis, "MGET app/a log:b");
        redis.send("MULTI\r\nINCR log:b\r\nEXEC\r\nINCR\r\nno-such-command\r\n");
        expect(redis, "+OK", "+QUEUED", "*1", ":3");
        redis.line();
        redis.line();

        TopLoad.Window top = top();
        assertThat(lines(top.keys())).containsExactly("app/a 2 2", "log:b 1 2", "app/none 1 0");
        assertThat(lines(top.prefixes())).containsExactly("app/ 3 2", "log: 1 2");
        assertThat(lines(top.users())).containsExactly("anonymous 4 4");
        assertThat(lines(top.clients())).containsExactly("127.0.0.1 4 4");
        assertThat(metrics().lines().filter(line -> line.contains("protocol=") && !line.contains("_bucket")))
                .contains(
                        "varve_commands_total{command=\"GET /v1/key\",protocol=\"http\"} 2.0",
                        "varve_command_errors_total{command=\"GET /v1/key\",protocol=\"http\"} 1.0",
                        "varve_commands_total{command=\"unknown\",protocol=\"http\"} 1.0",
                        "varve_commands_total{command=\"incr\",protocol=\"redis\"} 2.0",
                        "varve_command_errors_total{command=\"incr\",protocol=\"redis\"} 1.0",
                        "varve_command_seconds_total{command=\"mget\",protocol=\"redis\"} 0.0",
                        "varve_commands_total{command=\"unknown\",protocol=\"redis\"} 1.0",
                        "varve_protocol_request_duration_seconds_count{protocol=\"redis\"} 6")
                .noneMatch(line -> line.contains("no-such"));
    }

    @Test
    void aKeyWithATenthOfThePipelinedRequestsIsFirst() throws IOException {
        RawClient redis = redis();
        for (int round = 0; round < 100; round++) {
            StringBuilder pipeline = new StringBuilder();
            for (int i = 0; i < 100; i++) {
                pipeline.append(i % 10 == 0 ? "GET hot\r\n" : "GET key:" + round + ":" + i + "\r\n");
            }
            redis.send(pipeline.toString()).skip(100 * "$-1\r\n".length());
        }

        assertThat(top().keys().getFirst().name()).hasToString("hot");
    }

    // ---- Helpers ----

    private RawClient http() throws IOException {
        return keep(new RawClient(ports.http().address()));
    }

    private RawClient redis() throws IOException {
        return keep(new RawClient(Objects.requireNonNull(redisPort.address())));
    }

    /** Connects a client whose socket takes little. */
    private RawClient connect(InetSocketAddress address) throws IOException {
        return keep(new RawClient(address, 64 << 10));
    }

    private RawClient keep(RawClient client) {
        clients.add(client);
        return client;
    }

    private static void call(RawClient redis, String command, String... lines) throws IOException {
        expect(redis.send(command + "\r\n"), lines);
    }

    private static void expect(RawClient redis, String... lines) throws IOException {
        for (String line : lines) {
            assertThat(redis.line()).isEqualTo(line);
        }
    }

    /** Returns the lines of a reply, without the lengths of strings. */
    private static String reply(RawClient redis, String command) throws IOException {
        redis.send(command + "\r\n");
        List<String> lines = new ArrayList<>();
        for (int left = 1; left > 0; left--) {
            String line = redis.line();
            left += line.startsWith("*") ? Integer.parseInt(line.substring(1)) : 0;
            lines.add(line.matches("\\$\\d+") ? redis.line() : line);
        }
        return String.join(" ", lines);
    }

    private String metrics() {
        try (RawClient client = new RawClient(ports.http().address())) {
            return client.exchange(head("GET /metrics")).text();
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }

    private static void await(BooleanSupplier condition) {
        HttpCluster.until("the server is there", condition);
    }

    private EventLoopContext loop() {
        return ports.loops().all().iterator().next();
    }

    /** Runs a step on the event loop, so that it does not fall into the middle of a request. */
    private boolean onLoop(BooleanSupplier step) {
        return CompletableFuture.supplyAsync(step::getAsBoolean, loop().eventLoop())
                .join();
    }

    private void advance(long millis) {
        onLoop(() -> nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis)) > 0);
    }

    private void advanceWhenStalled(long millis) {
        await(() -> onLoop(
                () -> loop().connections().stream().map(Connection::channel).anyMatch(c -> !c.isWritable())
                        && nanos.addAndGet(TimeUnit.MILLISECONDS.toNanos(millis)) > 0));
    }

    private List<SlowRequests.Entry> entries() {
        onLoop(() -> true);
        return ports.loops().network().traffic().slow().report(Long.MAX_VALUE).requests();
    }

    private SlowRequests.Entry entry(String operation) {
        return entries().stream()
                .filter(entry -> entry.operation().equals(operation))
                .findFirst()
                .orElseThrow();
    }

    /** Returns operation, key, outcome and stages of the slow requests, the newest first. */
    private List<String> slow() {
        return entries().stream()
                .map(entry -> entry.operation() + " " + entry.key() + " " + entry.outcome() + ": "
                        + entry.stages().stream()
                                .map(stage -> stage.stage() + " " + stage.micros() / 1000)
                                .collect(Collectors.joining(", ")))
                .toList();
    }

    private TopLoad.Window top() {
        onLoop(() -> true);
        return ports.loops().network().traffic().busiest().report().windows().getFirst();
    }

    /** Returns name, reads and writes of each entry. */
    private static List<String> lines(List<TopLoad.Entry> entries) {
        return entries.stream()
                .map(entry -> entry.name() + " " + entry.load().reads() + " "
                        + entry.load().writes())
                .toList();
    }
}
