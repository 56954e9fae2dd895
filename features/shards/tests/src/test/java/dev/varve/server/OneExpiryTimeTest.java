package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.ClusterClock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The clock of one shard passes a deadline, and that of the other one does not. A request judges both by one time. */
@Tag("proof")
@Timeout(240)
class OneExpiryTimeTest {

    private static final long HOUR_MICROS = 3_600_000_000L;

    /** Each request, with its reply if the keys "a" and "z" and the fields "brief" have expired. */
    private static final List<List<String>> REQUESTS = List.of(
            List.of("EXISTS,a,z", ":0"),
            List.of("KEYS,?", "*0"),
            List.of("SCAN,0,MATCH,?", "*2 $1 0 *0"),
            List.of("DBSIZE", ":3"),
            List.of("EVAL_RO,return redis.call('HLEN', 'ah') + redis.call('HLEN', 'zh'),2,ah,zh", ":2"),
            List.of("EVAL_RO,return #redis.call('KEYS', '?'),0", ":0"),
            List.of("DEL,a,z", ":0"),
            List.of(write("redis.call('HLEN', 'ah') + redis.call('HLEN', 'zh')") + ",3,aw,ah,zh", ":2"),
            List.of(write("#redis.call('KEYS', '?')") + ",1,aw", ":0"),
            List.of(write("redis.call('EXISTS', 'a', 'z')") + ",1,aw", ":0"));

    private static String write(String result) {
        return "EVAL,redis.call('SET', KEYS[1], 1) return " + result;
    }

    @Test
    void aRequestJudgesAllShardsByTheLatestTime(@TempDir Path directory) throws IOException {
        Environment system = Environment.system();
        StoppedTime time = new StoppedTime();
        SoftAssertions softly = new SoftAssertions();
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, options -> options)) {
            cluster.setEnvironments(_ -> new Environment(system.files(), time, system.wallClock(), system.random()));
            cluster.startSharded("m");
            for (String ahead : List.of("a", "z")) {
                String node = cluster.without(cluster.shardOf("z"));
                try (RedisSocket redis = cluster.redis(node)) {
                    for (List<String> request : REQUESTS) {
                        passDeadline(cluster, redis, ahead);
                        softly.assertThat(call(redis, request.getFirst()))
                                .as("%s, with %s ahead", request.getFirst(), ahead)
                                .isEqualTo(request.getLast());
                    }
                    passDeadline(cluster, redis, ahead);
                    softly.assertThat(cluster.call(node, "GET /v1/keys?items=true", null, "")
                                    .text())
                            .contains("lasting")
                            .doesNotContain("brief");
                    for (String key : List.of("a", "z")) { // What a request has missed does not return.
                        softly.assertThat(redis.call("GET", key)).isEqualTo("$-1");
                        softly.assertThat(redis.call("HLEN", key + "h")).isEqualTo(":1");
                    }
                }
            }
        }
        softly.assertAll();
    }

    private static String call(RedisSocket redis, String command) throws IOException {
        return redis.call(command.split(",(?! )", -1));
    }

    /** Gives keys and fields of both shards one deadline, which only the shard of a key passes. */
    private static void passDeadline(ShardedCluster cluster, RedisSocket redis, String ahead) throws IOException {
        long micros = Math.max(clock(cluster, "a").micros(), clock(cluster, "z").micros());
        for (String key : List.of("a", "z")) {
            clock(cluster, key).advance(micros);
            assertThat(redis.call("SET", key, "brief", "EX", "100")).isEqualTo("+OK");
            assertThat(call(redis, "HSETEX," + key + "h,EX,100,FIELDS,1,brief,1"))
                    .isEqualTo(":1");
            redis.call("HSET", key + "h", "lasting", "1");
        }
        redis.call("SET", "aw", "1");
        clock(cluster, ahead).advance(micros + HOUR_MICROS);
        assertThat(redis.call("DEL", ahead)).isEqualTo(":0");
    }

    private static ClusterClock clock(ShardedCluster cluster, String key) {
        int shard = cluster.shardOf(key);
        return requireNonNull(cluster.host(cluster.leader(shard)).replica(shard))
                .store()
                .state()
                .log()
                .clock();
    }
}
