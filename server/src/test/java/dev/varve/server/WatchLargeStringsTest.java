package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.server.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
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
                .maxStringBytes(1 << 20)
                .minLevel(ClusterLevel.VERSION_0_5);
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

    private static void checkWatches(InetSocketAddress http, RedisSocket redis) throws IOException {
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
                assertEndsBefore(late, first);
            }

            assertThat(redis.call("EVAL", LARGE_WRITE, "2", "y", "z", "c")).isEqualTo(":70001");
            String third = sizes.write();
            assertThat(puts(values.write())).containsExactly("y1 300000", "y2 300000", "y3 300000", "z 69999bc");

            // Each string is within the value limit, but not both.
            redis.call("EVAL", "for i = 1, 2 do redis.call('SETRANGE', KEYS[i], 300000, 'd') end", "2", "a", "z");
            assertEndsBefore(values, sizes.write());
            try (WatchClient late = new WatchClient(http, "?after=" + revision(second))) {
                assertEndsBefore(late, third);
            }
            try (WatchClient late = new WatchClient(http, "?large=size&after=" + start)) {
                assertThat(List.of(late.write(), late.write())).containsExactly(first, second);
            }
        }
    }

    @Test
    void aWatchHasTheValueOrTheSizeOrEndsBetweenLines(@TempDir Path directory) throws IOException {
        try (VarveServer server = start(directory);
                RedisSocket redis = redis(server);
                WatchClient refused = new WatchClient(server.httpAddress(), "?large=true")) {
            assertThat(refused.status()).isEqualTo(400);
            checkWatches(server.httpAddress(), redis);
        }
    }

    @Test
    @Tag("proof")
    void theSameHoldsOnFollowersAndAcrossShards(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, WatchLargeStringsTest::small)) {
            cluster.startAll();
            try (RedisSocket redis = cluster.redis("a")) {
                checkWatches(cluster.http(cluster.leader(0).equals("a") ? "b" : "a"), redis);
                cluster.enable();
                cluster.split("m");
                checkWatches(cluster.http(cluster.leader(cluster.shardOf("z"))), redis);
                checkWatches(cluster.http(cluster.without(cluster.shardOf("z"))), redis);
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
