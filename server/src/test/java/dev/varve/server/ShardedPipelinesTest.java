package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Pipelines whose commands alternate between three shards, of which the one in the middle has lost its majority. */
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

            check(client, 6, key -> List.of("SET", key, "1"), "+OK");
            check(client, COMMANDS, key -> List.of("SET", key, "1"), "+OK");
            check(client, COMMANDS, key -> List.of("GET", key), "$1 1");
            check(client, 30, key -> List.of("MSET", "z", "2", key, "2"), "+OK");
        }
    }

    private static void check(RedisSocket client, int count, Function<String, List<String>> command, String reply)
            throws IOException {
        List<String> keys = IntStream.range(0, count)
                .mapToObj(i -> "ahq".charAt(i % 3) + "/" + i)
                .toList();
        client.sendAll(keys.stream().map(command).toList());
        for (String key : keys) {
            assertThat(client.reply())
                    .as("%s", command.apply(key))
                    .startsWith(key.startsWith("h") ? "-LOADING" : reply);
        }
    }
}
