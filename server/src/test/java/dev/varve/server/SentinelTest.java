package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.resp.RedisSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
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
