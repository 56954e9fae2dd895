package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.ShardedCluster;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Places, dumps and the deadlines of fields move between two shards. */
@Tag("proof")
class ValuesAcrossShardsTest {

    @Test
    void valuesCrossShardsAndTheirFieldsExpireThere(@TempDir Path directory) throws Exception {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "m");
                RedisSocket redis = RedisComparisonTest.connect(cluster.resp("a"))) {
            assertThat(call(redis, "GEOADD a 10 10 near 20 20 far")).isEqualTo(":2");
            assertThat(call(redis, "GEOSEARCHSTORE z a FROMLONLAT 10 10 BYRADIUS 9 km"))
                    .isEqualTo(":1");
            assertThat(Dumps.copy(redis, "z", redis, "b")).isEqualTo("+OK");
            assertThat(call(redis, "GEORADIUS_RO b 10 10 9 km")).isEqualTo("*1 $4 near");

            call(redis, "MULTI");
            call(redis, "HSETEX c PX 200 FIELDS 1 f 1");
            call(redis, "COPY c y");
            assertThat(call(redis, "EXEC")).isEqualTo("*2 :1 :1");
            for (long end = System.nanoTime() + Duration.ofMinutes(1).toNanos();
                    !call(redis, "EXISTS c y").equals(":0");
                    Thread.sleep(20)) {
                assertThat(end - System.nanoTime())
                        .as("both leaders delete the field")
                        .isPositive();
            }
        }
    }

    private static String call(RedisSocket redis, String command) throws Exception {
        return redis.call(command.split(" ", -1));
    }
}
