package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The followers of the log report chunked strings, and never a value that a key did not have at that revision. */
@Timeout(180)
class WatchLargeStringsTest {

    private static final String LONG = "x".repeat(70_000);
    private static final Pattern PUT = Pattern.compile("\"key\":\"([^\"]*)\",\"value\":\"(x*)([^\"]*)\"");

    /** Exceeds a batch, so the log has the edit of the second key in a later record. */
    private static final String LARGE_WRITE = "for i = 1, 3 do redis.call('SET', KEYS[1] .. i, string.rep('x', 300000))"
            + " end return redis.call('APPEND', KEYS[2], ARGV[1])";

    private static ServerOptions.Builder small(ServerOptions.Builder options) {
        return options.store(
                        StoreOptions.defaults().withMaxValueBytes(512 << 10).withMaxBatchBytes(512 << 10))
                .maxStringBytes(1 << 20);
    }

    private static VarveServer start(Path directory) {
        return VarveServer.start(small(ServerOptions.builder(directory))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
    }

    private static RedisSocket redis(VarveServer server) throws IOException {
        return new RedisSocket(requireNonNull(server.respAddress()).getPort());
    }

    /** Returns each put as its key, its number of x, and the rest of its value. */
    private static List<String> puts(String line) {
        return PUT.matcher(line)
                .results()
                .map(put -> put.group(1) + " " + put.group(2).length() + put.group(3))
                .toList();
    }

    private static String revision(String line) {
        return line.split("\"", 5)[3];
    }

    private static void assertEndsBefore(WatchClient watch, String write) throws IOException {
        assertThatThrownBy(watch::write)
                .hasMessageContainingAll("\"compacted\",\"oldest\":\"" + revision(write) + '"', "large=size");
        assertThat(watch.line()).isNull();
    }

    private static void checkWatches(InetSocketAddress http, RedisSocket redis, Supplier<Stream<Store>> stores)
            throws IOException {
        redis.call("DEL", "a", "z");
        try (WatchClient values = new WatchClient(http, "");
                WatchClient sizes = new WatchClient(http, "?large=size")) {
            String start = revision(requireNonNull(sizes.line()));
            redis.call("SETRANGE", "z", "0", LONG);
            String first = sizes.write();
            assertThat(first).endsWith("[{\"put\":{\"key\":\"z\",\"type\":\"string\",\"size\":70000}}]}");
            assertThat(puts(values.write())).containsExactly("z 70000");

            redis.call(
                    "EVAL",
                    "redis.call('SETRANGE', 'a', 0, ARGV[1]) redis.call('SETRANGE', 'z', 69999, 'b')",
                    "2",
                    "a",
                    "z",
                    LONG);
            String second = sizes.write();
            assertThat(puts(values.write())).containsExactly("a 70000", "z 69999b");
            try (WatchClient late = new WatchClient(http, "?after=" + start)) {
                assertThat(puts(late.write())).containsExactly("z 70000");
            }
            forgetEdits(stores);
            try (WatchClient late = new WatchClient(http, "?after=" + start);
                    WatchClient modest = new WatchClient(http, "?large=auto&after=" + start)) {
                assertEndsBefore(late, first);
                assertThat(modest.write()).isEqualTo(first);
                assertThat(puts(modest.write())).containsExactly("a 70000", "z 69999b");
            }

            assertThat(redis.call("EVAL", LARGE_WRITE, "2", "y", "z", "c")).isEqualTo(":70001");
            String third = sizes.write();
            assertThat(puts(values.write())).containsExactly("y1 300000", "y2 300000", "y3 300000", "z 69999bc");

            // Each string is within the value limit, but not both.
            String more = "d".repeat(230_000);
            redis.call("EVAL", "for i = 1, 2 do redis.call('APPEND', KEYS[i], ARGV[1]) end", "2", "a", "z", more);
            String fourth = sizes.write();
            assertThat(puts(values.write())).containsExactly("a 70000" + more, "z 69999bc" + more);

            redis.call("SETRANGE", "z", "600000", "e");
            String fifth = sizes.write();
            assertEndsBefore(values, fifth);
            forgetEdits(stores);
            try (WatchClient late = new WatchClient(http, "?after=" + revision(second));
                    WatchClient later = new WatchClient(http, "?after=" + revision(third));
                    WatchClient modest = new WatchClient(http, "?large=auto&after=" + revision(fourth))) {
                assertEndsBefore(late, third);
                assertEndsBefore(later, fourth);
                assertThat(modest.write()).isEqualTo(fifth);
            }
            try (WatchClient late = new WatchClient(http, "?large=size&after=" + start)) {
                assertThat(List.of(late.write(), late.write())).containsExactly(first, second);
            }
        }
    }

    private static void forgetEdits(Supplier<Stream<Store>> stores) {
        stores.get().forEach(store -> store.state().editHistory().giveUpBefore(store.revision() + 1));
    }

    private static void merge(Store store) {
        try {
            store.state().flush();
            store.state().awaitMerged();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Stream<Store> stores(ShardedCluster cluster) {
        return cluster.nodes().stream()
                .flatMap(node -> Stream.concat(
                        Stream.of(cluster.server(node).store()),
                        cluster.host(node).replicas().stream().map(ShardReplica::store)));
    }

    /** Edits, replaces and deletes two strings, and returns what a watch must report for each write. */
    private static List<List<String>> editFast(RedisSocket redis, int writes) throws IOException {
        List<List<String>> expected = new ArrayList<>();
        Map<String, String> tails = new TreeMap<>();
        for (int i = 0; i < writes; i++) {
            String key = i % 3 == 0 ? "a" : "z";
            if (!tails.containsKey(key) || i % 37 == 0) {
                redis.call("SET", key, LONG.repeat(4));
                tails.put(key, "");
            } else if (i % 41 == 0) {
                redis.call("DEL", key);
                tails.remove(key);
            } else if (i % 10 == 0 && tails.size() == 2) { // Together they exceed the value limit.
                redis.call("EVAL", "for i = 1, 2 do redis.call('APPEND', KEYS[i], 'both') end", "2", "a", "z");
                tails.replaceAll((_, tail) -> tail + "both");
                expected.add(List.of("a 280000" + tails.get("a"), "z 280000" + tails.get("z")));
                continue;
            } else {
                redis.call("APPEND", key, "-" + i);
                tails.merge(key, "-" + i, String::concat);
            }
            expected.add(tails.containsKey(key) ? List.of(key + " 280000" + tails.get(key)) : List.of());
        }
        return expected;
    }

    /** The socket holds only some of the lines, so the watch reads most values after tables have been merged. */
    private static void checkFastEdits(
            InetSocketAddress http, RedisSocket redis, Supplier<Stream<Store>> stores, Runnable meanwhile)
            throws IOException {
        try (WatchClient watch = new WatchClient(http, "")) {
            assertThat(watch.line()).contains("revision");
            List<List<String>> expected = editFast(redis, 85);
            redis.call("DEL", "a", "z");
            stores.get().forEach(WatchLargeStringsTest::merge);
            meanwhile.run();
            for (List<String> write : expected) {
                assertThat(puts(watch.write())).isEqualTo(write);
            }
        }
    }

    @Test
    void aWatchGetsEveryValueHoweverFastTheEditsCome(@TempDir Path directory) throws IOException {
        try (VarveServer server = start(directory);
                RedisSocket redis = redis(server)) {
            checkFastEdits(server.httpAddress(), redis, () -> Stream.of(server.store()), () -> {});
        }
    }

    @Test
    @Tag("proof")
    void soDoesAWatchOnAFollowerAndOneThatLosesAReplicaAfterAPause(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, WatchLargeStringsTest::small)) {
            cluster.startAll();
            try (RedisSocket redis = cluster.redis("a")) {
                String follower = cluster.leader(0).equals("a") ? "b" : "a";
                checkFastEdits(cluster.http(follower), redis, () -> stores(cluster), () -> {});
                cluster.enable();
                checkFastEdits(cluster.http(follower), redis, () -> stores(cluster), () -> cluster.split("m"));
                int shard = cluster.shardOf("z");
                checkFastEdits(cluster.http(cluster.without(shard)), redis, () -> stores(cluster), () -> {
                    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(13); // Edits that nobody holds are gone.
                    ShardedCluster.until("the pause ends", () -> System.nanoTime() - end > 0);
                    writeAndMerge(redis, cluster);
                    cluster.stop(cluster.nodesOf(shard).getLast());
                });
            }
        }
    }

    private static void writeAndMerge(RedisSocket redis, ShardedCluster cluster) {
        for (int i = 0; i < 9; i++) {
            assertThatCode(() -> redis.call("MSET", "b", "1", "y", "1")).doesNotThrowAnyException();
            stores(cluster).forEach(WatchLargeStringsTest::merge);
        }
    }

    @Test
    void aWatchHasTheValueOrTheSizeOrEndsBetweenLines(@TempDir Path directory) throws IOException {
        try (VarveServer server = start(directory);
                RedisSocket redis = redis(server);
                WatchClient refused = new WatchClient(server.httpAddress(), "?large=true")) {
            assertThat(refused.status()).isEqualTo(400);
            checkWatches(server.httpAddress(), redis, () -> Stream.of(server.store()));
        }
    }

    @Test
    @Tag("proof")
    void theSameHoldsOnFollowersAndAcrossShards(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, WatchLargeStringsTest::small)) {
            cluster.startAll();
            try (RedisSocket redis = cluster.redis("a")) {
                checkWatches(cluster.http(cluster.leader(0).equals("a") ? "b" : "a"), redis, () -> stores(cluster));
                cluster.enable();
                cluster.split("m");
                checkWatches(cluster.http(cluster.leader(cluster.shardOf("z"))), redis, () -> stores(cluster));
                checkWatches(cluster.http(cluster.without(cluster.shardOf("z"))), redis, () -> stores(cluster));
            }
        }
    }

    @Test
    void anEditReachesCachesSubscribersAndTransactions(@TempDir Path directory) throws IOException {
        try (VarveServer server = start(directory);
                RedisSocket writer = redis(server);
                RedisSocket cache = redis(server);
                RedisSocket subscriber = redis(server)) {
            writer.call("SETRANGE", "k", "0", LONG);
            writer.call("CONFIG", "SET", "notify-keyspace-events", "K$");
            subscriber.call("SUBSCRIBE", "__keyspace@0__:k");
            cache.call("HELLO", "3");
            cache.call("CLIENT", "TRACKING", "ON");
            cache.call("GETBIT", "k", "0");
            writer.call("WATCH", "k");

            writer.call("SETBIT", "k", "0", "1");

            assertThat(subscriber.reply()).contains("setbit");
            assertThat(cache.reply()).contains("invalidate");
            writer.call("MULTI");
            writer.call("DEL", "k");
            writer.call("EXEC");
            assertThat(writer.call("STRLEN", "k")).isEqualTo(":70000");
            assertThat(writer.call("BLPOP", "k", "0")).startsWith("-WRONGTYPE");
        }
    }
}
