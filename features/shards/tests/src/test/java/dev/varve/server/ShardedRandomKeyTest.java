package dev.varve.server;

import static dev.varve.server.RandomKeyDraws.IN_READ;
import static dev.varve.server.RandomKeyDraws.IN_WRITE;
import static dev.varve.server.RandomKeyDraws.PLAIN;
import static dev.varve.server.RandomKeyDraws.assertFair;
import static dev.varve.server.RandomKeyDraws.awaitCount;
import static dev.varve.server.RandomKeyDraws.fill;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.NewSecret;
import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code RANDOMKEY} through a node that lacks the last of two shards. */
@Tag("proof")
@Timeout(240)
class ShardedRandomKeyTest {

    @Test
    void eachUserDrawsItsPrefixesAsOftenAsTheyHaveKeys(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 4, "m");
                RedisSocket redis = cluster.redis(cluster.without(cluster.shardOf("z")))) {
            Map<String, Integer> keys = Map.of("a", 11_000, "b", 11_000, "n", 4000, "z", 8000);
            fill(redis, keys);
            awaitCount(redis, "z");
            assertFair(redis, PLAIN, keys);

            String rights = "{\"rights\":[{\"write\":\"b:\"},{\"read\":\"b:\"},{\"read\":\"z:\"}]}";
            assertThat(cluster.call("a", "PUT /v1/users/app", null, rights).status())
                    .isLessThan(300);
            String secret = NewSecret.parse(cluster.call("a", "POST /v1/users/app/secrets", null, "")
                            .text())
                    .secret();
            assertThat(redis.call("AUTH", "app", secret)).isEqualTo("+OK");
            awaitCount(redis, "z");
            for (String[] command : List.of(PLAIN, IN_READ, IN_WRITE)) {
                assertFair(redis, command, Map.of("b", 11_000, "z", 8000));
            }
        }
    }
}
