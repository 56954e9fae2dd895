package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replies that depend on other nodes than the client's. */
@Tag("proof")
@Timeout(120)
class ShardedRepliesTest {

    @Test
    void waitCountsEarlierWritesToOtherShards(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 4, "g")) {
            String away = cluster.nodesOf(cluster.shardOf("a")).getLast();
            String node = cluster.without(cluster.shardOf("h"));
            cluster.move(cluster.shardOf("h"), away, node);
            try (RedisSocket client = cluster.redis(node)) {
                assertThat(waitAfterWrites(client, "0")).isEqualTo(":2");
                cluster.stop(away);
                assertThat(waitAfterWrites(client, "200"))
                        .as("a replica lacks the first write")
                        .isEqualTo(":1");
            }
        }
    }

    private static String waitAfterWrites(RedisSocket client, String timeout) throws IOException {
        for (String key : List.of("a", "h")) {
            assertThat(callUntilLed(client, "SET", key, "1")).isEqualTo("+OK");
        }
        return client.call("WAIT", "2", timeout);
    }

    /** A shard may be electing its leader. */
    private static String callUntilLed(RedisSocket client, String... words) throws IOException {
        String reply;
        do {
            reply = client.call(words);
        } while (reply.matches("-(LOADING|UNKNOWN).*"));
        return reply;
    }

    @Test
    void aChannelMayHaveTheEmptyAndTheLongestName(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "g");
                RedisSocket client = cluster.redis("a")) {
            for (String channel : List.of("", "x".repeat(4096))) {
                assertThat(callUntilLed(client, "PUBLISH", channel, "m")).isEqualTo(":0");
            }
        }
    }

    @Test
    void aCachingClientOfAnyNodeLearnsOfAnUndeclaredRead(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "g")) {
            for (String node : cluster.nodes()) {
                try (RedisSocket client = cluster.redis(node)) {
                    client.call("HELLO", "3");
                    assertThat(client.call("CLIENT", "TRACKING", "ON")).isEqualTo("+OK");
                    for (String command : List.of("EVAL", "EVAL_RO")) {
                        assertThat(client.call(command, "return redis.call('exists', 'h')", "1", "a"))
                                .isEqualTo(":0");
                        assertThat(client.call("PING"))
                                .as("%s on %s", command, node)
                                .endsWith("invalidate _");
                        assertThat(client.reply()).isEqualTo("+PONG");
                    }
                }
            }
        }
    }
}
