package dev.varve.systemtests.chaos;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ClusterStatus;
import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.Program;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.network.Conditions;
import dev.varve.testkit.network.Framing;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Real nodes with {@code --election-timeout}. If {@code -Dvarve.upgrade.from} names the launcher of the last
 * release, a node without that option runs that version.
 */
@Tag("proof")
class ElectionTimeoutTest {

    private static final Map<String, String> PATIENT = Map.of("n1", "10s", "n2", "10s", "n3", "10s");
    private static final String KEY = "/v1/key?key=k";
    private static final int ROUNDS = 3;

    @TempDir
    private Path directory;

    @AutoClose
    private final FaultNetwork network = new FaultNetwork(new Random(1), Framing.NONE);

    @AutoClose
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @AutoClose
    private ClusterProcesses cluster;

    private void start(Map<String, String> timeouts) throws Exception {
        String older = System.getProperty("varve.upgrade.from");
        ClusterProcesses.Starter present = (_, jvm, arguments) -> Program.command(jvm, arguments);
        ClusterProcesses.Starter plain = older == null ? present : ClusterProcesses.Starter.of(Path.of(older));
        ClusterProcesses.Starter starter = (name, jvm, arguments) -> timeouts.containsKey(name)
                ? present.command(
                        name,
                        jvm,
                        Stream.concat(arguments.stream(), Stream.of("--election-timeout=" + timeouts.get(name)))
                                .toList())
                : plain.command(name, jvm, arguments);
        List<String> options = new ArrayList<>(List.of("--memory=256MiB", "--reads=lease"));
        if (older != null) {
            options.add("--max-level=9"); // Otherwise the older node could not join.
        }
        cluster = new ClusterProcesses(directory, NAMES, options, network, starter);
        cluster.start().awaitCaughtUp();
    }

    private CompletableFuture<HttpResponse<String>> send(String node, String method, String target, String body) {
        return http.sendAsync(
                HttpRequest.newBuilder(URI.create(cluster.node(node).url() + target))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .timeout(Eventually.USUAL.patience())
                        .build(),
                HttpResponse.BodyHandlers.ofString());
    }

    private void write(String node, String value) {
        Eventually.until(
                node + " takes a write",
                () -> send(node, "PUT", KEY, value).get().statusCode() / 100 == 2);
    }

    private ClusterStatus status(String node) throws IOException, InterruptedException {
        return ClusterStatus.parse(cluster.get(node, "/v1/cluster").body());
    }

    private static List<String> others(String node) {
        return NAMES.stream().filter(name -> !name.equals(node)).toList();
    }

    private void makeLeader(String node) {
        new Eventually(Eventually.USUAL.patience(), Duration.ofMillis(200))
                .await(
                        node + " leads",
                        () -> {
                            boolean leads =
                                    node.equals(status(others(node).getFirst()).leader());
                            if (!leads) {
                                send(node, "POST", "/v1/cluster/transfer-leadership?to=" + node, "")
                                        .get();
                            }
                            return leads;
                        },
                        cluster::logs);
    }

    /** Resets make the others elect at once, while the old leader takes itself for the leader for seconds. */
    @Test
    void noLeaderAnswersByItsLeaseAfterItsSuccessorHasWritten() throws Exception {
        start(Map.of("n1", "10s", "n2", "3s"));
        for (int round = 0; round < ROUNDS; round++) {
            for (String leader : NAMES) {
                makeLeader(leader);
                write(leader, "old");
                assertThat(cluster.get(leader, KEY).body()).isEqualTo("old");

                others(leader).forEach(other -> network.refuse(leader, other, true));
                write(cluster.awaitLeader(leader), "new");

                HttpResponse<String> read = cluster.get(leader, KEY + "&timeout=200ms");
                assertThat(read.statusCode())
                        .as("%s is cut off, and answers: %s", leader, read.body())
                        .isIn(503, 504);
                others(leader).forEach(other -> network.refuse(leader, other, false));
                cluster.awaitCaughtUp();
                assertThat(cluster.get(leader, KEY).body()).isEqualTo("new");
            }
        }
    }

    @Test
    void aLeaderThatPausesKeepsItsTermAndItsConnections() throws Exception {
        start(PATIENT);
        String leader = cluster.awaitLeader(null);
        String follower = others(leader).getFirst();
        write(follower, "before");
        long term = status(leader).term();

        cluster.signal(leader, "STOP");
        CompletableFuture<HttpResponse<String>> forwarded = send(follower, "PUT", KEY, "during");
        Thread.sleep(Duration.ofSeconds(3)); // With the default, the others close their connections after two.
        cluster.signal(leader, "CONT");

        assertThat(forwarded.get().statusCode()).as(forwarded.get().body()).isBetween(200, 204);
        assertThat(cluster.get(follower, KEY).body()).isEqualTo("during");
        assertThat(status(follower).term()).isEqualTo(term);
        assertThat(cluster.logs()).doesNotContain("nothing was received");
    }

    @Test
    void nodesElectALeaderAlthoughAnAnswerTakesLongerThanARound() throws Exception {
        start(PATIENT);
        String leader = cluster.awaitLeader(null);
        List<String> others = others(leader);
        network.between(
                others.getFirst(),
                others.getLast(),
                Conditions.delayed(Duration.ofMillis(310).toNanos(), 0));

        cluster.node(leader).kill();

        write(cluster.awaitLeader(leader), "after");
        for (String node : others) {
            assertThat(cluster.get(node, KEY).body()).isEqualTo("after");
        }
    }
}
