package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.InsightOptions;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SlowStage;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The stages of requests in a cluster. Each request gets a short timeout, and its obstacle stays until it has failed.
 * So the obstacle takes the rest of its time on any machine.
 */
@Tag("proof")
@Timeout(240)
class SlowClusterTest {

    private final Map<String, GatedFiles> disks = new HashMap<>();
    private int requests;

    @Test
    void leaderAndFollowerNameWhatTheyWaitedFor(@TempDir Path directory) throws IOException {
        InsightOptions all = new InsightOptions(Duration.ZERO, false);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.insight(all))) {
            HttpCluster.NODES.forEach(node -> disks.put(node, new GatedFiles()));
            cluster.setEnvironments(node -> disk(node).environment());
            cluster.startAll();
            try {
                check(cluster);
            } finally {
                disks.values().forEach(GatedFiles::openGate);
            }
        }
    }

    private void check(HttpCluster cluster) {
        String leader = cluster.leader("a");
        List<String> followers = new ArrayList<>(HttpCluster.NODES);
        followers.remove(leader);
        String slow = followers.getFirst();
        write(cluster, leader);

        disk(slow).closeGate();
        write(cluster, leader);
        disk(slow).awaitHeld();
        expect(cluster, slow, "GET /read", SlowStage.DISK);

        cluster.stop(followers.getLast());
        expect(cluster, leader, "PUT /put", SlowStage.REPLICAS);
        expect(cluster, slow, "PUT /put", SlowStage.LEADER);

        disk(slow).openGate();
        write(cluster, leader);
        disk(leader).closeGate();
        expect(cluster, leader, "PUT /put", SlowStage.DISK);

        disk(leader).openGate();
        cluster.stop(leader);
        HttpCluster.until("the last node knows that it is alone", () -> knowsNoLeader(cluster, slow));
        expect(cluster, slow, "PUT /put", SlowStage.LEADER);
        expect(cluster, slow, "GET /read", SlowStage.LEADER);
    }

    private static boolean knowsNoLeader(HttpCluster cluster, String node) {
        try {
            return !cluster.call(node, "GET /livez", null, "")
                    .header("varve-leader")
                    .contains("=");
        } catch (IOException e) {
            return false;
        }
    }

    private GatedFiles disk(String node) {
        return Objects.requireNonNull(disks.get(node));
    }

    private static void write(HttpCluster cluster, String node) {
        HttpCluster.until("a write succeeds", () -> cluster.status(node, "PUT /put?key=k", null, "v") == 200);
    }

    /** Sends a request that times out, and checks its largest stage. */
    private void expect(HttpCluster cluster, String node, String operation, SlowStage stage) {
        String key = "key" + requests++;
        try (RawClient client = new RawClient(cluster.http(node))) {
            String query = key + "&timeout=400ms";
            assertThat(client.exchange(operation.startsWith("PUT") ? put(query, "v") : head("GET /read?key=" + query))
                            .status())
                    .isBetween(503, 504);
            SlowRequests.Entry entry =
                    SlowRequests.FORM
                            .parse(cluster.call(node, "GET /v1/admin/slow", null, "")
                                    .text())
                            .own()
                            .requests()
                            .stream()
                            .filter(each -> key.equals(String.valueOf(each.key())))
                            .findFirst()
                            .orElseThrow();
            assertThat(entry.largestStage().stage()).as("%s", entry).isEqualTo(stage.label());
        } catch (IOException e) {
            throw new AssertionError(e);
        }
    }
}
