package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.Timeouts;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.NewSecret;
import dev.varve.protocol.ShardStatus;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.CatalogueRows;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a cluster with shards tells its operator and its clients. */
@Tag("proof")
@Timeout(300)
class ShardOutageTest {

    /** Shard 2 has the keys from "m" on. */
    private static final List<String> REQUESTS = List.of(
            "PUT /v1/key?key=x",
            "GET /v1/key?key=x",
            "GET /v1/keys?prefix=x",
            "GET /v1/keys?prefix=",
            "GET /v1/keys?prefix=&count_only=true",
            "GET /v1/watch?prefix=x",
            "SET x v",
            "GET x",
            "HGETALL x",
            "MGET a x",
            "MSET a v x v",
            "KEYS *",
            "DBSIZE");

    private static final String FINDINGS = "GET /v1/admin/findings?nodes=all&timeout=30s";
    private static final int ATTEMPTS = 5;

    @TempDir
    private Path directory;

    private ShardedCluster cluster;

    private ShardedCluster startImpatient(int nodes) throws IOException {
        return new ShardedCluster(
                        directory,
                        nodes,
                        options -> options.timeouts(Timeouts.defaults().withRequest(Duration.ofSeconds(1))))
                .startSharded("m");
    }

    private Answer call(String node, String line, String body) {
        try {
            return cluster.call(node, line, null, body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void order(String node, String line) {
        until(line, () -> call(node, line, "").status() < 300);
    }

    private List<Event> events(String node) {
        return EventList.parse(call(node, "GET /v1/admin/events?kind=shard", "").text())
                .events();
    }

    private void awaitEvent(String node, String action, String words) {
        until(
                action + ": " + words,
                () -> events(node).stream()
                        .anyMatch(event ->
                                event.action().equals(action) && event.message().contains(words)));
    }

    @Test
    void errorsAndEventsNameAShardThatHasLostItsMajority() throws IOException {
        cluster = startImpatient(5);
        try (ShardedCluster _ = cluster) {
            List<String> nodes = cluster.nodesOf(2);
            String survivor = nodes.getFirst();
            String outsider = cluster.without(2);
            cluster.move(1, nodes.get(1), outsider);
            cluster.transfer(2, nodes.get(1));
            cluster.transfer(2, survivor);
            awaitEvent(outsider, "transfer", "leadership of shard 2 to " + survivor + ", because an administrator");

            cluster.stop(nodes.get(1));
            until("the transfer fails", () -> {
                String leader = cluster.leader(2);
                var _ = Objects.requireNonNull(cluster.host(leader).replica(2)).transferLeadership(nodes.get(1));
                return events(outsider).stream()
                        .anyMatch(event -> event.action().equals("transfer-failed"));
            });
            cluster.stop(nodes.get(2));
            awaitEvent(outsider, "outage", "Shard 2 has no leader");

            for (String node : List.of(survivor, outsider)) {
                REQUESTS.forEach(line -> awaitError(node, line));
            }

            order(outsider, "POST /v1/shards/recover?timeout=30s&shard=2&confirm=true&from=" + survivor);
            awaitEvent(outsider, "recover", "shard 2 from " + survivor);
            awaitEvent(outsider, "outage-end", "Shard 2 has a leader again");
        }
    }

    @Test
    void aRangeWithoutAShardIsNamedEverywhereAndTheNodesStayReady() throws IOException {
        cluster = startImpatient(3);
        try (ShardedCluster _ = cluster) {
            awaitText("GET /metrics", "varve_shard_gaps 0");
            ShardReplica root =
                    Objects.requireNonNull(cluster.host(cluster.leader(0)).replica(0));
            List<Catalogue.Change> rows = cluster.shards("a").map().catalogue().markingGone(List.of(2));
            Tasks.await(done -> root.writeRows(root.leadingTerm(), frames -> CatalogueRows.addTo(frames, rows), done));

            awaitText("GET /metrics", "varve_shard_gaps 1");
            awaitText(FINDINGS, "No shard has the keys from 'm' on (after shard 1)");
            REQUESTS.forEach(line -> awaitText(line, "lies in a range that has no shard"));
            order("a", "PUT /v1/key?key=a");
            awaitText("POST /v1/shards/recover?timeout=30s&shard=7", "\"shard\":103,"); // The id of the new shard.
            cluster.stop("c");
            cluster.start("c");
            cluster.nodes().forEach(node -> order(node, "GET /readyz"));

            awaitSuccess("PUT /v1/users/max", "{\"rights\":[{\"monitor\":true}]}");
            String secret = NewSecret.parse(call("a", "POST /v1/users/max/secrets?timeout=30s", "")
                            .text())
                    .secret();
            assertThat(cluster.call("a", FINDINGS, secret, "").text())
                    .contains("the keys from (hidden) on (after shard 1)");
        }
    }

    @Test
    void aSurvivorThatRestartsNamesTheMissingNodesAndTheRecovery() throws IOException {
        cluster = ShardedCluster.start(directory, 3);
        try (ShardedCluster _ = cluster) {
            awaitSuccess("PUT /v1/users/max", "{\"rights\":[]}");
            cluster.nodes().forEach(cluster::stop);
            cluster.start("a");
            awaitText("GET /readyz", "Start b, c");
            assertThat(call("a", "GET /readyz", "").text())
                    .contains("varve shards recover --all")
                    .doesNotContain("Wait");
        }
    }

    @Test
    void aRestartedNodeThatAnswersSlowlyIsNotListedAsSilent() throws IOException {
        cluster = new ShardedCluster(directory, 3, options -> options);
        cluster.connectThroughProxies();
        try (ShardedCluster _ = cluster.startSharded()) {
            cluster.transfer(0, "b"); // The leader asks all the time, and so would soon see the return.
            cluster.stop("c");
            until("c is silent", () -> !allAnswer());
            cluster.delay("c", 60);
            cluster.start("c");
            cluster.awaitReady("c");
            until(
                    "a reaches c",
                    () -> cluster.host("a").nodeHost().members().reachable().contains("c"));
            assertThat(allAnswer()).isTrue();
            cluster.thaw();
        }
    }

    private boolean allAnswer() {
        return ShardStatus.parse(answer("a", "GET /v1/shards")).nodes().stream().allMatch(ShardStatus.Node::answers);
    }

    private void awaitSuccess(String line, String body) {
        until(line, () -> call("a", line, body).status() < 300);
    }

    private void awaitText(String line, String words) {
        until(line + " says: " + words, () -> answer("a", line).contains(words));
    }

    private String answer(String node, String line) {
        return line.contains(" /")
                ? call(node, line, line.startsWith("PUT") ? "v" : "").text()
                : redis(node, line.split(" ", -1));
    }

    /** Repeats a request, since a busy machine may let its deadline pass before the server has found the cause. */
    private void awaitError(String node, String line) {
        List<String> errors = new ArrayList<>();
        Predicate<String> isRight =
                error -> namesShard(error) && (!line.startsWith("GET /v1/key") || error.contains("\"no-leader\""));
        while (errors.size() < ATTEMPTS && errors.stream().noneMatch(isRight)) {
            errors.add(answer(node, line));
        }
        assertThat(errors)
                .as(line + " on " + node)
                .anyMatch(isRight)
                .noneMatch(error -> error.contains("Exception") || error.contains("cluster has no leader"));
    }

    private static boolean namesShard(String error) {
        return error.toLowerCase(Locale.ROOT).contains("shard 2 ") && error.contains("varve doctor");
    }

    private String redis(String node, String... command) {
        try (RedisSocket socket = cluster.redis(node)) {
            return socket.call(command);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void theSizeOfTheDataFallsAfterDeletesAlsoWhileTheBalancerIsPaused() throws IOException {
        cluster = ShardedCluster.start(directory, 3);
        try (ShardedCluster _ = cluster) {
            for (int i = 0; i < 20; i++) {
                String line = "PUT /v1/key?key=k" + i;
                until(line, () -> call("a", line, "v".repeat(50_000)).status() < 300);
            }
            awaitData(bytes -> bytes >= 1_000_000);
            order("a", "DELETE /v1/keys?prefix=k1");
            awaitData(bytes -> bytes >= 450_000 && bytes < 500_000);
        }
    }

    private void awaitData(LongPredicate wanted) {
        until("the size is measured", () -> {
            Long bytes = ShardStatus.parse(call("b", "GET /v1/shards", "").text())
                    .shards()
                    .getFirst()
                    .dataBytes();
            return bytes != null && wanted.test(bytes);
        });
    }
}
