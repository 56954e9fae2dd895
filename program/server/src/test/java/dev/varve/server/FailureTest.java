package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The answers to clients when the disk is slow or fails. */
@Timeout(60)
class FailureTest {

    private final GatedFiles files = new GatedFiles();
    private final AtomicLong skippedNanos = new AtomicLong();
    private VarveServer server;
    private RawClient client;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(
                ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .timeouts(Timeouts.defaults().withShutdown(Duration.ofSeconds(30)))
                        .requestMemoryBytes(16 << 20)
                        .build(),
                files.environment(this::nanos));
        client = new RawClient(server.httpAddress());
        client.exchange(put("old", "value"));
    }

    @AfterEach
    void stop() throws IOException {
        files.openGate();
        client.close();
        server.close();
    }

    private long nanos() {
        return System.nanoTime() + skippedNanos.get();
    }

    /** Lets a request with {@code timeout=15s} miss its deadline, as soon as it waits for the disk. */
    private void missDeadline(GatedFiles disk) {
        disk.awaitHeld();
        skippedNanos.addAndGet(TimeUnit.SECONDS.toNanos(15));
    }

    /** As JSON short ones take a tenth of what their objects do. */
    @Test
    void theEntriesOfABatchCountAsMemory() throws Exception {
        StringBuilder json = new StringBuilder("{\"0\":\"\"");
        for (int i = 1; i < 10 * 4096; i++) {
            json.append(",\"").append(i).append("\":\"\"");
        }
        json.append('}');
        files.closeGate();
        client.send(head("POST /batchput", "Content-Length: " + json.length() + "\r\n") + json);
        SlowClientTest.awaitMetric(
                server.httpAddress(), "varve_request_memory_bytes", 3L * json.length() + 10 * 4096 * 200);
        files.openGate();
        assertThat(client.answer().status()).isEqualTo(200);
        SlowClientTest.awaitMetric(server.httpAddress(), "varve_request_memory_bytes", 0);
    }

    @Test
    void aWriteThatIsOnItsWayAtItsDeadlineHasAnUnknownOutcome() throws Exception {
        files.closeGate();
        client.send(head("PUT /put?key=late&timeout=15s", "Content-Length: 1\r\n") + "x" + head("GET /read?key=old"));
        missDeadline(files);
        Answer answer = client.answer();
        assertThat(answer.status()).isEqualTo(504);
        assertThat(answer.text()).contains("\"code\":\"outcome-unknown\"");
        assertThat(client.answer().text())
                .as("the next answer on the connection")
                .isEqualTo("value");
        files.openGate();
        assertThat(client.exchange(put("next", "y")).status()).isEqualTo(200);
        // It was made after all, which is why its outcome was unknown.
        assertThat(client.exchange(head("GET /read?key=late")).text()).isEqualTo("x");
    }

    @Test
    void aChangeOfTheMembersThatIsOnItsWayAtItsDeadlineHasAnUnknownOutcome(@TempDir Path directory) throws Exception {
        GatedFiles disk = new GatedFiles();
        ClusterSettings founder = new ClusterSettings(
                "127.0.0.1", 0, Map.of(), true, null, ClusterSettings.Credentials.NONE, 1 << 30, 1 << 30, false, false);
        try (VarveServer node = VarveServer.start(
                        ServerOptions.builder(directory)
                                .http("127.0.0.1", 0)
                                .nodeId("a")
                                .cluster(founder)
                                .build(),
                        disk.environment(this::nanos));
                RawClient operator = new RawClient(node.httpAddress())) {
            assertThat(operator.exchange(put("k", "the node leads")).status()).isEqualTo(200);
            disk.closeGate();
            operator.send(head("POST /v1/cluster/members?id=b&timeout=15s"));
            missDeadline(disk);
            Answer answer = operator.answer();
            disk.openGate();
            assertThat(answer.status()).isEqualTo(504);
            assertThat(answer.text()).contains("\"code\":\"outcome-unknown\"", "/v1/cluster");
        }
    }

    /** Else all threads that read might hold one before anybody asks whether there is room. */
    @Test
    void aLargeValueOnTheDiskIsReadWhenThereIsMemoryForIt() throws Exception {
        String value = "x".repeat(8 << 20);
        assertThat(client.exchange(put("large", value)).status()).isEqualTo(200);
        try (RawClient holder = new RawClient(server.httpAddress());
                RawClient other = new RawClient(server.httpAddress())) {
            String body = head("PUT /put?key=a", "Content-Length: " + SlowClientTest.EIGHT_REGIONS + "\r\n") + "x";
            holder.send(body);
            other.send(body);
            SlowClientTest.awaitMetric(server.httpAddress(), "varve_request_memory_bytes", 16 << 20);
            files.closeGateForReads();
            client.send(head("GET /read?key=large"));
            SlowClientTest.awaitMetric(server.httpAddress(), "varve_requests_waiting_for_memory", 1);
            try (RawClient curious = new RawClient(server.httpAddress())) {
                Answer length = curious.send(head("HEAD /read?key=large")).answerWithoutBody();
                assertThat(length.header("content-length")).isEqualTo(Integer.toString(value.length()));
            }
            files.openGate();
        }
        assertThat(client.answer().body()).hasSize(value.length());
    }

    @Test
    void afterAFailedForceNothingIsAcknowledgedAndReadsGoOn() throws Exception {
        files.failSyncs();
        Answer met = client.exchange(put("met", "x"));
        assertThat(met.status()).isEqualTo(504);
        assertThat(met.text()).contains("\"code\":\"outcome-unknown\"");
        for (int i = 0; i < 3; i++) {
            Answer refused = client.exchange(put("refused" + i, "x"));
            assertThat(refused.status()).isEqualTo(503);
            assertThat(refused.text()).contains("\"code\":\"log-failed\"");
            assertThat(refused.header("retry-after")).isNotEmpty();
            assertThat(client.exchange(head("GET /read?key=refused" + i)).status())
                    .isEqualTo(404);
        }
        assertThat(client.exchange(head("GET /read?key=old")).text()).isEqualTo("value");
        assertThat(client.exchange(head("GET /range?start=o&end=p")).text())
                .isEqualTo("[{\"key\":\"old\",\"value\":\"value\"}]");
        Answer ready = client.exchange(head("GET /readyz"));
        assertThat(ready.status()).isEqualTo(503);
        assertThat(ready.text()).contains("\"code\":\"not-ready\"");
        assertThat(client.exchange(head("GET /livez")).status()).isEqualTo(200);
        assertThat(client.exchange(head("GET /metrics")).text()).contains("varve_ready 0.0");
    }

    /**
     * The first request may be in transit, and a client repeats it only if the answer says that nothing was changed.
     */
    @Test
    void aNewConnectionIsToldThatTheServerStops() throws Exception {
        try (RawClient fresh = new RawClient(server.httpAddress());
                RawClient sending = new RawClient(server.httpAddress())) {
            sending.send("PUT /put?key=late HTTP/1.1\r\nHost:");
            SlowClientTest.awaitMetric(server.httpAddress(), "varve_connections", 4);
            CompletableFuture<Void> closing = CompletableFuture.runAsync(server::close);
            for (RawClient each : List.of(fresh, sending)) {
                Answer answer = each.answer();
                assertThat(answer.status()).isEqualTo(503);
                assertThat(answer.text()).contains("\"code\":\"shutting-down\"");
                assertThat(answer.header("connection")).isEqualTo("close");
                assertThat(each.isClosed()).isTrue();
            }
            closing.get(20, TimeUnit.SECONDS);
        }
    }

    @Test
    void whenTheServerIsClosedWhatIsInProgressIsAnsweredFirst() throws Exception {
        files.closeGate();
        client.send(put("last", "x"));
        files.awaitHeld();
        RawClient idle = new RawClient(server.httpAddress());
        assertThat(idle.exchange(head("GET /livez")).status()).isEqualTo(200);
        CompletableFuture<Void> closing = CompletableFuture.runAsync(server::close);
        assertThat(idle.isClosed()).as("an idle connection is closed").isTrue();
        assertThat(closing).isNotDone();
        files.openGate();
        Answer answer = client.answer();
        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.header("connection")).isEqualTo("close");
        assertThat(client.isClosed()).isTrue();
        client.close();
        closing.get(20, TimeUnit.SECONDS);
        try (VarveServer again =
                VarveServer.start(ServerOptions.builder(server.options().data())
                        .http("127.0.0.1", 0)
                        .build())) {
            assertThat(again.store().get("last".getBytes(US_ASCII))).isEqualTo("x".getBytes(US_ASCII));
        }
    }
}
