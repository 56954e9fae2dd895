package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Rights that are taken are gone on every node, and nobody else is refused. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(240)
@Tag("proof")
class ClusterSecurityTest {

    private static final String NOTHING = "{\"rights\":[]}";

    private HttpCluster cluster;
    private String root;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new HttpCluster(directory, options -> options);
        cluster.startAll();
        root = add(null, "root", "{\"admin\":true}");
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    /** Sends a change to any node until one has made it. */
    private Answer change(String line, @Nullable String secret, String body) {
        Answer[] made = new Answer[1];
        AtomicInteger attempts = new AtomicInteger();
        HttpCluster.until(line, () -> {
            try {
                String node = HttpCluster.NODES.get(attempts.getAndIncrement() % HttpCluster.NODES.size());
                made[0] = cluster.call(node, line, secret, body);
                boolean madeBefore = made[0].status() == 404 && line.startsWith("DELETE") && attempts.get() > 1;
                assertThat(madeBefore ? 204 : made[0].status())
                        .as(made[0].text())
                        .isIn(200, 204, 503, 504);
                return madeBefore || made[0].status() < 300;
            } catch (IOException e) {
                return false;
            }
        });
        return made[0];
    }

    private String add(@Nullable String by, String name, String right) {
        change("PUT /v1/users/" + name, by, "{\"rights\":[" + right + "]}");
        return secret(by, name, "");
    }

    private String secret(@Nullable String by, String name, String query) {
        return change("POST /v1/users/" + name + "/secrets" + query, by, "")
                .text()
                .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    private List<RawClient> connections() throws IOException {
        List<RawClient> connections = new ArrayList<>();
        for (String node : HttpCluster.NODES) {
            connections.add(new RawClient(cluster.http(node)));
        }
        return connections;
    }

    private static int read(RawClient connection, String secret) throws IOException {
        return connection
                .exchange(head("GET /read?key=none", "Authorization: Bearer " + secret + "\r\n"))
                .status();
    }

    @Test
    void aRemovedUserReadsNothingMoreOnAnyNode() throws IOException {
        List<RawClient> connections = connections();
        for (int i = 0; i < 5; i++) {
            String secret = add(root, "gone", "{\"read\":\"\"}");
            for (RawClient connection : connections) {
                assertThat(read(connection, secret)).isEqualTo(404);
            }
            change("DELETE /v1/users/gone", root, "");
            for (RawClient connection : connections) {
                assertThat(read(connection, secret)).isEqualTo(401);
            }
        }
        for (RawClient connection : connections) {
            connection.close();
        }
    }

    @Test
    void aSecretExpiresOnOpenConnectionsToEveryNode() throws IOException {
        add(root, "brief", "{\"read\":\"\"}");
        String secret = secret(root, "brief", "?expires=8s");
        String authorization = "Authorization: Bearer " + secret + "\r\n";
        List<String> requests = List.of(
                head("GET /read?key=none", authorization),
                head("GET /v1/key?key=none", authorization),
                head("GET /v1/keys", authorization),
                head("GET /v1/whoami", authorization),
                head("DELETE /v1/key?key=none", authorization),
                head("POST /v1/increment?key=none", authorization));
        Map<RawClient, String> open = new LinkedHashMap<>();
        for (String request : requests) {
            for (RawClient connection : connections()) {
                assertThat(connection.exchange(request).status()).isNotEqualTo(401);
                open.put(connection, request);
            }
        }
        for (String node : HttpCluster.NODES) {
            HttpCluster.until(
                    "the secret has expired", () -> cluster.status(node, "GET /read?key=none", secret, "") == 401);
        }
        for (Map.Entry<RawClient, String> each : open.entrySet()) {
            try (RawClient connection = each.getKey()) {
                assertThat(connection.exchange(each.getValue()).status())
                        .as(each.getValue())
                        .isEqualTo(401);
            }
        }
    }

    @Test
    void whileTheLeaderChangesNobodyIsRefusedAndNoClosedNodeOpens() throws Exception {
        String app = add(root, "app", "{\"write\":\"app/\"}");
        AtomicBoolean stopped = new AtomicBoolean();
        AtomicInteger written = new AtomicInteger();
        Queue<String> refused = new ConcurrentLinkedQueue<>();
        CompletableFuture<Void> writer = CompletableFuture.runAsync(
                () -> {
                    for (int i = 0; !stopped.get(); i++) {
                        String node = HttpCluster.NODES.get(i % HttpCluster.NODES.size());
                        int status = cluster.status(node, "PUT /put?key=app/" + written.get(), app, "x");
                        if (status == 200) {
                            written.incrementAndGet();
                        } else if (status != 0 && status != 503 && status != 504) {
                            refused.add(node + ": " + status);
                        }
                    }
                },
                Thread::startVirtualThread);

        withoutItsLeader(() -> add(root, "late", "{\"admin\":true}"));
        Set<Integer> open = new ConcurrentSkipListSet<>();
        List<CompletableFuture<Void>> asking = new ArrayList<>();
        withoutItsLeader(() -> {
            change("PUT /v1/users/anonymous", root, NOTHING);
            asking.add(CompletableFuture.runAsync(
                    () -> {
                        while (!stopped.get()) {
                            HttpCluster.NODES.forEach(
                                    node -> open.add(cluster.status(node, "GET /read?key=app/0", null, "")));
                        }
                    },
                    Thread::startVirtualThread));
        });
        int before = written.get();
        HttpCluster.until("there are more writes", () -> written.get() > before + 10);
        stopped.set(true);
        writer.join();
        asking.forEach(CompletableFuture::join);
        assertThat(refused).isEmpty();
        assertThat(open).isSubsetOf(0, 401, 503);
        for (int i = 0; i < written.get(); i++) {
            assertThat(cluster.status("a", "GET /read?key=app/" + i, app, "")).isEqualTo(200);
        }
    }

    /** Does something while the leader stops, and starts that node again. */
    private void withoutItsLeader(Runnable change) {
        String leader = cluster.leader("a");
        CompletableFuture<Void> stopping =
                CompletableFuture.runAsync(() -> cluster.stop(leader), Thread::startVirtualThread);
        change.run();
        stopping.join();
        cluster.start(leader);
        cluster.awaitReady(leader);
    }
}
