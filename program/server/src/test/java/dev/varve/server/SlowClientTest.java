package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.server.RawClient.Answer;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Clients that send or take too slowly, and more of them than there is room for. */
@Timeout(60)
class SlowClientTest {

    private static final int MIB = 1 << 20;

    /** An array of this length takes 8 MiB with its header. */
    static final int EIGHT_REGIONS = 8 * MIB - 16;

    @TempDir
    private Path directory = Path.of("");

    private final ManualTime time = new ManualTime();
    private @Nullable VarveServer server;

    @AfterEach
    void stop() {
        if (server != null) {
            server.close();
        }
    }

    private VarveServer start(ServerOptions.Builder options) {
        VarveServer started = VarveServer.start(options.http("127.0.0.1", 0).build());
        server = started;
        return started;
    }

    private VarveServer startWithManualTime(ServerOptions.Builder options) {
        VarveServer started = time.start(options.http("127.0.0.1", 0));
        server = started;
        return started;
    }

    private ServerOptions.Builder options() {
        return ServerOptions.builder(directory);
    }

    private static Timeouts timeouts() {
        return Timeouts.defaults().withShutdown(Duration.ofSeconds(2));
    }

    @Test
    void aHeadThatDoesNotArriveIs408() throws IOException {
        VarveServer running = start(options().timeouts(timeouts().withHeader(Duration.ofMillis(200))));
        try (RawClient client = new RawClient(running.httpAddress())) {
            Answer answer = client.exchange("GET /livez HTTP/1.1\r\nHost:");
            assertThat(answer.status()).isEqualTo(408);
            assertThat(answer.header("connection")).isEqualTo("close");
            assertThat(client.isClosed()).isTrue();
        }
    }

    @Test
    void aBodyThatDoesNotArriveIs408() throws IOException {
        VarveServer running = start(options().timeouts(timeouts().withBody(Duration.ofMillis(200))));
        try (RawClient client = new RawClient(running.httpAddress())) {
            Answer answer = client.exchange(head("PUT /put?key=a", "Content-Length: 10\r\n") + "12345");
            assertThat(answer.status()).isEqualTo(408);
            assertThat(client.isClosed()).isTrue();
        }
        assertThat(running.store().get("a".getBytes(US_ASCII))).isNull();
    }

    @Test
    void aBodyThatIsNotThereAtTheDeadlineIs503() throws IOException {
        VarveServer running = start(options().timeouts(timeouts()));
        try (RawClient client = new RawClient(running.httpAddress())) {
            Answer answer = client.exchange(head("PUT /put?key=a&timeout=100ms", "Content-Length: 10\r\n") + "12345");
            assertThat(answer.status()).isEqualTo(503);
            assertThat(answer.text()).contains("\"code\":\"deadline-exceeded\"");
            assertThat(answer.header("retry-after")).isNotEmpty();
        }
    }

    @Test
    void anIdleConnectionIsClosed() throws IOException {
        VarveServer running = startWithManualTime(options().timeouts(timeouts().withIdle(Duration.ofMillis(200))));
        try (RawClient client = new RawClient(running.httpAddress())) {
            assertThat(client.exchange(head("GET /livez")).status()).isEqualTo(200);
            time.advance(Duration.ofMillis(201));
            assertThat(client.isClosed()).isTrue();
        }
    }

    @Test
    void connectionsBeyondTheLimitAre503() throws IOException {
        VarveServer running = start(options().timeouts(timeouts()).maxConnections(2));
        try (RawClient first = new RawClient(running.httpAddress());
                RawClient second = new RawClient(running.httpAddress())) {
            assertThat(first.exchange(head("GET /livez")).status()).isEqualTo(200);
            assertThat(second.exchange(head("GET /livez")).status()).isEqualTo(200);
            try (RawClient third = new RawClient(running.httpAddress())) {
                Answer answer = third.answer();
                assertThat(answer.status()).isEqualTo(503);
                assertThat(answer.text()).contains("\"code\":\"too-many-connections\"", "--max-connections");
                assertThat(answer.header("retry-after")).isNotEmpty();
            }
            assertThat(first.exchange(head("GET /livez")).status()).isEqualTo(200);
        }
    }

    /** Lets many other tenants take the reserve of a full budget for good, so that every request has to wait. */
    static void useUpReserve(FairBudget budget) {
        for (long bytes = budget.capacity(), tenant = 1; bytes > 0; tenant++) {
            bytes = budget.tryTake(Tenant.connection(tenant), bytes) ? bytes : bytes / 2;
        }
    }

    @Test
    void bodiesWaitForMemoryUntilTheirDeadlineOrUntilThereIsSome() throws IOException {
        VarveServer running = start(options().timeouts(timeouts()).requestMemoryBytes(16L * MIB));
        String big = head("PUT /put?key=a", "Content-Length: " + EIGHT_REGIONS + "\r\n");
        List<RawClient> holders = new ArrayList<>();
        for (int i = 0; i < 2; i++) {
            holders.add(new RawClient(running.httpAddress()).send(big).send(new byte[MIB]));
        }
        awaitMetric(running, "varve_request_memory_bytes", 16L * MIB);
        try (RawClient late = new RawClient(running.httpAddress());
                RawClient patient = new RawClient(running.httpAddress())) {
            // The reserve serves a client that holds little.
            assertThat(patient.exchange(put("modest", "x".repeat(MIB))).status())
                    .isEqualTo(200);
            Answer answer =
                    late.exchange(head("PUT /put?key=b&timeout=200ms", "Content-Length: " + 3 * MIB + "\r\n") + "x");
            assertThat(answer.status()).isEqualTo(503);
            assertThat(answer.text()).contains("\"code\":\"overloaded\"");
            assertThat(answer.header("retry-after")).isNotEmpty();
            patient.send(put("patient", "x".repeat(3 * MIB)));
            awaitMetric(running, "varve_requests_waiting_for_memory", 1);
            // A closed connection releases its memory, so the next request in the queue continues.
            holders.get(0).close();
            assertThat(patient.answer().status()).isEqualTo(200);
            assertThat(holders.get(1)
                            .send(new byte[EIGHT_REGIONS - MIB])
                            .answer()
                            .status())
                    .isEqualTo(200);
            holders.get(1).close();
        }
        awaitMetric(running, "varve_request_memory_bytes", 0);
    }

    @Test
    void aBodyIsNotLateBecauseItWaitedForMemory() throws IOException {
        VarveServer running = startWithManualTime(
                options().timeouts(timeouts().withBody(Duration.ofSeconds(4))).requestMemoryBytes(16L * MIB));
        List<RawClient> silent = new ArrayList<>();
        for (int i = 0; i < 2; i++) {
            silent.add(new RawClient(running.httpAddress())
                    .send(head("PUT /put?key=a", "Content-Length: " + EIGHT_REGIONS + "\r\n")));
        }
        awaitMetric(running, "varve_request_memory_bytes", 16L * MIB);
        try (RawClient patient = new RawClient(running.httpAddress())) {
            // The reserve would serve a smaller body at once.
            patient.send(head("PUT /put?key=b", "Content-Length: " + 3 * MIB + "\r\n", "Expect: 100-continue\r\n"));
            awaitMetric(running, "varve_requests_waiting_for_memory", 1);
            time.pass(Duration.ofSeconds(5), 1); // The silent clients lose their memory.
            assertThat(patient.answer().status()).isEqualTo(100);
            time.pass(Duration.ofMillis(300), 1);
            assertThat(patient.send(new byte[3 * MIB]).answer().status()).isEqualTo(200);
        }
        for (RawClient client : silent) {
            client.close();
        }
    }

    /** The sizes differ, so that some of the answers end while the system's buffers are full. */
    @Test
    @Tag("proof")
    void slowClientsGetAllOfTheirLastAnswersFromAServerThatStops() throws Exception {
        VarveServer running = start(options().timeouts(Timeouts.defaults().withShutdown(Duration.ofSeconds(20))));
        int piece = 40_000;
        int pieces = 120;
        byte[] value = "x".repeat(piece).getBytes(US_ASCII);
        for (int i = 0; i < pieces; i++) {
            running.store().put(String.format("s%03d", i).getBytes(US_ASCII), value);
        }
        List<RawClient> slow = new ArrayList<>();
        for (int i = 1; i <= pieces; i++) {
            String[] headers = i % 2 == 0 ? new String[0] : new String[] {"Connection: close\r\n"};
            slow.add(new RawClient(running.httpAddress(), 8 << 10)
                    .send(head("GET /range?start=s&end=t&limit=" + i, headers)));
        }
        for (RawClient client : slow) { // On a busy machine the last ones have to wait before they are read.
            while (client.input().available() == 0) {
                Thread.sleep(10);
            }
        }
        Thread closing = Thread.ofPlatform().start(running::close);
        Thread.sleep(1500);
        for (int i = 1; i <= pieces; i++) {
            try (RawClient client = slow.get(i - 1)) {
                Answer answer = client.answer();
                assertThat(answer.status()).as("answer %d", i).isEqualTo(200);
                assertThat(answer.body().length).as("answer %d", i).isGreaterThan(i * piece);
            }
        }
        closing.join();
    }

    /**
     * Each of them would otherwise wait until the uploads that hold all memory have come, or are given up for being too
     * slow.
     */
    @Test
    void smallRequestsDoNotWaitForLargeOnesThatStall() throws IOException {
        VarveServer running = startWithManualTime(options().timeouts(timeouts()).requestMemoryBytes(16L * MIB));
        String big = head("PUT /put?key=a", "Content-Length: " + EIGHT_REGIONS + "\r\n");
        List<RawClient> stalled = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            stalled.add(new RawClient(running.httpAddress()).send(big).send("x"));
        }
        awaitMetric(running, "varve_requests_waiting_for_memory", 8);
        try (RawClient small = new RawClient(running.httpAddress())) {
            for (int i = 0; i < 100; i++) {
                String body = "x".repeat(100 * i);
                String put = head("PUT /put?key=b", "Content-Length: " + body.length() + "\r\n") + body;
                assertThat(small.exchange(put).status()).isEqualTo(200);
                assertThat(small.exchange(head("GET /read?key=b")).text()).isEqualTo(body);
            }
            String chunked = head("PUT /put?key=c", "Transfer-Encoding: chunked\r\n") + "1\r\nx\r\n0\r\n\r\n";
            assertThat(small.exchange(chunked).status()).isEqualTo(200);
        }
        for (RawClient client : stalled) {
            client.close();
        }
        awaitMetric(running, "varve_request_memory_bytes", 0);
    }

    @Test
    void aClientThatDoesNotTakeItsRangeHoldsLittleAndIsCut() throws IOException {
        VarveServer running = start(options().timeouts(timeouts().withWrite(Duration.ofMillis(700))));
        byte[] value = new byte[MIB];
        for (int i = 0; i < 48; i++) {
            running.store().put(new byte[] {'s', (byte) ('0' + i)}, value);
        }
        long before = directBytes();
        List<RawClient> slow = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            slow.add(new RawClient(running.httpAddress(), 8 << 10).send(head("GET /range?start=s&end=t")));
        }
        long most = 0;
        for (RawClient client : slow) {
            assertThat(client.line()).isEqualTo("HTTP/1.1 200 OK");
            most = Math.max(most, directBytes() - before);
        }
        assertThat(most).as("bytes held for 8 clients that take nothing").isLessThan(16L * MIB);
        awaitMetric(running, "varve_connections", 1);
        for (RawClient client : slow) {
            // What there is of the array never ends as one.
            byte[] rest = client.rest();
            assertThat(rest == null || rest.length == 0 || rest[rest.length - 1] != '\n')
                    .as("reset, or cut short of its last chunk")
                    .isTrue();
            client.close();
        }
        awaitMetric(running, "varve_request_memory_bytes", 0);
        awaitMetric(running, "varve_open_snapshots", 0);
    }

    /** Each of them holds one value at a time, and is counted for it. */
    @Test
    @Tag("proof")
    void rangesOfLargeValuesWaitForMemoryAndAreWholeAllTheSame() throws Exception {
        VarveServer running = startWithManualTime(options().timeouts(timeouts()).requestMemoryBytes(16L * MIB));
        int values = 3;
        int length = 7 * MIB;
        for (int i = 0; i < values; i++) {
            running.store()
                    .put(new byte[] {'s', (byte) ('0' + i)}, "x".repeat(length).getBytes(US_ASCII));
        }
        running.store().put("t".getBytes(US_ASCII), "y".getBytes(US_ASCII));
        List<RawClient> slow = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            slow.add(new RawClient(running.httpAddress(), 8 << 10).send(head("GET /range?start=s&end=u")));
        }
        awaitMetric(running, "varve_requests_waiting_for_memory", 4);
        try (RawClient late = new RawClient(running.httpAddress())) {
            late.send(head("GET /range?start=s&end=u&timeout=200ms"));
            awaitMetric(running, "varve_requests_waiting_for_memory", 5);
            time.advance(Duration.ofMillis(201));
            Answer answer = late.answer();
            assertThat(answer.status()).isEqualTo(503);
            assertThat(answer.text()).contains("\"code\":\"overloaded\"");
        }
        try (ExecutorService readers = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Future<Answer>> answers = new ArrayList<>();
            for (RawClient client : slow) {
                answers.add(readers.submit(client::answer));
            }
            for (Future<Answer> answer : answers) {
                assertThat(answer.get().body()).hasSizeBetween(values * length, values * length + 200);
                assertThat(answer.get().text()).endsWith("{\"key\":\"t\",\"value\":\"y\"}]");
            }
        }
        awaitMetric(running, "varve_request_memory_bytes", 0);
        awaitMetric(running, "varve_open_snapshots", 0);
        for (RawClient client : slow) {
            client.close();
        }
    }

    @Test
    void aRangeGetsInLineAnewForEachLargeValue() throws IOException {
        VarveServer running = start(options().timeouts(timeouts()).requestMemoryBytes(16L * MIB));
        int length = 7 * MIB;
        for (int i = 0; i < 3; i++) {
            running.store()
                    .put(new byte[] {'s', (byte) ('0' + i)}, "x".repeat(length).getBytes(US_ASCII));
        }
        try (RawClient first = new RawClient(running.httpAddress(), 8 << 10);
                RawClient second = new RawClient(running.httpAddress(), 8 << 10);
                RawClient writer = new RawClient(running.httpAddress())) {
            first.send(head("GET /range?start=s&end=u"));
            second.send(head("GET /range?start=s&end=u"));
            awaitMetric(running, "varve_request_memory_bytes", 2L * (length + (512 << 10)));
            writer.send(head("PUT /put?key=a", "Content-Length: " + 4 * MIB + "\r\n"));
            awaitMetric(running, "varve_requests_waiting_for_memory", 1);
            first.skip(length);
            assertThat(writer.send(new byte[4 * MIB]).answer().status()).isEqualTo(200);
        }
    }

    @Test
    @Tag("proof")
    void shortAnswersThatSlowClientsDoNotTakeHoldWhatTheyAreLong() throws IOException {
        VarveServer running = start(options().timeouts(timeouts()));
        running.store().put("a".getBytes(US_ASCII), new byte[300]);
        long before = directBytes();
        List<RawClient> slow = new ArrayList<>();
        for (int i = 0; i < 8; i++) {
            slow.add(new RawClient(running.httpAddress(), 8 << 10)
                    .send(head("GET /range?start=a&end=a").repeat(20_000)));
        }
        awaitSeconds(running, 4);
        assertThat(directBytes() - before).isLessThan(16L * MIB);
        for (RawClient client : slow) {
            client.close();
        }
    }

    @Test
    void requestsThatAreHeldBackForASlowClientAreNotLate() throws IOException {
        VarveServer running = startWithManualTime(options().timeouts(timeouts().withHeader(Duration.ofMillis(500))));
        byte[] value = new byte[30_000];
        running.store().put(new byte[] {'v'}, value);
        int requests = 1_000;
        try (RawClient slow = new RawClient(running.httpAddress(), 8 << 10)) {
            slow.send(head("GET /read?key=v").repeat(requests));
            time.pass(Duration.ofMillis(200), 10);
            for (int i = 0; i < requests; i++) {
                Answer answer = slow.answer();
                assertThat(answer.status()).as("answer %d", i).isEqualTo(200);
                assertThat(answer.body()).hasSize(value.length);
            }
        }
    }

    /** Waits until the server's clock has moved on so many times. */
    private static void awaitSeconds(VarveServer running, int seconds) throws IOException {
        try (RawClient client = new RawClient(running.httpAddress())) {
            String last = "";
            for (int changes = 0; changes <= seconds; ) {
                String date = client.exchange(head("GET /livez")).header("date");
                changes += date.equals(last) ? 0 : 1;
                last = date;
            }
        }
    }

    private static long directBytes() {
        return ((ByteBufAllocatorMetricProvider) ByteBufAllocator.DEFAULT)
                .metric()
                .usedDirectMemory();
    }

    /** Waits until a metric has this value; the request for it takes one connection. */
    private static void awaitMetric(VarveServer running, String name, long value) throws IOException {
        awaitMetric(running.httpAddress(), name, value);
    }

    static void awaitMetric(InetSocketAddress address, String name, long value) throws IOException {
        double found = Double.NaN;
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(40);
        for (; found != (double) value && System.nanoTime() - end < 0; LockSupport.parkNanos(1_000_000)) {
            try (RawClient client = new RawClient(address)) {
                String page = client.exchange(head("GET /metrics")).text();
                int at = page.indexOf("\n" + name + " ") + name.length() + 2;
                found = Double.parseDouble(page.substring(at, page.indexOf('\n', at)));
            }
        }
        assertThat(found).as(name).isEqualTo((double) value);
    }
}
