package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.MessageIds;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A client writes to two shards in turn, each time through another node. The wall clocks differ by minutes. */
@Tag("proof")
@Timeout(180)
class ShardedOrderTest {

    private static final Pattern KEY = Pattern.compile("\"key\":\"([^\"]*)\"");

    private final List<String> written = new ArrayList<>();
    private long lastRevision;

    private static Environment skewed(String node) {
        Environment system = Environment.system();
        Duration skew = Duration.ofMinutes(node.charAt(0) - 'b');
        return new Environment(system.files(), system.ticker(), Clock.offset(Clock.systemUTC(), skew), system.random());
    }

    /** Lets the leader of a key's shard run ahead, as if it had a fast clock. No other node knows that. */
    private static void hurry(ShardedCluster cluster, String key) {
        int shard = cluster.shardOf(key);
        var replica = requireNonNull(cluster.host(cluster.leader(shard)).replica(shard));
        replica.requests().exceed(Math.max(replica.timeMicros(), replica.store().revision()) + 2 * 1_000_000);
    }

    private void writeInTurn(ShardedCluster cluster, List<String> nodes) throws IOException {
        hurry(cluster, "a");
        for (int i = 0; i < 4 * nodes.size(); i++) {
            String key = (i % 2 == 0 ? "a/" : "z/") + written.size();
            Answer answer = cluster.call(nodes.get(i % nodes.size()), "PUT /v1/key?key=" + key, null, "v");
            assertThat(answer.status()).as(answer.toString()).isBetween(200, 204);
            long revision = Long.parseLong(answer.header("varve-revision").replaceFirst(".*-", ""));
            assertThat(revision).as(key).isGreaterThan(lastRevision);
            lastRevision = revision;
            written.add(key);
        }
    }

    @Test
    void aWatchHasTheTrueOrderThroughTransfersSplitsMergesAndAFailover(@TempDir Path directory) throws IOException {
        ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options);
        cluster.setEnvironments(ShardedOrderTest::skewed);
        try (ShardedCluster _ = cluster.startSharded("m");
                WatchClient watch = new WatchClient(cluster.http("c"), "")) {
            cluster.transfer(0, "a");
            cluster.transfer(cluster.shardOf("a"), "a");
            cluster.transfer(cluster.shardOf("z"), "b");
            writeInTurn(cluster, cluster.nodes());
            int child = cluster.split("t");
            writeInTurn(cluster, cluster.nodes());
            cluster.merge(cluster.shardOf("m"), child);
            writeInTurn(cluster, cluster.nodes());
            cluster.kill("a");
            cluster.leader(cluster.shardOf("z"));
            writeInTurn(cluster, List.of("b", "c"));

            List<String> watched = new ArrayList<>();
            while (watched.size() < written.size()) {
                KEY.matcher(watch.write()).results().forEach(key -> watched.add(key.group(1)));
            }
            assertThat(watched).isEqualTo(written);
        }
    }

    @Test
    void writesGoOnInOrderWhileTheRootHasNoMajority(@TempDir Path directory) throws IOException {
        ShardedCluster cluster = new ShardedCluster(directory, 4, options -> options);
        cluster.setEnvironments(ShardedOrderTest::skewed);
        try (ShardedCluster _ = cluster.startSharded("m")) {
            List<String> replicas = cluster.nodesOf(cluster.shardOf("a"));
            assertThat(cluster.nodesOf(cluster.shardOf("z"))).containsExactlyInAnyOrderElementsOf(replicas);
            List<String> survivors = replicas.subList(0, 2);
            cluster.transfer(cluster.shardOf("a"), survivors.getFirst());
            cluster.transfer(cluster.shardOf("z"), survivors.getLast());
            writeInTurn(cluster, cluster.nodes());

            cluster.nodes().stream().filter(node -> !survivors.contains(node)).forEach(cluster::kill);
            writeInTurn(cluster, survivors);
            for (String node : survivors) {
                until(
                        node + " knows no leader of the root",
                        () -> requireNonNull(cluster.host(node).replica(0)).leader() == null);
            }
            writeInTurn(cluster, survivors);
        }
    }

    /** Backups take revisions for cluster time. The replica stays empty, since the node that it asks has none. */
    @Test
    void theWallClockOfAnEmptyReplicaLiftsNoRevision(@TempDir Path directory) throws Exception {
        AtomicInteger hoursAhead = new AtomicInteger();
        InstantSource wall = () -> Instant.now().plus(Duration.ofHours(hoursAhead.get()));
        Environment system = Environment.system();
        ShardedCluster cluster = new ShardedCluster(directory, 5, options -> options);
        cluster.setEnvironments(
                _ -> new Environment(system.files(), system.ticker(), wall.withZone(ZoneOffset.UTC), system.random()));
        try (ShardedCluster _ = cluster.startSharded()) {
            int shard = cluster.shardOf("a");
            List<String> others = new ArrayList<>(cluster.nodes());
            others.removeAll(cluster.nodesOf(shard));
            String node = others.getFirst();
            writeInTurn(cluster, List.of(node));

            hoursAhead.set(2);
            cluster.host(node).create(shard, others.getLast(), _ -> {});
            until(node + " has a replica", () -> cluster.host(node).replica(shard) != null);
            Thread.sleep(Duration.ofSeconds(1)); // Its clock looks four times meanwhile.
            writeInTurn(cluster, List.of(node));

            assertThat(lastRevision).isLessThan(cluster.host(node).clusterMicros() + TimeUnit.HOURS.toMicros(1));
        }
    }

    @Test
    void belowLevelTenNoNodeAsksForAClock(@TempDir Path directory) throws IOException {
        ShardedCluster cluster = new ShardedCluster(
                directory, 3, options -> options.store(StoreOptions.defaults().withMaxLevel(ClusterLevel.BASE)));
        try (ShardedCluster _ = cluster.startSharded()) {
            AtomicInteger asked = new AtomicInteger();
            for (String node : List.of("b", "c")) {
                cluster.host(node).nodeHost().handle(MessageIds.CLOCK, (_, _, reply) -> {
                    asked.incrementAndGet();
                    reply.fail("unknown");
                });
            }

            writeInTurn(cluster, List.of("a"));

            assertThat(asked).hasValue(0);
        }
    }
}
