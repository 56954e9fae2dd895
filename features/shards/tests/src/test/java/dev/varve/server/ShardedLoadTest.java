package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clients go on writing while shards are enabled, split and moved, and while nodes fail.
 * {@code -Dvarve.shards.rootless.seconds} sets how long the root has no majority; the long form has 60.
 */
@Tag("proof")
@Timeout(180)
class ShardedLoadTest {

    private static final int PIPELINED = 16;

    @TempDir
    private Path directory;

    private final List<Writer> writers = new ArrayList<>();
    private volatile boolean stopping;

    /** The answers of pipelines whose writes have overtaken each other. Only a change of the leader allows that. */
    private final List<String> disorder = new CopyOnWriteArrayList<>();

    /** A client that writes round after round. */
    private final class Writer {

        private final AtomicInteger rounds = new AtomicInteger();
        private final CompletableFuture<Void> ended = new CompletableFuture<>();

        Writer(AutoCloseable connection, Round round) {
            Thread.ofPlatform().start(() -> {
                try (connection) {
                    while (!stopping) {
                        round.write(rounds.get());
                        rounds.incrementAndGet();
                        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
                    }
                    ended.complete(null);
                } catch (Throwable e) {
                    ended.completeExceptionally(e);
                }
            });
        }
    }

    private interface Round {
        void write(int number) throws IOException;
    }

    /** Increments one key by pipelined requests. Their answers show that each took effect once, and in which order. */
    private void countOverHttp(ShardedCluster cluster, String node, String key) throws IOException {
        RawClient client = new RawClient(cluster.http(node));
        String increment = head("POST /v1/increment?key=" + key, "Content-Length: 0\r\n");
        writers.add(new Writer(client, round -> {
            client.send(increment.repeat(PIPELINED));
            List<Integer> counts = new ArrayList<>();
            while (counts.size() < PIPELINED) {
                Answer answer = client.answer();
                assertThat(answer.status()).as(key + ": " + answer.text()).isEqualTo(200);
                counts.add(Integer.parseInt(answer.text().strip()) - round * PIPELINED);
            }
            assertThat(counts).as(key).doesNotHaveDuplicates().allMatch(count -> count >= 1 && count <= PIPELINED);
            if (!counts.equals(counts.stream().sorted().toList())) {
                disorder.add(key + " " + counts);
            }
        }));
    }

    /** Increments two keys in one transaction. Redis clients wait only briefly, so they may not learn an outcome. */
    private void countOverRedis(ShardedCluster cluster, String node, String one, String other) throws IOException {
        RedisSocket client = cluster.redis(node);
        int[] known = {0};
        int[] unknown = {0};
        writers.add(new Writer(client, _ -> {
            client.sendAll(List.of(List.of("MULTI"), List.of("INCR", one), List.of("INCR", other), List.of("EXEC")));
            assertThat(List.of(client.reply(), client.reply(), client.reply())).allMatch(each -> each.startsWith("+"));
            String reply = client.reply();
            if (reply.startsWith("-UNKNOWN ")) {
                unknown[0]++;
            } else if (!reply.matches("-LOADING .*")) {
                assertThat(reply).matches("\\*2 (:\\d+) \\1");
                known[0]++;
                assertThat(Integer.parseInt(reply.replaceAll(".*:", ""))).isBetween(known[0], known[0] + unknown[0]);
            }
        }));
    }

    /** Waits until each client has made some further rounds. */
    private void awaitRounds() {
        for (Writer writer : writers) {
            int goal = writer.rounds.get() + 3;
            ShardedCluster.until("a client goes on", () -> writer.rounds.get() >= goal || writer.ended.isDone());
            writer.ended.getNow(null);
        }
    }

    private void stopWriters() {
        stopping = true;
        writers.forEach(writer -> writer.ended.join());
    }

    @Test
    void eachWriteTakesEffectOnceAndInOrderWhileShardsAreEnabledSplitAndMoved() throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, options -> options)) {
            cluster.startAll();
            String leader = cluster.leader(0);
            try {
                for (String node : cluster.nodes()) {
                    countOverHttp(cluster, node, "z-" + node);
                }
                countOverRedis(cluster, "b", "y", "a");
                awaitRounds();
                cluster.enable();
                awaitRounds();
                for (String boundary : List.of("g", "p", "z-b")) {
                    cluster.split(boundary);
                    awaitRounds();
                }
                if (IntStream.rangeClosed(0, 4)
                        .allMatch(shard -> cluster.leader(shard).equals(leader))) {
                    assertThat(disorder).isEmpty();
                }

                int shard = cluster.shardOf("z-b");
                cluster.move(shard, cluster.leader(shard), cluster.without(shard));
                var _ = cluster.without(shard);
                awaitRounds();
            } finally {
                stopWriters();
            }
        }
    }

    @Test
    void aNodeWithoutReplicasOutlivesASplitADeadLeaderAndTheMajorityOfTheRoot() throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 5, "g")) {
            String outsider = cluster.without(1);
            List<String> replicas = cluster.nodesOf(1);
            try {
                countOverHttp(cluster, outsider, "z");
                countOverRedis(cluster, outsider, "y", "a");
                awaitRounds();
                int shard = cluster.split("p");
                awaitRounds();

                String dead = cluster.leader(shard);
                cluster.kill(dead);
                awaitRounds();
                stopWriters();
                writers.clear();
                stopping = false;

                List<String> survivors =
                        replicas.stream().filter(node -> !node.equals(dead)).toList();
                for (String node : survivors) {
                    countOverHttp(cluster, node, "z-" + node);
                }
                cluster.nodes().stream()
                        .filter(node -> !replicas.contains(node))
                        .forEach(cluster::kill);
                for (String node : survivors) {
                    ShardedCluster.until(
                            "the root has no leader",
                            () -> Objects.requireNonNull(cluster.host(node).replica(0))
                                            .leader()
                                    == null);
                }
                awaitRounds();
                for (String node : survivors) {
                    assertServesWithoutTheRoot(cluster, node);
                }
            } finally {
                stopWriters();
            }
        }
    }

    private static void assertServesWithoutTheRoot(ShardedCluster cluster, String node) throws IOException {
        assertThat(cluster.call(node, "GET /readyz", null, "").status()).isEqualTo(200);
        try (RedisSocket client = cluster.redis(node)) {
            // Sentinel would give up after five seconds without any leader.
            long seconds = Long.getLong("varve.shards.rootless.seconds", 6);
            for (long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds); System.nanoTime() - end < 0; ) {
                assertThat(client.call("SET", "h", node)).isEqualTo("+OK");
                assertThat(client.call("GET", "h")).isEqualTo("$1 " + node);
                assertThat(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "varve"))
                        .endsWith(" " + cluster.resp(node));
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
            }
        }
    }
}
