package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pages behind many keys that have expired, and are not deleted yet. */
@Tag("proof")
@Timeout(240)
class ShardedExpiredKeysTest {

    private static final int PAUSES = 3;
    private static final int EXPIRED_KEYS = PAUSES * StoredCursor.PAUSE_KEYS + 100;
    private static final int PIPELINE = 500;

    /** The ways to send a {@code SCAN}. The last word is followed by the cursor. */
    private static final List<String> PLAIN = List.of("SCAN");

    private static final List<String> IN_READ = List.of("EVAL_RO", "return redis.call('SCAN', ARGV[1])", "0");
    private static final List<String> IN_WRITE =
            List.of("EVAL", "redis.call('SET', KEYS[1], 'v') return redis.call('SCAN', ARGV[1])", "1", "a");
    private static final List<String> IN_WRITE_OF_THE_SHARD =
            List.of("EVAL", "redis.call('SET', KEYS[1], 'v') return redis.call('SCAN', ARGV[1])", "1", "z");

    private static final List<List<String>> SCANS = List.of(PLAIN, IN_READ, IN_WRITE_OF_THE_SHARD);

    private static ShardedCluster cluster(Path directory, int nodes, int level) throws IOException {
        return new ShardedCluster(
                directory,
                nodes,
                options -> options.store(StoreOptions.defaults().withMaxLevel(level)));
    }

    @Test
    void pagesPauseWithoutShards(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = cluster(directory, 1, ClusterLevel.HIGHEST)) {
            cluster.startAll();
            ((ShardReplica) cluster.server("a").served().replica())
                    .requests()
                    .expiry()
                    .close();
            fill(cluster);

            assertPages(cluster, "a", PAUSES + 1);
        }
    }

    @Test
    void pagesPauseInAShardOfAnyNode(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster =
                cluster(directory, 4, ClusterLevel.HIGHEST).startSharded("m")) {
            int shard = stopExpiry(cluster);
            fill(cluster);

            assertPages(cluster, cluster.leader(shard), PAUSES + 1);
            assertPages(cluster, cluster.without(shard), PAUSES + 1);
            try (RedisSocket redis = cluster.redis("a")) { // The lock of another home deletes the expired keys.
                assertThat(pages(redis, IN_WRITE).stream().flatMap(List::stream))
                        .containsExactly("a", "n", "z");
            }
        }
    }

    @Test
    void noPauseGoesToAnotherNodeAtLevelNine(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster =
                cluster(directory, 4, ClusterLevel.VERSION_0_7 - 1).startSharded("m")) {
            int shard = stopExpiry(cluster);
            fill(cluster);

            try (RedisSocket redis = cluster.redis(cluster.without(shard))) {
                assertThat(pages(redis, PLAIN)).containsExactly(List.of("a", "n", "z"));
                assertThat(pages(redis, IN_WRITE)).containsExactly(List.of("a", "n", "z"));
            }
        }
    }

    /** Returns the shard that will have the expired keys. */
    private static int stopExpiry(ShardedCluster cluster) {
        int shard = cluster.shardOf("x");
        cluster.nodesOf(shard).forEach(node -> {
            ShardedCluster.until(
                    node + " has its replica", () -> cluster.host(node).replica(shard) != null);
            requireNonNull(cluster.host(node).replica(shard))
                    .requests()
                    .expiry()
                    .close();
        });
        return shard;
    }

    private static void fill(ShardedCluster cluster) throws IOException {
        try (RedisSocket redis = cluster.redis("a")) {
            assertThat(redis.call("MSET", "a", "v", "n", "v", "z", "v")).isEqualTo("+OK");
            for (int first = 0; first < EXPIRED_KEYS; first += PIPELINE) {
                List<List<String>> puts = IntStream.range(first, Math.min(EXPIRED_KEYS, first + PIPELINE))
                        .mapToObj(number -> List.of("SET", "x" + number, "v", "PX", "1"))
                        .toList();
                redis.sendAll(puts);
                for (int i = 0; i < puts.size(); i++) {
                    assertThat(redis.reply()).isEqualTo("+OK");
                }
            }
            while (!redis.call("KEYS", "x*").equals("*0")) {
                Thread.onSpinWait();
            }
        }
    }

    private static void assertPages(ShardedCluster cluster, String node, int count) throws IOException {
        try (RedisSocket redis = cluster.redis(node)) {
            for (List<String> scan : SCANS) {
                List<List<String>> pages = pages(redis, scan);
                assertThat(pages).as("%s through %s", scan, node).hasSize(count);
                assertThat(pages.stream().flatMap(List::stream)).containsExactly("a", "n", "z");
            }
            assertThat(redis.call("SCAN", "0", "COUNT", "20000")).isEqualTo("*2 $1 0 *3 $1 a $1 n $1 z");
            assertThat(redis.call("EVAL_RO", "return redis.call('DBSIZE')", "0"))
                    .isEqualTo(":3");
        }
        assertThat(list(cluster, node, "after=n")).isEqualTo("{\"entries\":[{\"key\":\"z\"}],\"next\":null");
        assertThat(list(cluster, node, "limit=2")).endsWith("{\"key\":\"n\"}],\"next\":\"n\"");
        assertThat(list(cluster, node, "limit=2&end=y")).endsWith("{\"key\":\"n\"}],\"next\":null");
        assertThat(list(cluster, node, "limit=2&reverse=true")).contains("[{\"key\":\"z\"},{\"key\":\"n\"}]");
        assertThat(list(cluster, node, "delimiter=x")).contains("[{\"key\":\"a\"},{\"key\":\"n\"},{\"key\":\"z\"}]");
        assertThat(cluster.call(node, "GET /v1/keys?count_only=true", null, "").text())
                .contains("{\"count\":3}");
    }

    /** Returns a listing without its end. */
    private static String list(ShardedCluster cluster, String node, String query) throws IOException {
        return cluster.call(node, "GET /v1/keys?keys_only=true&" + query, null, "")
                .text()
                .replaceFirst("(,\"revision\":\"[^\"]*\")?}\\s*$", "");
    }

    private static List<List<String>> pages(RedisSocket redis, List<String> scan) throws IOException {
        List<List<String>> pages = new ArrayList<>();
        String cursor = "0";
        do {
            List<String> command = new ArrayList<>(scan);
            command.add(cursor);
            List<String> reply =
                    List.of(redis.call(command.toArray(String[]::new)).split(" "));
            assertThat(reply).startsWith("*2");
            cursor = reply.get(2);
            pages.add(
                    reply.stream().skip(4).filter(word -> word.charAt(0) != '$').toList());
        } while (!cursor.equals("0"));
        return pages;
    }
}
