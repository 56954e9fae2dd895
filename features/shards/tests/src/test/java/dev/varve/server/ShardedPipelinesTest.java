package dev.varve.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.Timeouts;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ReadLocks;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pipelines whose commands alternate between three shards, of which one does not answer. */
@Tag("proof")
class ShardedPipelinesTest {

    /** If each command of the lost shard waited for its own deadline, the test would take ten minutes. */
    private static final int COMMANDS = 300;

    @Test
    @Timeout(180)
    void onlyTheCommandsOfTheLostShardFail(@TempDir Path directory) throws IOException {
        Timeouts timeouts = Timeouts.defaults().withRequest(Duration.ofSeconds(3));
        try (ShardedCluster cluster =
                        new ShardedCluster(directory, 3, options -> options.timeouts(timeouts)).startSharded("g", "p");
                RedisSocket client = cluster.redis("a")) {
            int lost = cluster.shardOf("h");
            for (String node : List.of("b", "c")) {
                Objects.requireNonNull(cluster.host(node).replica(lost))
                        .transport()
                        .close();
            }
            ShardedCluster.until(
                    "the shard has no leader",
                    () -> cluster.shards("a").router().leader(lost) == null);

            check(client, 6, key -> List.of("SET", key, "1"), "+OK", "-REFUSED");
            check(client, COMMANDS, key -> List.of("SET", key, "1"), "+OK", "-REFUSED");
            // On a slow machine, the first error is sent before the last command is read.
            check(client, COMMANDS, key -> List.of("GET", key), "$1 1", "-(LOADING|REFUSED)");
            check(client, 30, key -> List.of("MSET", "z", "2", key, "2"), "+OK", "-REFUSED");
        }
    }

    /** A client sends the whole pipeline again after LOADING, or if a reply takes some seconds. */
    @Test
    @Timeout(180)
    void clientsAreAskedToRepeatOnlyAPipelineThatHasWrittenNothing(@TempDir Path directory) throws IOException {
        Timeouts timeouts = Timeouts.defaults().withRequest(Duration.ofHours(1));
        try (ShardedCluster cluster =
                        new ShardedCluster(directory, 3, options -> options.timeouts(timeouts)).startSharded("g", "p");
                RedisSocket client = cluster.redis("a")) {
            ShardedCluster.until("a write works", () -> works(client, "a"));
            for (String key : List.of("h", "q")) {
                int lost = cluster.shardOf(key);
                List.of("b", "c").forEach(node -> transport(cluster, node, lost).close());
                ShardedCluster.until(
                        "the shard has no leader",
                        () -> cluster.shards("a").router().leader(lost) == null);
            }

            assertThat(codes(client, "INCR h", "INCR a")).containsExactly("-REFUSED", ":1");
            assertThat(codes(client, "INCR a", "GET h", "INCR a")).containsExactly(":2", "-REFUSED", ":3");
            assertThat(codes(client, "INCR h")).containsExactly("-LOADING");
            assertThat(codes(client, "MULTI", "INCR a", "INCR h", "EXEC")).endsWith("-LOADING");
            assertThat(codes(client, "INCR h", "GET h", "INCR q")).containsOnly("-LOADING");
            assertThat(codes(client, Collections.nCopies(600, "INCR h").toArray(String[]::new)))
                    .containsOnly("-LOADING");
            assertThat(client.call("GET", "a")).isEqualTo("$1 3");
        }
    }

    /** Sends commands at once, and returns the first word of each reply. */
    private static List<String> codes(RedisSocket client, String... commands) throws IOException {
        client.sendAll(
                Stream.of(commands).map(each -> List.of(each.split(" ", -1))).toList());
        List<String> codes = new ArrayList<>();
        while (codes.size() < commands.length) {
            codes.add(client.reply().split(" ", -1)[0]);
        }
        return codes;
    }

    /** A client without a reply may have left by then, and may have sent the write again. */
    @Test
    @Timeout(180)
    void aWriteGetsNoFurtherTimeBeforeItsClientHasAReply(@TempDir Path directory) throws Exception {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "g", "p");
                RedisSocket client = cluster.redis("a")) {
            cluster.transfer(cluster.shardOf("a"), "a");
            cluster.transfer(cluster.shardOf("q"), "b");
            for (String key : List.of("a", "h", "q")) {
                ShardedCluster.until("a write works", () -> works(client, key));
            }
            // The pipeline as a whole tries in vain to lock q. Then its first command waits for h.
            CompletableFuture<Boolean> begun = new CompletableFuture<>();
            transport(cluster, "b", cluster.shardOf("q")).handle(MessageIds.SHARD_CALL, (_, _, reply) -> {
                begun.complete(true);
                reply.answer(new byte[0]);
            });
            LockSet held = lock(cluster, "h");
            List<List<String>> commands = new ArrayList<>(List.of(List.of("MSET", "a", "late", "h", "late")));
            Stream.of("q", "b", "q", "b", "q").forEach(key -> commands.add(List.of("INCR", key)));

            client.sendAll(commands);
            var _ = begun.get();
            Thread.sleep(3000); // The 2.5 s in which a write may begin have passed.
            held.close();

            assertThat(client.reply()).startsWith("-");
            for (int i = 1; i < commands.size(); i++) { // On a slow machine the outcome may be unknown.
                assertThat(client.reply()).matches(":\\d|-UNKNOWN.*");
            }
            assertThat(client.call("GET", "a")).isEqualTo("$1 0");
        }
    }

    @Test
    @Timeout(180)
    void aLeaderThatHasLongBeenSilentGetsOnlyItsOwnCommands(@TempDir Path directory) throws Exception {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 4, "g", "p")) {
            int lost = cluster.shardOf("h");
            try (RedisSocket client = cluster.redis(cluster.without(lost))) {
                ShardedCluster.until("the node knows the leader", () -> works(client, "h"));
                for (String node : cluster.nodesOf(lost)) {
                    RaftTransport transport = transport(cluster, node, lost);
                    for (int message : List.of(MessageIds.FORWARD, MessageIds.PROGRESS, MessageIds.SHARD_LEADER)) {
                        transport.handle(message, (_, _, _) -> {});
                    }
                }
                Thread.sleep(1500); // The last answer of the leader becomes old.
                for (String key : List.of("a", "q")) {
                    ShardedCluster.until("the node knows the leader", () -> works(client, key));
                }

                List<String> keys = List.of("h", "a", "q", "h", "a", "q");
                client.sendAll(keys.stream().map(key -> List.of("INCR", key)).toList());

                for (String key : keys) {
                    assertThat(client.reply()).as(key).startsWith(key.equals("h") ? "-" : ":");
                }
            }
        }
    }

    private static RaftTransport transport(ShardedCluster cluster, String node, int shard) {
        return Objects.requireNonNull(cluster.host(node).replica(shard)).transport();
    }

    private static boolean works(RedisSocket client, String key) {
        try {
            return client.call("SET", key, "0").equals("+OK");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static LockSet lock(ShardedCluster cluster, String key) {
        CompletableFuture<LockSet> locked = new CompletableFuture<>();
        new ReadLocks(cluster.shards("a").calls(), 1, LockMemory.ofHeap(0))
                .lock(
                        Tenant.SYSTEM,
                        List.of(key.getBytes(UTF_8)),
                        List.of(),
                        System.nanoTime() + TimeUnit.MINUTES.toNanos(1),
                        (locks, _) -> locked.complete(locks));
        return locked.join();
    }

    private static void check(
            RedisSocket client, int count, Function<String, List<String>> command, String reply, String error)
            throws IOException {
        List<String> keys = IntStream.range(0, count)
                .mapToObj(i -> "ahq".charAt(i % 3) + "/" + i)
                .toList();
        client.sendAll(keys.stream().map(command).toList());
        for (String key : keys) {
            assertThat(client.reply())
                    .as("%s", command.apply(key))
                    .matches(key.startsWith("h") ? error + " .*" : Pattern.quote(reply));
        }
    }
}
