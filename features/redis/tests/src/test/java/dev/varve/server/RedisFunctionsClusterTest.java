package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.RespOptions;
import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Functions, tracking and {@code --resp-cluster} on all nodes: without shards, with them, and after a failover. */
@Tag("proof")
@Timeout(300)
class RedisFunctionsClusterTest {

    private ShardedCluster cluster;
    private int version;

    @BeforeEach
    void create(@TempDir Path directory) throws IOException {
        RespOptions asCluster = new RespOptions(null, "varve", 16, Duration.ofSeconds(30), 0, true);
        cluster = new ShardedCluster(directory, 4, options -> options.respOptions(asCluster));
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    @Test
    void everyNodeKnowsTheLibrariesTheChangesAndTheMaster() throws IOException {
        cluster.startAll();
        List<String> all = cluster.nodes();
        String follower = cluster.leader(0).equals("a") ? "b" : "a";
        load(follower);
        check(all);

        checkTracking(follower, () -> {});

        checkTracking(follower, cluster::enable);
        checkTracking(follower, () -> cluster.split("m"));
        int second = cluster.shardOf("z");
        checkTracking(cluster.without(second), () -> {});
        check(all);
        load(cluster.without(second));
        check(all);

        String lost = cluster.leader(0);
        List<String> others = all.stream().filter(node -> !node.equals(lost)).toList();
        cluster.stop(lost);
        load(others.getFirst());
        check(others);
        cluster.start(lost);
        cluster.awaitReady(lost);
        assertThat(call(lost, "FUNCTION", "LIST", "WITHCODE")).contains("return " + version);
        check(all);
    }

    private void load(String node) {
        String code = """
                #!lua name=pair
                redis.register_function('set', function(keys, args)
                    redis.call('mset', keys[1], args[1], keys[2], args[1]) return %d end)
                redis.register_function{function_name='get', flags={'no-writes'},
                    callback=function(keys) return redis.call('mget', keys[1], keys[2]) end}
                """.formatted(++version);
        assertThat(call(node, "FUNCTION", "LOAD", "REPLACE", code)).isEqualTo("pair");
    }

    private void check(List<String> nodes) {
        for (String node : nodes) {
            // A load does not wait for a shard that takes more than two seconds.
            ShardedCluster.until(
                    node + " calls the last version",
                    () -> call(node, "FCALL", "set", "2", "a", "z", node).equals(":" + version));
            assertThat(call(node, "FCALL", "get", "2", "z", "a")).isEqualTo("*2 " + node + " " + node);
            assertThat(call(node, "FCALL_RO", "get", "2", "z", "z")).isEqualTo("*2 " + node + " " + node);
            ShardedCluster.until(node + " names the leader first, and then the running nodes", () -> {
                String start = "*1 *" + (2 + nodes.size()) + " :0 :16383 *4 127.0.0.1 :";
                return call(node, "CLUSTER", "SLOTS").startsWith(start + cluster.resp(cluster.leader(0)) + " ");
            });
            assertThat(call(node, "CLUSTER", "NODES"))
                    .containsOnlyOnce("myself")
                    .containsOnlyOnce("master");
        }
    }

    /** A write through another node invalidates, also after a change of the shards. */
    private void checkTracking(String node, Runnable meanwhile) throws IOException {
        try (RedisSocket client = cluster.redis(node)) {
            client.call("HELLO", "3");
            assertThat(client.call("CLIENT", "TRACKING", "ON")).isEqualTo("+OK");
            assertThat(client.call("MGET", "a", "z")).startsWith("*2 ");
            meanwhile.run();
            call(node.equals("c") ? "d" : "c", "MSET", "a", "1", "z", "1");

            assertThat(List.of(client.reply(), client.reply()))
                    .containsExactlyInAnyOrder(">2 $10 invalidate *1 $1 a", ">2 $10 invalidate *1 $1 z");
        }
    }

    /** Repeats a command during an election. */
    private String call(String node, String... command) {
        List<String> replies = new ArrayList<>();
        ShardedCluster.until(node + " answers " + command[0], () -> {
            try (RedisSocket client = cluster.redis(node)) {
                replies.add(client.call(command).replaceAll("\\$\\d+ ?", ""));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return !replies.getLast().matches("-(LOADING|UNKNOWN) .*");
        });
        return replies.getLast();
    }
}
