package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a server does between its start and the moment when its code is compiled. */
@Timeout(120)
class WarmUpTest {

    private static final String READY = head("GET /readyz");

    @TempDir
    private Path directory = Path.of("");

    private VarveServer start(boolean warmUp) {
        return VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .warmUp(warmUp)
                .build());
    }

    private static List<String> warmUpThreads() {
        return Thread.getAllStackTraces().keySet().stream()
                .map(Thread::getName)
                .filter(name -> name.startsWith("varve-"))
                .filter(name -> !name.startsWith("varve-shard-send-")) // They outlive the shards of other tests.
                .toList();
    }

    private List<String> files() throws IOException {
        try (Stream<Path> files = Files.walk(directory)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    @Test
    @Tag("proof")
    void theServerIsReadyAfterTheWarmUpWhichTouchesNeitherItsStoreNorItsMetrics() throws Exception {
        try (VarveServer server = start(true);
                RawClient client = new RawClient(server.httpAddress())) {
            long revision = server.store().stats().revision();
            RawClient.Answer answer = client.exchange(READY);
            assertThat(answer.status()).isEqualTo(503);
            assertThat(answer.text()).contains("\"code\":\"not-ready\"", "The server is warming up.");
            while (answer.status() != 200) {
                Thread.onSpinWait();
                answer = client.exchange(READY);
            }
            assertThat(answer.text()).isEqualTo("ready\n");
            assertThat(server.store().stats().revision()).isEqualTo(revision);
            assertThat(client.exchange(head("GET /metrics")).text())
                    .contains("varve_connections 1.0\n")
                    .doesNotContainPattern(
                            "varve_requests_total\\{operation=\"(put|read|range|batch_put|delete)\".*\\} [1-9]");
        }
    }

    @Test
    void requestsAreServedMeanwhileAndEndTheWarmUp() throws Exception {
        try (VarveServer server = start(true);
                RawClient client = new RawClient(server.httpAddress())) {
            assertThat(client.exchange(put("key", "value")).status()).isEqualTo(200);
            while (client.exchange(READY).status() != 200) {
                Thread.onSpinWait();
            }
            assertThat(client.exchange(head("GET /read?key=key")).text()).isEqualTo("value");
        }
    }

    @Test
    void aServerThatIsStoppedMeanwhileLeavesNeitherThreadsNorFiles() throws Exception {
        start(false).close();
        List<String> expected = files();
        start(true).close();
        assertThat(warmUpThreads()).isEmpty();
        assertThat(files()).hasSameSizeAs(expected);
    }

    @Test
    @Tag("proof")
    void aNodeOfAClusterDoesNotWarmUp() throws Exception {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.warmUp(true))) {
            cluster.startAll();
            cluster.stop("c");

            cluster.start("c");

            assertThat(warmUpThreads()).doesNotContain("varve-warm-up");
        }
    }

    /** Otherwise the code of errors would be compiled, not that of answers. */
    @Test
    void everyRequestOfTheWarmUpIsAnsweredWithSuccess() throws Exception {
        ServerOptions options = ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        try (VarveServer server = VarveServer.start(options);
                SampleLoad load = new SampleLoad(server.httpAddress(), server.respAddress());
                RawClient client = new RawClient(server.httpAddress())) {
            for (int i = 0; i <= SampleLoad.RARE_ROUNDS; i++) {
                load.round();
            }

            assertThat(client.exchange(head("GET /read?key=key-0")).text()).startsWith("value-");
            assertThat(client.exchange(head("GET /read?key=n:0")).status())
                    .as("the last Redis command has deleted it")
                    .isEqualTo(404);
            assertThat(client.exchange(head("GET /read?key=s:0")).text()).startsWith("value-");
        }
    }

    @Test
    void anErrorEndsTheLoad() throws Exception {
        try (VarveServer server = start(false);
                SampleConnection connection = new SampleConnection(server.httpAddress())) {
            connection.send(head("GET /read?key=absent"));

            assertThatIOException().isThrownBy(connection::skipAnswer).withMessageContaining("404");
        }
    }
}
