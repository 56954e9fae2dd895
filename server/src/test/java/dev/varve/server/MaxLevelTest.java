package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.server.RawClient.Answer;
import dev.varve.server.resp.RedisSocket;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code --max-level} keeps the way back to an older version open, and the level is shown. */
@Timeout(180)
class MaxLevelTest {

    private static final String EXPIRING = "PUT /v1/key?key=session&ttl=1h";

    @TempDir
    private Path directory = Path.of("");

    private VarveServer start(int maxLevel) {
        return VarveServer.start(options().maxLevel(maxLevel).build());
    }

    private ServerOptions.Builder options() {
        return ServerOptions.builder(directory).http("127.0.0.1", 0).resp(new ClusterSettings.Address("127.0.0.1", 0));
    }

    private static RedisSocket redis(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private static Answer send(RawClient client, String line, String body) throws IOException {
        return client.exchange(head(line, "Content-Length: " + body.length() + "\r\n") + body);
    }

    @Test
    void aServerRefusesWhatNeedsAHigherLevel() throws IOException {
        try (VarveServer server = start(0);
                RawClient client = new RawClient(server.httpAddress());
                RedisSocket redis = redis(server)) {
            assertThat(client.exchange(put("a", "1")).status()).isEqualTo(200);
            assertThat(redis.call("SET", "b", "2")).isEqualTo("+OK");
            assertThat(redis.call("DEL", "b")).isEqualTo(":1");
            assertThat(redis.call("DEL", "b")).isEqualTo(":0");
            for (Answer refused : List.of(
                    send(client, EXPIRING, "x"),
                    send(client, "POST /v1/increment?key=a", ""),
                    send(client, "PUT /v1/users/anonymous?force=true", "{\"rights\":[]}"))) {
                assertThat(refused.status()).isEqualTo(400);
                assertThat(refused.text()).contains("--max-level 0", "version 0.1.0");
            }
            assertThat(redis.call("APPEND", "a", "2"))
                    .startsWith("-ERR the request needs level 3")
                    .contains("--max-level 0");
            assertThat(redis.call("GET", "a")).isEqualTo("$1 1");
            assertThat(send(client, "GET /v1/cluster", "").text())
                    .contains("\"level\":0,\"oldestVersion\":\"0.1.0\"", "\"maxLevel\":0");
        }
        try (VarveServer server = start(ClusterLevel.DEADLINES);
                RawClient client = new RawClient(server.httpAddress());
                RedisSocket redis = redis(server)) {
            assertThat(send(client, EXPIRING, "x").status()).isEqualTo(204);
            assertThat(redis.call("APPEND", "a", "2")).contains("--max-level 2");
            assertThat(send(client, "GET /v1/cluster", "").text()).contains("\"level\":2,\"oldestVersion\":\"0.2.0\"");
        }
        try (VarveServer server = start(0);
                RawClient client = new RawClient(server.httpAddress())) {
            assertThat(send(client, EXPIRING, "y").status())
                    .as("the data have this level already")
                    .isEqualTo(204);
        }
    }

    @Test
    void onlyAStringBeyondTheLimitForValuesNeedsTheLevelOfChunks() throws IOException {
        try (VarveServer server = start(ClusterLevel.MORE_REDIS);
                RedisSocket redis = redis(server)) {
            assertThat(redis.call("SETRANGE", "a", "99999", "x")).isEqualTo(":100000");
            assertThat(redis.call("SETBIT", "a", "4000000000", "1")).contains("level 9", "--max-level 8");
        }
        try (VarveServer server = start(ClusterLevel.HIGHEST);
                RawClient client = new RawClient(server.httpAddress());
                RedisSocket redis = redis(server)) {
            assertThat(redis.call("APPEND", "a", "y")).isEqualTo(":100001");
            assertThat(send(client, "GET /v1/cluster", "").text()).contains("\"level\":8,");

            assertThat(redis.call("SETBIT", "a", "4000000000", "1")).isEqualTo(":0");
            assertThat(send(client, "GET /v1/cluster", "").text()).contains("\"level\":9,");
            assertThat(redis.call("GETRANGE", "a", "99999", "100000")).isEqualTo("$2 xy");
        }
    }

    @Test
    @Tag("proof")
    void oneNodeKeepsTheLevelOfItsCluster() throws IOException {
        AtomicInteger maxLevel = new AtomicInteger();
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.maxLevel(maxLevel.get()))) {
            cluster.startAll();
            maxLevel.set(Integer.MAX_VALUE);
            restart(cluster, "a");
            restart(cluster, "b");
            HttpCluster.until("b leads", () -> {
                cluster.status("a", "POST /v1/cluster/transfer-leadership?to=b", null, "");
                return cluster.leader("a").equals("b");
            });

            for (String node : HttpCluster.NODES) {
                HttpCluster.until(node + " refuses", () -> cluster.status(node, EXPIRING, null, "x") == 400);
                assertThat(cluster.call(node, EXPIRING, null, "x").text()).contains("node 'c' runs with --max-level 0");
                assertThat(cluster.status(node, "PUT /v1/key?key=plain", null, "x"))
                        .isEqualTo(204);
            }
            assertThat(cluster.call("b", "GET /v1/cluster", null, "").text()).contains("\"level\":0,");

            restart(cluster, "c");
            HttpCluster.until("the level rises", () -> cluster.status("b", EXPIRING, null, "x") == 204);
            assertThat(cluster.call("b", "GET /v1/cluster", null, "").text())
                    .as("a deadline raises it further by itself")
                    .containsAnyOf("\"level\":2,", "\"level\":4,");
        }
    }

    @Test
    void anOlderStoreTakesTheLeastLevelWithoutARequest() throws IOException {
        try (VarveServer server = start(ClusterLevel.REDIS);
                RedisSocket redis = redis(server)) {
            assertThat(redis.call("SET", "row", "1", "EX", "3600")).isEqualTo("+OK");
        }
        try (VarveServer server = start(Integer.MAX_VALUE);
                RedisSocket redis = redis(server)) {
            assertThat(redis.call("SET", "other", "1", "EX", "3600")).isEqualTo("+OK");
            assertThat(server.store().state().clusterLevel()).isEqualTo(ClusterLevel.REDIS);
            assertThat(server.store().state().deadlineIndex().isEmpty()).isTrue();
        }
        try (VarveServer server = VarveServer.start(options().minLevel(8).build());
                RedisSocket redis = redis(server)) {
            HttpCluster.until("the level rises", () -> server.store().state().clusterLevel() == 8);
            assertThat(redis.call("SET", "indexed", "1", "EX", "3600")).isEqualTo("+OK");
            assertThat(server.store().state().deadlineIndex().isEmpty()).isFalse();
        }
        assertThatThrownBy(() -> options().minLevel(8).maxLevel(5).build())
                .hasMessage("--min-level is 8, but --max-level is 5. Leave out one of the two options");
    }

    @Test
    @Tag("proof")
    void aClusterTakesTheLeastLevelWhenAllNodesAllowIt() throws IOException {
        AtomicInteger minLevel = new AtomicInteger();
        try (HttpCluster cluster = new HttpCluster(
                directory, options -> minLevel.get() == 0 ? options.maxLevel(5) : options.minLevel(minLevel.get()))) {
            cluster.startAll();
            minLevel.set(8);
            restart(cluster, "a");
            restart(cluster, "b");
            HttpCluster.until("a put is taken", () -> cluster.status("a", EXPIRING, null, "x") == 204);
            assertThat(cluster.call("a", "GET /v1/cluster", null, "").text()).contains("\"level\":5,");

            restart(cluster, "c");
            HttpCluster.until(
                    "the level rises", () -> cluster.server("a").store().state().clusterLevel() == 8);
        }
    }

    private static void restart(HttpCluster cluster, String node) {
        cluster.stop(node);
        cluster.start(node);
        cluster.awaitReady(node);
    }

    @Test
    void theLogNamesEachLevelOnce() {
        LevelLog log = new LevelLog(0, ClusterLevel.HIGHEST);
        assertThat(log.line(0)).contains("level 0", "0.1.0", "--max-level 0 prevents");
        assertThat(log.line(0)).isNull();
        assertThat(log.line(ClusterLevel.TRANSACTIONS)).contains("risen to 3", "0.2.0");
        assertThat(new LevelLog(0, 0).line(0)).contains("more than --max-level 0 are refused");
        assertThat(new LevelLog(0, 0).line(2)).contains("--max-level 0 cannot lower");
        assertThat(new LevelLog(8, 8).line(5)).endsWith("--min-level 8 is about to raise the level for good");
    }

    @Test
    void everyLevelHasItsOldestVersion() {
        for (int level = 0; level <= ClusterLevel.HIGHEST; level++) {
            assertThat(ClusterLevel.oldestVersion(level)).matches("\\d+\\.\\d+\\.\\d+");
        }
    }
}
