package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Every kind of call goes on to the next server if the first one hangs, or is away behind its gateway. */
@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class FailoverTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final String OK = answer("200 OK", "", "1");
    private static final String NGINX = answer(
            "502 Bad Gateway",
            "",
            "<html>\r\n<head><title>502 Bad Gateway</title></head>\r\n<body>\r\n<center>nginx</center></body></html>");

    /** Longer than a test may take, so only a probe can find a server that hangs. */
    private static final ClientOptions PATIENT =
            new ClientOptions(Duration.ofSeconds(2), Duration.ofMinutes(5), Duration.ofSeconds(10));

    private static final ClientOptions QUICK = ClientOptions.defaults().withRequestTimeout(Duration.ofMillis(500));

    private final PatientWaiter waiter = new PatientWaiter();

    static Stream<Named<Consumer<VarveClient>>> calls() {
        return Stream.of(
                Named.of("read", client -> client.get(KEY)),
                Named.of("write", client -> client.increment(KEY, 1)),
                Named.of("watch", client -> client.watch(KEY, "7-1").close()),
                Named.of("page", client -> ToolClient.of(client).page("/metrics")),
                Named.of(
                        "change without a name", client -> ToolClient.of(client).change("DELETE", "/v1/users/ann")));
    }

    /** Takes connections and reads nothing, as a paused process does. */
    private static ServerSocket hanging() throws IOException {
        return new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    }

    private String url(ServerSocket socket) {
        return waiter.silent("http://127.0.0.1:" + socket.getLocalPort());
    }

    @ParameterizedTest
    @MethodSource("calls")
    void aServerThatHangsCountsAsAway(Consumer<VarveClient> call) throws IOException {
        try (ServerSocket hanging = hanging();
                ScriptedServer well = new ScriptedServer(OK);
                VarveClient client = waiter.connect(url(hanging) + "," + well.url(), QUICK)) {
            call.accept(client);
            assertThat(well.requests()).hasSize(1);
        }
    }

    @Test
    void aServerThatHangsIsGivenUpBeforeTheTimeoutAlsoBehindOneThatIsDown() throws IOException {
        try (ClosedPort down = new ClosedPort();
                ServerSocket hanging = hanging();
                ScriptedServer well = new ScriptedServer(OK);
                VarveClient client = waiter.connect(down.url() + "," + url(hanging) + "," + well.url(), PATIENT)) {
            assertThat(client.increment(KEY, 1)).isEqualTo(1);
        }
    }

    @Test
    void aSlowRequestStaysWithAServerThatAnswersProbes() throws Exception {
        try (ScriptedServer slow = ScriptedServer.stalling("");
                ScriptedServer other = new ScriptedServer(OK);
                VarveClient client = waiter.connect(slow.url() + "," + other.url())) {
            CompletableFuture<Long> counted = client.async().increment(KEY, 1);
            slow.awaitRequests(1);
            assertThat(slow.awaitProbe()).startsWith("GET /livez ");
            slow.send(0, answer("200 OK", "", "7"));
            assertThat(counted.get()).isEqualTo(7);
        }
    }

    @Test
    void aWriteFailsIfAllServersHang() throws IOException {
        assertFailsIfAllServersHang(client -> client.put(KEY, KEY), OutcomeUnknownException.class);
    }

    @Test
    void aWatchFailsIfAllServersHang() throws IOException {
        assertFailsIfAllServersHang(client -> client.watch(KEY, null).close(), InterruptedAnswerException.class);
    }

    private void assertFailsIfAllServersHang(Consumer<VarveClient> call, Class<?> failure) throws IOException {
        try (ServerSocket first = hanging();
                ServerSocket second = hanging();
                VarveClient client = waiter.connect(url(first) + "," + url(second), QUICK)) {
            assertThatThrownBy(() -> call.accept(client)).isInstanceOf(failure);
        }
    }

    @ParameterizedTest
    @MethodSource("calls")
    void aGatewayWithoutItsServerCountsAsAway(Consumer<VarveClient> call) throws IOException {
        try (ScriptedServer gateway = new ScriptedServer(NGINX).withHealth(NGINX);
                ScriptedServer well = new ScriptedServer(OK);
                VarveClient client = waiter.connect(gateway.url() + "," + well.url())) {
            call.accept(client);
            assertThat(well.requests()).hasSize(1);
        }
    }

    @Test
    void theErrorOfAGatewayIsShownWithoutItsHtml() throws IOException {
        try (ScriptedServer gateway = new ScriptedServer(NGINX);
                VarveClient client =
                        waiter.connect(gateway.url(), ClientOptions.defaults().withRetryFor(Duration.ZERO))) {
            assertThatThrownBy(() -> client.get(KEY))
                    .isInstanceOf(OverloadedException.class)
                    .hasMessageContainingAll("502 Bad Gateway", "A gateway at 127.0.0.1")
                    .hasMessageNotContaining("<");
        }
    }

    @Test
    void aWatchOutlastsARestartBehindAGatewayAndTheLossOfTheLeader() throws IOException {
        String change = "{\"revision\":\"7-2\",\"changes\":[{\"delete\":{\"key\":\"key\"}}]}\n";
        try (ScriptedServer gateway = new ScriptedServer(
                        answer("200 OK", "", "{\"end\":{\"code\":\"no-leader\"}}\n"),
                        NGINX,
                        answer("404 Not Found", "", "404 page not found"),
                        answer("200 OK", "", change));
                VarveClient client = waiter.connect(gateway.url());
                Watch watch = client.watch(KEY, "7-1")) {
            assertThat(requireNonNull(watch.next()).revision()).isEqualTo("7-2");
        }
    }
}
