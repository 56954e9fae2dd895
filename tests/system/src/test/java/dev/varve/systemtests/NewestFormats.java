package dev.varve.systemtests;

import static dev.varve.systemtests.RedisContents.call;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;

/** Writes that a released store must take after its upgrade. A new stored format gets a write and a check here. */
final class NewestFormats {

    /** The prefix of their keys. */
    static final String PREFIX = "newest/";

    private static final String TEN_YEARS = "315360000";

    /** An edit at this offset stores a string in chunks. */
    private static final int OFFSET = 300_000;

    private NewestFormats() {}

    /** Returns the level that a node reports. */
    static int level(VarveClient admin) {
        return Objects.requireNonNull(
                ClusterStatus.parse(ToolClient.of(admin).page("/v1/cluster").text())
                        .level());
    }

    static void awaitHighestLevel(ServerProcess server, VarveClient admin) {
        server.await("the highest level", Duration.ofMillis(50), () -> level(admin) == ClusterLevel.HIGHEST);
    }

    /** Waits until each replica of each shard has the highest level. No route shows that, so this reads the files. */
    static void awaitHighestLevel(Path nodes, ShardStatus status) {
        for (ShardStatus.Shard shard : status.shards()) {
            for (ShardStatus.Replica replica : shard.replicas()) {
                Path store = nodes.resolve(replica.node() + "/data/shards/" + shard.id());
                Eventually.until("the highest level in " + store, () -> {
                    try {
                        return ReleasedArchive.level(store) == ClusterLevel.HIGHEST;
                    } catch (NoSuchFileException replaced) {
                        return false;
                    }
                });
            }
        }
    }

    /** Several calls have the result of one. */
    static void write(RedisConnection redis) throws IOException {
        call(redis, "MSETEX", "1", PREFIX + "dated", "value", "EX", TEN_YEARS);
        call(redis, "HSETEX", PREFIX + "hash", "EX", TEN_YEARS, "FIELDS", "1", "field", "value");
        call(redis, "SETRANGE", PREFIX + "chunked", Integer.toString(OFFSET), "end");
    }

    static void check(RedisConnection redis) throws IOException {
        assertThat(redis.call("GET", PREFIX + "dated")).isEqualTo("\"value\"");
        assertThat(redis.call("TTL", PREFIX + "dated")).matches(":\\d{9}");
        assertThat(redis.call("HGETALL", PREFIX + "hash")).isEqualTo("[\"field\", \"value\"]");
        assertThat(redis.call("HTTL", PREFIX + "hash", "FIELDS", "1", "field")).matches("\\[:\\d{9}]");
        assertThat(redis.call("GETRANGE", PREFIX + "chunked", Integer.toString(OFFSET), "-1"))
                .isEqualTo("\"end\"");
    }
}
