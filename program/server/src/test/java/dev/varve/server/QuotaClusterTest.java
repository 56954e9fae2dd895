package dev.varve.server;

import static dev.varve.server.QuotaClient.MIB;
import static dev.varve.server.QuotaClient.keys;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.QuotaList;
import dev.varve.storage.log.ClusterClock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Quotas through the life of a cluster: an upgrade, a failover, shards, a split and a move. */
@Tag("proof")
@Timeout(300)
class QuotaClusterTest {

    private ShardedCluster cluster;

    /** The number of the next key of the cache. */
    private int next;

    @BeforeEach
    void create(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 4, options -> options);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    private void on(String node, Consumer<QuotaClient> action) throws IOException {
        try (QuotaClient client = new QuotaClient(cluster.server(node))) {
            action.accept(client);
        }
    }

    private String other(String... nodes) {
        return cluster.nodes().stream()
                .filter(node -> !List.of(nodes).contains(node))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void quotasHoldOnEveryNodeWhateverHappens() throws IOException {
        cluster.startAll();

        String leader = cluster.leader(0);
        String follower = other(leader);
        on(follower, client -> {
            // Unlike a plain RPUSH, the script can be repeated after an unknown outcome.
            client.call("EVAL", "redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], 'a', 'b')", "1", "queue");
            client.set("c/", 2 * MIB, "evict");
            client.set("t/", MIB, "refuse");
            assertThat(client.fill(keys("t/", 0, 2000)).getLast()).startsWith("-OOM");
        });
        checkCache(follower, leader);

        cluster.stop(leader);
        checkRefusal(follower);
        checkCache(other(leader, cluster.leader(0)), follower);
        cluster.start(leader);
        cluster.awaitReady(leader);

        cluster.enable();
        cluster.split("c/m");
        int tenant = cluster.split("t/100500");
        for (String node : cluster.nodes()) {
            checkRefusal(node);
        }
        checkCache(cluster.without(cluster.shardOf("c/a")), "a");

        int cache = cluster.shardOf("c/z");
        cluster.move(cache, cluster.leader(cache), cluster.without(cache));
        checkCache("b", "c");
        checkOldestShardLosesAll();

        on(cluster.without(tenant), client -> {
            assertThat(client.http("DELETE /v1/keys?prefix=t/1005").status()).isLessThan(300);
            client.await("t/", quota -> quota.usedBytes() == client.du("t/"));
            assertThat(client.http("DELETE /v1/keys?prefix=t/").status()).isLessThan(300);
            ShardedCluster.until(
                    "a write passes",
                    () -> client.call("MSET", "a", "1", "t/z", "1").equals("+OK"));
            client.await("t/", quota -> quota.usedBytes() == 4);
            assertThat(client.call("LRANGE", "queue", "0", "-1")).isEqualTo("*2 $1 a $1 b");
        });
    }

    @Test
    void aLeaderThatIsCutOffFromTheRootEvictsNothingAfterTheRemovalOfTheQuota() throws IOException {
        cluster.startSharded();
        int shard = cluster.shardOf("c/");
        String cutOff = cluster.nodesOf(shard).stream()
                .filter(node -> !node.equals(cluster.leader(0)))
                .findFirst()
                .orElseThrow();
        cluster.transfer(shard, cutOff);
        on(cutOff, client -> client.set("c/", MIB, "evict"));
        for (String node : cluster.nodes()) {
            on(node, client -> client.await("c/", _ -> true));
        }
        Objects.requireNonNull(cluster.host(cutOff).replica(0)).transport().close();
        on(other(cutOff), client -> {
            ShardedCluster.until("the root has removed the quota", () -> {
                client.http("DELETE /v1/quotas?prefix=c/&timeout=1s", ""); // The shard cannot confirm it.
                return QuotaList.parse(client.http("GET /v1/quotas").text())
                        .quotas()
                        .isEmpty();
            });
        });

        try (QuotaClient client = new QuotaClient(cluster.server(cutOff))) {
            List<String> lasting = new ArrayList<>();
            for (String key : keys("c/", 0, 60)) { // The leader lets the writers wait beyond its old limit.
                if (client.http("PUT /v1/key?timeout=3s&key=" + key, "v".repeat(100_000))
                                .status()
                        >= 300) {
                    break;
                }
                lasting.add(key);
            }
            assertThat(lasting).hasSizeGreaterThan(11);
            assertThat(client.present("c/", lasting)).isEqualTo(lasting.size());
        }
    }

    @Test
    void keysWithoutADeadlineInOneShardPushOutTheCacheInAnother() throws IOException {
        cluster.startSharded("c/p");
        cluster.transfer(
                cluster.shardOf("c/page"),
                cluster.nodesOf(cluster.shardOf("c/page")).stream()
                        .filter(node -> !node.equals(cluster.leader(cluster.shardOf("c/order"))))
                        .findFirst()
                        .orElseThrow());
        on("a", client -> {
            client.fill(keys("c/order", 0, 1000));
            client.set("c/", 2 * MIB, "evict-expiring");
            assertThat(client.fillExpiring(keys("c/page", 0, 3000))).containsOnly("+OK");
            assertThat(client.awaitEviction("c/")).isGreaterThan(14L * MIB / 10);
            assertThat(client.fill(keys("c/order", 1000, 4000)).getLast()).startsWith("-OOM");
        });
        for (String node : cluster.nodes()) {
            on(node, client -> {
                client.await("c/", quota -> quota.refusesNow() && quota.usedBytes() == client.du("c/order"));
                ShardedCluster.until(
                        "the shard of the cache refuses",
                        () -> client.fillExpiring(List.of("c/page")).getFirst().startsWith("-OOM"));
                assertThat(client.present("c/order", keys("c/order", 0, 2000))).isEqualTo(2000);
            });
        }
    }

    /** The time of a follower lags by the delay of the root's last entry, and the next entry may take ten seconds. */
    @Test
    void readsProtectTheirKeysOnANodeWhoseTimeLags() throws IOException {
        cluster.startSharded();
        String reader = cluster.nodesOf(cluster.shardOf("c/")).stream()
                .filter(node -> !node.equals(cluster.leader(0)))
                .findFirst()
                .orElseThrow();
        List<String> hot = fresh(100);
        on(reader, client -> {
            client.set("c/", 2 * MIB, "evict");
            Stream.of(hot, fresh(1700)).forEach(client::fill);
            client.await("c/", _ -> true);
            ClusterClock leading = rootClock(cluster.leader(0));
            for (String key : hot) {
                rootClock(reader).logged(leading.micros() - TimeUnit.MINUTES.toMicros(1));
                client.call("GET", key);
            }
            rootClock(reader).logged(leading.micros());
            client.fill(fresh(600));
            client.awaitEviction("c/");
            assertThat(client.present("c/", hot)).isEqualTo(100);
        });
    }

    private ClusterClock rootClock(String node) {
        return Objects.requireNonNull(cluster.host(node).replica(0))
                .store()
                .state()
                .log()
                .clock();
    }

    /** A write whose home is another shard is refused too, and leaves nothing. */
    private void checkRefusal(String node) throws IOException {
        on(node, client -> {
            client.await("t/", quota -> quota.usedBytes() == client.du("t/"));
            assertThat(client.call("SET", "t/new", "1")).startsWith("-OOM");
            assertThat(client.call("MSET", "b", "1", "t/new", "1")).startsWith("-OOM");
            assertThat(client.http("PUT /v1/key?key=t/new").status()).isEqualTo(507);
            assertThat(client.call("EXISTS", "b", "t/new")).isEqualTo(":0");
        });
    }

    /** Returns new keys, which alternate between the shards of the cache. */
    private List<String> fresh(int count) {
        next += count;
        return IntStream.range(next - count, next)
                .mapToObj(i -> (i % 2 == 0 ? "c/a" : "c/z") + (100_000 + i))
                .toList();
    }

    /** The reads of one node protect keys from the writes through another one. */
    private void checkCache(String reader, String writer) throws IOException {
        List<String> hot = fresh(100);
        List<String> cold = fresh(300);
        on(writer, client -> {
            assertThat(client.http("DELETE /v1/keys?prefix=c/").status()).isLessThan(300);
            Stream.of(hot, cold, fresh(1400)).forEach(client::fill);
        });
        on(reader, client -> hot.forEach(key -> client.call("GET", key)));
        on(writer, client -> {
            assertThat(client.fill(fresh(1200))).containsOnly("+OK");
            assertThat(client.awaitEviction("c/")).isGreaterThan(14L * MIB / 10);
            assertThat(client.present("c/", hot)).isEqualTo(100);
            assertThat(client.present("c/", cold)).isLessThan(100);
        });
    }

    /** Keys that are ordered by time are all written in one shard, and must push out those of the other. */
    private void checkOldestShardLosesAll() throws IOException {
        on("d", client -> {
            assertThat(client.fill(keys("c/zz", 0, 5000))).containsOnly("+OK");
            assertThat(client.awaitEviction("c/")).isGreaterThan(14L * MIB / 10);
            // A shard may keep its oldest keys if the others have already made room: 5 % of the limit, and a key.
            assertThat(client.du("c/a")).isLessThan(MIB / 10 + 2048);
            assertThat(client.present("c/zz", keys("c/zz", 4000, 5000))).isEqualTo(1000);
        });
    }
}
