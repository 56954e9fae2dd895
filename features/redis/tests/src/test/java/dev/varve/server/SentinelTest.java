package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.testkit.network.FreePort;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class SentinelTest {

    @Test
    void everyNodeNamesTheLeaderAndKnowsTheClientsOfTheOthers(@TempDir Path directory) throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
            cluster.startAll();
            String leader = cluster.leader("a");
            List<String> followers = HttpCluster.NODES.stream()
                    .filter(node -> !node.equals(leader))
                    .toList();
            int formerPort = cluster.resp(leader);
            try (RedisSocket client = new RedisSocket(cluster.resp(followers.getFirst()));
                    RedisSocket subscriber = new RedisSocket(cluster.resp(followers.getLast()))) {
                awaitMaster(client, () -> formerPort);
                awaitMaster(subscriber, () -> formerPort);
                HttpCluster.until(
                        "both others are known",
                        () -> call(client, "SENTINEL SENTINELS varve").startsWith("*2 "));
                assertThat(call(client, "SENTINEL MASTERS"))
                        .contains("name varve ip 127.0.0.1 port", "flags master", "num-other-sentinels 2 quorum 2");
                assertThat(call(client, "SENTINEL REPLICAS varve")).isEqualTo("*0");
                assertThat(call(client, "SENTINEL GET-MASTER-ADDR-BY-NAME other"))
                        .isEqualTo("*-1");
                assertThat(call(client, "SENTINEL MASTER other")).isEqualTo("-ERR No such master with that name");
                assertThat(call(client, "INFO replication")).contains("connected_slaves:1");

                String id = call(subscriber, "CLIENT ID").substring(1);
                call(subscriber, "SUBSCRIBE +switch-master");
                HttpCluster.until(
                        "the other node lists it",
                        () -> call(client, "CLIENT LIST TYPE pubsub").contains("id=" + id + " "));

                cluster.stop(leader);
                HttpCluster.until("another node leads", () -> followers.contains(cluster.leader(followers.getFirst())));
                awaitMaster(client, () -> cluster.resp(cluster.leader(followers.getFirst())));
                HttpCluster.until(
                        "the switch is published",
                        () -> call(subscriber, "PING")
                                .contains("+switch-master varve 127.0.0.1 " + formerPort + " 127.0.0.1 "));

                cluster.stop(followers.getLast());
                HttpCluster.until(
                        "a node that is cut off names no master",
                        () -> call(client, "SENTINEL GET-MASTER-ADDR-BY-NAME varve")
                                .equals("*-1"));
                assertThat(call(client, "SENTINEL MASTER varve")).contains("s_down");
            }
        }
    }

    private static HttpCluster asRedisCluster(Path directory) throws IOException {
        RespOptions asCluster = new RespOptions(null, "varve", 16, Duration.ofSeconds(2), 0, true);
        return new HttpCluster(
                directory,
                options -> options.resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .respOptions(asCluster));
    }

    @Test
    void aRemovedNodeNamesAMemberOrNone(@TempDir Path directory) throws Exception {
        try (HttpCluster cluster = asRedisCluster(directory)) {
            cluster.startAll();
            String own = Integer.toString(cluster.resp("c"));
            HttpCluster.until(
                    "c is removed", () -> cluster.status("a", "DELETE /v1/cluster/members?id=c", null, "") == 200);
            try (RedisSocket client = new RedisSocket(cluster.resp("c"))) {
                HttpCluster.until("c knows that", () -> saysRemoved(cluster, "c"));
                assertNamesOnlyOthers(client, own);

                cluster.stop("a");
                cluster.stop("b");
                assertNamesOnlyOthers(client, own);
                HttpCluster.until(
                        "c reaches no member",
                        () -> call(client, "CLUSTER SLOTS").startsWith("-CLUSTERDOWN"));
                assertThat(call(client, "SENTINEL MASTERS")).isEqualTo("*0");
            }
        }
    }

    private static boolean saysRemoved(HttpCluster cluster, String node) {
        try {
            return cluster.call(node, "GET /readyz", null, "").text().contains("removed");
        } catch (IOException e) {
            return false;
        }
    }

    private static void assertNamesOnlyOthers(RedisSocket client, String port) {
        for (String line : List.of(
                "SENTINEL GET-MASTER-ADDR-BY-NAME varve",
                "SENTINEL MASTER varve",
                "SENTINEL MASTERS",
                "CLUSTER SLOTS")) {
            assertThat(call(client, line).split("[ :]+", -1)).as(line).doesNotContain(port);
        }
        assertThat(call(client, "CLUSTER NODES")).doesNotContain("myself,master");
    }

    /** Only a stale read gets an answer from a node without a majority. */
    @Test
    void readonlyChangesNothingOnTheMaster(@TempDir Path directory) throws Exception {
        try (HttpCluster cluster = asRedisCluster(directory)) {
            cluster.startAll();
            String leader = cluster.leader("a");
            try (RedisSocket client = new RedisSocket(cluster.resp(leader))) {
                assertThat(call(client, "READONLY")).isEqualTo("+OK");
                HttpCluster.NODES.stream().filter(node -> !node.equals(leader)).forEach(cluster::stop);
                assertThat(call(client, "CLUSTER NODES")).contains("myself,master");
                assertThat(call(client, "GET key")).startsWith("-");
            }
        }
    }

    /** After an error, redis-rb and Predis would not ask the next sentinel. */
    @Test
    void aNodeThatCannotAnswerYetHangsUp(@TempDir Path directory) throws Exception {
        int port = FreePort.find();
        AtomicInteger next = new AtomicInteger(port);
        try (HttpCluster cluster = new HttpCluster(
                directory, options -> options.resp(new ClusterSettings.Address("127.0.0.1", next.getAndSet(0))))) {
            CompletableFuture<Void> first = start(cluster, "a"); // It waits for the others.
            try {
                HttpCluster.until("the port is open", () -> isLoading(port));
                for (String line : List.of("SENTINEL MASTERS", "AUTH secret", "HELLO 3 AUTH default secret")) {
                    try (RedisSocket client = new RedisSocket(port)) {
                        assertThat(call(client, "CLIENT SETNAME worker")).isEqualTo("+OK");
                        assertThatThrownBy(() -> call(client, line), line).hasCauseInstanceOf(EOFException.class);
                    }
                }
            } finally {
                CompletableFuture.allOf(first, start(cluster, "b"), start(cluster, "c"))
                        .join();
            }
        }
    }

    private static CompletableFuture<Void> start(HttpCluster cluster, String node) {
        return CompletableFuture.runAsync(() -> cluster.start(node), Thread::startVirtualThread);
    }

    private static boolean isLoading(int port) {
        try (RedisSocket client = new RedisSocket(port)) {
            return client.call("GET", "k").startsWith("-LOADING ");
        } catch (IOException e) {
            return false;
        }
    }

    private static void awaitMaster(RedisSocket client, IntSupplier port) {
        HttpCluster.until(
                "the leader is the master",
                () -> call(client, "SENTINEL GET-MASTER-ADDR-BY-NAME varve").equals("*2 127.0.0.1 " + port.getAsInt()));
    }

    /** Returns the reply without the lengths of its strings. */
    private static String call(RedisSocket client, String line) {
        try {
            return client.call(line.split(" ", -1)).replaceAll("\\$\\d+ ?", "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
