package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoreStats;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two shards on three nodes that fall behind. Shard 2 begins at "m". */
@Tag("proof")
@Timeout(300)
@SuppressWarnings("NullAway.Init")
class ShardedThrottleTest {

    private static final String VALUE = "v".repeat(128 << 10);
    private static final int WRITES_MAX = 1000;

    private final ShardDisks disks = new ShardDisks();
    private ShardedCluster cluster;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        StoreOptions sizes = StoreOptions.defaults().withSegmentBytes(1 << 20).withCheckpoint(256 << 10, 100_000);
        cluster = new ShardedCluster(directory, 3, options -> options.store(sizes), 1 << 20);
        cluster.setEnvironments(_ -> disks.environment());
        cluster.startSharded("m");
        assertThat(cluster.call("a", "POST /v1/shards/balancer?paused=true", null, "")
                        .status())
                .isEqualTo(204);
    }

    @AfterEach
    void stop() {
        disks.release();
        cluster.close();
    }

    private Store storeOfShard2(String node) {
        return requireNonNull(cluster.host(node).replica(2)).store();
    }

    private long delayNanosOfShard2() {
        return cluster.nodes().stream()
                .mapToLong(node -> {
                    StoreStats stats = storeOfShard2(node).stats();
                    return stats.mergeDelayNanos()
                            + stats.spaceDelayNanos()
                            + requireNonNull(cluster.host(node).replica(2)).replicaDelayNanos();
                })
                .sum();
    }

    @Test
    void aShardSlowsWritesWhoseHomeIsAnotherShard() throws IOException {
        disks.holdMerges();
        try (RedisSocket redis = cluster.redis("a")) {
            for (int i = 0; delayNanosOfShard2() == 0; i++) {
                assertThat(i).as("writes without a delay").isLessThan(WRITES_MAX);
                assertThat(redis.call("MSET", "apple", "1", "tomato" + i % 4, VALUE))
                        .isEqualTo("+OK");
            }
        }
    }

    @Test
    void theDoctorReportsAReplicaThatCopiesItsShardAgain() throws IOException {
        cluster.transfer(2, "a");
        for (int copies = 0; !findings().contains("repeated-copies"); copies++) {
            assertThat(copies).as("copies; a new leader counts from 0").isLessThan(5);
            long last = storeOfShard2("c").state().log().lastIndex();
            cluster.stop("c");
            outrun(last);
            cluster.start("c");
            long revision = storeOfShard2("a").revision();
            ShardedCluster.until("c has caught up", () -> {
                var replica = cluster.host("c").replica(2);
                return replica != null && replica.isServing() && replica.store().revision() >= revision;
            });
        }
        assertThat(findings()).contains("c has begun 2 copies of the files of shard 2 on ");
    }

    /** Writes until no log has the entries after an index. */
    private void outrun(long index) throws IOException {
        try (RedisSocket redis = cluster.redis("a")) {
            for (String node : List.of("a", "b")) {
                while (storeOfShard2(node).state().log().firstIndex() <= index + 16) {
                    assertThat(redis.call("SET", "tomato", VALUE)).isEqualTo("+OK");
                }
            }
        }
    }

    private String findings() throws IOException {
        return cluster.call("a", "GET /v1/admin/findings", null, "").text();
    }
}
