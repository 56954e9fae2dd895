package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.LevelLog;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Routes;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code --max-level} and an older archiver keep the way back to 0.6.0 open, and the level is shown. */
@Timeout(180)
class MaxLevelTest {

    @TempDir
    private Path directory = Path.of("");

    private static StoreOptions upTo(int maxLevel) {
        return StoreOptions.defaults().withMaxLevel(maxLevel);
    }

    private String statusAfterAPut(int maxLevel) throws IOException {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .store(upTo(maxLevel))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RawClient client = new RawClient(server.httpAddress())) {
            assertThat(client.exchange(put("a", "1")).status()).isEqualTo(200);
            return client.exchange(head("GET /v1/cluster", "")).text();
        }
    }

    @Test
    void aServerRisesToItsLimitAndNeverFalls() throws IOException {
        assertThat(statusAfterAPut(9)).contains("\"level\":9,\"oldestVersion\":\"0.5.0\"", "\"maxLevel\":9");
        assertThat(statusAfterAPut(Integer.MAX_VALUE))
                .contains("\"level\":10,\"oldestVersion\":\"0.7.0\"", "\"maxLevel\":null");
        assertThat(statusAfterAPut(9)).contains("\"level\":10,");
    }

    @Test
    @Tag("proof")
    void anArchiverThatCannotReadTheNextLevelHoldsTheRise() throws IOException {
        AtomicInteger maxLevel = new AtomicInteger(ClusterLevel.BASE);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.store(upTo(maxLevel.get())))) {
            cluster.startAll();
            maxLevel.set(Integer.MAX_VALUE);
            for (String node : HttpCluster.NODES) {
                cluster.stop(node);
                cluster.start(node);
                cluster.awaitReady(node);
                if (node.equals("a")) { // One node that knows the archiver is enough.
                    report(cluster, "0.6.0", ClusterLevel.BASE);
                }
            }

            HttpCluster.until(
                    "the leader names the obstacle",
                    () -> refusalOfRise(cluster).contains("'a' cannot read"));
            assertThat(cluster.call("a", "GET " + Routes.FINDINGS, null, "").text())
                    .contains("outdated-archiver", "version 0.6.0, which is too old for level 10", "stays at level 9");
            assertThat(cluster.call("a", "GET /v1/cluster", null, "").text()).contains("\"level\":9,");

            report(cluster, "0.7.0", ClusterLevel.HIGHEST);
            HttpCluster.until(
                    "the level rises",
                    () -> cluster.server("c").served().replica().level() == ClusterLevel.HIGHEST);
        }
    }

    private static void report(HttpCluster cluster, String version, int level) {
        String report = """
                {"archive":"2020-01-01T00:00:00Z","intervalMillis":1000,"archiver":{"version":"%s","level":%d}}""".formatted(version, level);
        assertThat(cluster.status("a", "PUT /v1/backup/status", null, report)).isBetween(200, 204);
    }

    private static String refusalOfRise(HttpCluster cluster) {
        ServedStore served = cluster.server("c").served();
        CompletableFuture<String> refusal = new CompletableFuture<>();
        ((ShardReplica) served.replica())
                .requireLevel(
                        ClusterLevel.HIGHEST,
                        served.nanos() + TimeUnit.SECONDS.toNanos(10),
                        failure -> refusal.complete(String.valueOf(failure)));
        return refusal.join();
    }

    @Test
    void theLogNamesEachLevelOnce() {
        LevelLog log = new LevelLog(ClusterLevel.BASE);
        assertThat(log.line(0)).contains("level 0", "0.1.0");
        assertThat(log.line(0)).isNull();
        assertThat(log.line(9)).contains("risen to 9").doesNotContain("--max-level");
        assertThat(log.line(10)).contains("--max-level 9 cannot lower");
    }

    @Test
    void everyLevelHasItsOldestVersion() {
        for (int level = 0; level <= ClusterLevel.HIGHEST; level++) {
            assertThat(ClusterLevel.oldestVersion(level)).matches("\\d+\\.\\d+\\.\\d+");
        }
    }
}
