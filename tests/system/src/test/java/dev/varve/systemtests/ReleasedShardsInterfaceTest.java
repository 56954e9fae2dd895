package dev.varve.systemtests;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.testkit.network.FreePort;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The part of {@link ReleasedInterfaceTest} that needs several nodes: the routes and metrics of shards, and the
 * commands of {@code --resp-cluster}.
 */
@Tag("proof")
@Timeout(300)
class ReleasedShardsInterfaceTest {

    /** One node gets no replica, and can be the target of a move. */
    private static final List<String> FOUR = List.of("n1", "n2", "n3", "n4");

    @Test
    void aClusterWithShardsOffersWhatItOffered(@TempDir Path directory) throws Exception {
        int redisPort = FreePort.find();
        ClusterProcesses.Starter starter = (name, jvmOptions, arguments) -> Program.command(
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + (name.equals("n1") ? redisPort : 0)))
                        .toList());
        List<String> options = List.of("--memory=40MiB", "--resp-cluster");
        try (ClusterProcesses cluster =
                        new ClusterProcesses(directory, FOUR, options, (from, to, port) -> port, starter);
                VarveClient client = cluster.client("n1");
                HttpClient http = HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .build()) {
            ServerProcess node = cluster.node("n1");
            ShardChanges shards = new ShardChanges(client, node);
            cluster.start().awaitCaughtUp();
            ReleasedLists.checkRequests(
                    http,
                    node,
                    "shards-http.txt",
                    () -> node.await("the shards are idle", Duration.ofMillis(50), () -> isIdle(shards.status())));
            ReleasedLists.checkCommands(redisPort, "cluster-redis.txt");
            node.await("a shard has load", Duration.ofMillis(100), () -> {
                client.put(new byte[] {'a'}, new byte[0]);
                return ToolClient.of(client).page("/metrics").text().contains("\nvarve_busiest_shard_request_rate{");
            });
            ReleasedLists.checkMetrics(ToolClient.of(client).page("/metrics").text(), "shards-metrics.txt");
        }
    }

    /** A job is refused while another one runs, or a replica is behind. The list of two shards needs their sizes. */
    private static boolean isIdle(ShardStatus status) {
        return status.jobs().stream().noneMatch(ShardJob::isRunning)
                && (status.shards().size() != 2 || status.balancer().emptyShards() == 2)
                && status.shards().stream()
                        .flatMap(shard -> shard.replicas().stream())
                        .allMatch(replica -> List.of("leader", "follower").contains(replica.state()));
    }
}
