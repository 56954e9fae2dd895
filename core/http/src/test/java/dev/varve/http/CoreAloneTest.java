package dev.varve.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Routes;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The core serves the five operations without any feature, on one node and on three. */
class CoreAloneTest {
    private static final List<String> NODES = List.of("a", "b", "c");

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Map<String, CoreServer> running = new ConcurrentHashMap<>();

    @TempDir
    private Path directory;

    @AfterEach
    void stop() {
        running.values().forEach(CoreServer::close);
        client.close();
    }

    private CoreServer start(String node, @Nullable ClusterSettings cluster) {
        ServerOptions options = ServerOptions.builder(directory.resolve(node))
                .nodeId(node)
                .http("127.0.0.1", 0)
                .cluster(cluster)
                .build();
        CoreServer server = CoreServer.start(options, Environment.system(), List.of(), CoreServer.Startup.PLAIN);
        running.put(node, server);
        return server;
    }

    private HttpResponse<String> send(CoreServer server, String method, String target, String body) {
        URI uri = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target);
        HttpRequest request = HttpRequest.newBuilder(uri)
                .method(method, HttpRequest.BodyPublishers.ofString(body))
                .build();
        return client.sendAsync(request, HttpResponse.BodyHandlers.ofString()).join();
    }

    private String ok(CoreServer server, String method, String target, String body) {
        HttpResponse<String> answer = send(server, method, target, body);
        assertThat(answer.statusCode())
                .as("%s %s: %s", method, target, answer.body())
                .isEqualTo(200);
        return answer.body();
    }

    /** Writes three keys with a prefix, and leaves the first and the third. */
    private void runFiveOperations(CoreServer writer, CoreServer reader, String prefix) {
        ok(writer, "PUT", "/put?key=" + prefix + "1", "one");
        ok(writer, "POST", "/batchput", "{\"%1$s2\":\"two\",\"%1$s3\":\"three\"}".formatted(prefix));
        assertThat(ok(reader, "GET", "/read?key=" + prefix + "2", "")).contains("two");
        ok(writer, "DELETE", "/delete?key=" + prefix + "2", "");
        assertThat(send(reader, "GET", "/read?key=" + prefix + "2", "").statusCode())
                .isEqualTo(404);
        assertKeys(reader, prefix);
    }

    private void assertKeys(CoreServer reader, String prefix) {
        assertThat(ok(reader, "GET", "/range?start=" + prefix + "1&end=" + prefix + "3", ""))
                .containsSubsequence(prefix + "1", "one", prefix + "3", "three")
                .doesNotContain("two");
    }

    @Test
    void oneNodeServesTheFiveOperationsAndNoRouteOfAFeature() {
        CoreServer server = start("a", null);

        runFiveOperations(server, server, "k");

        assertThat(ok(server, "GET", "/metrics", ""))
                .contains("varve_build_info")
                .doesNotContain("varve_redis_blocked");
        for (String route : List.of(Routes.RESP, Routes.SHARDS, Routes.BACKUP_STATUS, Routes.QUOTAS, Routes.FINDINGS)) {
            assertThat(send(server, "GET", route, "").statusCode()).as(route).isEqualTo(404);
        }
        running.remove("a").close();
        assertKeys(start("a", null), "k");
    }

    @Test
    @Tag("proof")
    void threeNodesServeThemAlsoAfterTheirLeaderHasStopped() throws IOException {
        startCluster();
        String leader = awaitLeader(NODES);
        List<String> others =
                NODES.stream().filter(node -> !node.equals(leader)).toList();
        List<CoreServer> followers = others.stream().map(running::get).toList();
        runFiveOperations(followers.getFirst(), followers.getLast(), "before");
        String uploaded = "x".repeat(StoreOptions.defaults().maxValueBytes() + 1); // Its steps are forwarded.
        assertThat(send(followers.getFirst(), "PUT", "/v1/key?key=long", uploaded)
                        .statusCode())
                .isBetween(200, 204);

        running.remove(leader).close();

        assertThat(awaitLeader(others)).isNotEqualTo(leader);
        assertKeys(followers.getFirst(), "before");
        assertThat(ok(followers.getLast(), "GET", "/v1/key?key=long", "")).hasSameSizeAs(uploaded);
        runFiveOperations(followers.getLast(), followers.getFirst(), "after");
    }

    private void startCluster() throws IOException {
        Map<String, ClusterSettings.Address> peers = new HashMap<>();
        for (String node : NODES) {
            peers.put(node, new ClusterSettings.Address("127.0.0.1", FreePort.find()));
        }
        NODES.stream()
                .map(node -> CompletableFuture.runAsync(
                        () -> start(node, settings(node, peers)), Thread::startVirtualThread))
                .toList()
                .forEach(CompletableFuture::join);
        // A node that has joined late is ready as a learner, and could not vote for a new leader yet.
        Eventually.until(
                "each node knows three voters",
                () -> running.values().stream().allMatch(CoreAloneTest::knowsAllAsVoters));
    }

    private static boolean knowsAllAsVoters(CoreServer server) {
        return server.node().services().admin().status().members().stream()
                        .filter(member -> member.voter())
                        .count()
                == NODES.size();
    }

    private static ClusterSettings settings(String node, Map<String, ClusterSettings.Address> peers) {
        return new ClusterSettings(
                "127.0.0.1",
                peers.get(node).port(),
                peers,
                true,
                null,
                ClusterSettings.Credentials.NONE,
                0,
                32 << 20,
                false,
                false);
    }

    /** Returns the leader, once some nodes are all ready and follow the same one of them. */
    private String awaitLeader(List<String> nodes) {
        AtomicReference<String> leader = new AtomicReference<>();
        Eventually.USUAL.await(
                "the nodes follow one leader",
                () -> {
                    List<String> known = nodes.stream()
                            .map(node -> send(running.get(node), "GET", Routes.READYZ, ""))
                            .map(answer -> answer.statusCode() == 200
                                    ? answer.headers()
                                            .firstValue("Varve-Leader")
                                            .orElse("")
                                    : "")
                            .map(header -> header.split("=", -1)[0])
                            .distinct()
                            .toList();
                    leader.set(known.getFirst());
                    return known.size() == 1 && nodes.contains(known.getFirst());
                },
                () -> nodes.stream()
                        .map(node -> send(running.get(node), "GET", Routes.READYZ, "")
                                        .body()
                                + send(running.get(node), "GET", Routes.CLUSTER, "")
                                        .body())
                        .toList()
                        .toString());
        return leader.get();
    }
}
