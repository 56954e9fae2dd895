package dev.varve.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The clocks of the nodes differ, and their answers must not. */
@Tag("proof")
@Timeout(120)
class LaggingClockTest {

    private final Map<String, StoppedTime> clocks =
            Map.of("a", new StoppedTime(), "b", new StoppedTime(), "c", new StoppedTime());

    private Environment environment(String node) {
        Environment system = Environment.system();
        return new Environment(system.files(), clock(node), system.wallClock(), system.random());
    }

    private StoppedTime clock(String node) {
        return clocks.getOrDefault(node, new StoppedTime());
    }

    private static String call(RedisSocket redis, String command) throws IOException {
        return redis.call(command.split(" ", -1));
    }

    private void passDeadline(ShardedCluster cluster, RedisSocket leader, RedisSocket follower) throws IOException {
        assertThat(call(leader, "SET key 1 EX 100")).isEqualTo("+OK");
        assertThat(call(leader, "HSETEX hash EX 100 FIELDS 1 field 1")).isEqualTo(":1");
        call(leader, "HSET hash lasting 1");
        assertThat(call(follower, "HLEN hash")).isEqualTo(":2");
        clock(cluster.leader(0)).advance(Duration.ofSeconds(100));
    }

    /** Only the clock of the leader "a" passes the deadlines. */
    @Test
    void aFollowerShowsNoKeyOrFieldThatTheLeaderHasCalledExpired(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.setEnvironments(this::environment);
            cluster.startAll();
            cluster.transfer(0, "a");
            try (RedisSocket leader = cluster.redis("a");
                    RedisSocket follower = cluster.redis("b")) {
                for (List<String> first : List.of(
                        List.of("GET key", "$-1"),
                        List.of("HGET hash field", "$-1"),
                        List.of("HLEN hash", ":1"),
                        List.of("HPERSIST hash FIELDS 1 field", "*1 :-2"))) {
                    passDeadline(cluster, leader, follower);
                    assertThat(call(leader, first.getFirst())).isEqualTo(first.getLast());
                    assertThat(call(follower, "HGET hash field"))
                            .as(first.getFirst())
                            .isEqualTo("$-1");
                    assertThat(call(follower, "GET key")).as(first.getFirst()).isEqualTo("$-1");
                }
                passDeadline(cluster, leader, follower);
                for (String node : List.of("a", "b")) {
                    assertThat(cluster.call(node, "GET /v1/items?key=hash", null, "")
                                    .text())
                            .contains("lasting")
                            .doesNotContain("field");
                }
            }
        }
    }

    /** The long strings fill the sockets, so the server reaches the hash only after its deadline. */
    @Test
    void anExportHasTheFieldsOfItsMomentHoweverLongItTakes(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 1, options -> options)) {
            cluster.setEnvironments(this::environment);
            cluster.startAll();
            try (RedisSocket redis = cluster.redis("a")) {
                for (int i = 0; i < 100; i++) {
                    redis.call("SET", "a" + i, "x".repeat(200_000));
                }
                call(redis, "HSETEX hash EX 100 FIELDS 1 field 1");
                call(redis, "HSET hash lasting 1");
                URI export = URI.create("http://127.0.0.1:" + cluster.http("a").getPort() + "/v1/keys?items=true");
                try (InputStream body = export.toURL().openStream()) {
                    body.readNBytes(1000);
                    clock("a").advance(Duration.ofSeconds(100));
                    assertThat(call(redis, "HLEN hash")).isEqualTo(":1");
                    assertThat(new String(body.readAllBytes(), UTF_8).replace("x", ""))
                            .contains("lasting", "field");
                }
            }
        }
    }

    @Test
    void anExportOfShardsShowsNoFieldThatHasExpiredAtItsMoment(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 4, "m");
                RedisSocket redis = cluster.redis("a")) {
            call(redis, "HSETEX hash EX 1000 FIELDS 1 lasting 1");
            call(redis, "HSETEX hash PX 1 FIELDS 1 field 1");
            while (!call(redis, "HLEN hash").equals(":1")) {
                Thread.onSpinWait();
            }
            assertExportLacksField(cluster, cluster.without(cluster.shardOf("hash")));
            assertExportLacksField(cluster, cluster.leader(cluster.shardOf("hash")));
        }
    }

    private static void assertExportLacksField(ShardedCluster cluster, String node) throws IOException {
        assertThat(cluster.call(node, "GET /v1/keys?items=true", null, "").text())
                .as(node)
                .contains("lasting")
                .doesNotContain("field");
    }

    @Test
    void everyNodeReturnsThePointInTimeThatAClientHasGiven(@TempDir Path directory) throws IOException {
        Instant now = Instant.now();
        Map<String, Integer> aheadMillis = Map.of("a", 0, "b", 40, "c", 70);
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.setEnvironments(node -> new Environment(
                    Environment.system().files(),
                    clock(node),
                    InstantSource.fixed(now.plusMillis(aheadMillis.get(node))),
                    Environment.system().random()));
            cluster.startAll();
            try (RedisSocket redis = cluster.redis("b")) {
                call(redis, "SET key 1 PXAT 4000000000499");
                call(redis, "HSETEX hash PXAT 4000000000499 FIELDS 1 field 1");
            }
            for (String node : cluster.nodes()) {
                String batch = """
                        {"do":[{"put":{"key":"@","value":"1","expires":"2096-10-02T07:06:40.499Z"}},
                          {"put":{"key":"@set","type":"set","items":["1"],"expires":"2096-10-02T07:06:40.499Z"}}]}
                        """;
                assertThat(cluster.call(node, "POST /v1/batch", null, batch.replace("@", node))
                                .text())
                        .contains("results");
            }
            assertPointsInTime(cluster);

            cluster.nodes().forEach(cluster::stop);
            cluster.startAll();
            assertPointsInTime(cluster);
        }
    }

    private static void assertPointsInTime(ShardedCluster cluster) throws IOException {
        for (String node : cluster.nodes()) {
            try (RedisSocket redis = cluster.redis(node)) {
                assertThat(call(redis, "PEXPIRETIME key")).as(node).isEqualTo(":4000000000499");
                assertThat(call(redis, "PEXPIRETIME " + node)).isEqualTo(":4000000000499");
                assertThat(call(redis, "PEXPIRETIME " + node + "set")).isEqualTo(":4000000000499");
                assertThat(call(redis, "EXPIRETIME key")).as(node).isEqualTo(":4000000000");
                assertThat(call(redis, "HPEXPIRETIME hash FIELDS 1 field")).isEqualTo("*1 :4000000000499");
                for (String command : List.of("EVAL", "EVAL_RO")) {
                    assertThat(redis.call(command, "return redis.call('PEXPIRETIME', KEYS[1])", "1", "key"))
                            .as(node)
                            .isEqualTo(":4000000000499");
                }
                assertThat(call(redis, "PEXPIREAT key 4000000000499 GT")).isEqualTo(":0");
            }
        }
    }
}
