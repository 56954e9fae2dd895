package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
@Timeout(300)
class ScriptClusterTest {

    private static final String ADD = "redis.call('sadd', KEYS[1], ARGV[1]) return redis.call('smembers', KEYS[1])";

    @TempDir
    private Path directory;

    @Test
    void belowLevel10AScriptThatAFollowerKnowsRunsUnderEveryLeader() throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        RespOptions patient = new RespOptions(null, "varve", 16, Duration.ofMinutes(1), 4 << 20);
        StoreOptions held = StoreOptions.defaults().withMaxLevel(ClusterLevel.BASE);
        try (HttpCluster cluster = new HttpCluster(
                directory, options -> options.resp(free).respOptions(patient).store(held))) {
            cluster.startAll();
            String leader = cluster.leader("a");
            List<String> followers = new ArrayList<>(HttpCluster.NODES);
            followers.remove(leader);
            try (RedisSocket first = new RedisSocket(cluster.resp(followers.getFirst()));
                    RedisSocket second = new RedisSocket(cluster.resp(followers.getLast()))) {
                // Each follower knows a script that the other lacks, whichever of them leads next.
                String firstName = first.call("SCRIPT", "LOAD", ADD).substring("$40 ".length());
                String secondName = second.call("SCRIPT", "LOAD", ADD + " ").substring("$40 ".length());
                assertThat(second.call("EVALSHA", firstName, "1", "s", "a")).startsWith("-NOSCRIPT ");
                assertThat(settled(first, "EVALSHA", firstName, "1", "s", "a")).isEqualTo("*1 $1 a");
                assertThat(settled(first, "EVAL", "redis.call('del', 's') return ('x'):rep(1e7)", "0"))
                        .contains("--script-memory-limit");

                cluster.stop(leader);

                assertThat(settled(first, "EVALSHA", firstName, "1", "s", "b")).isEqualTo("*2 $1 a $1 b");
                assertThat(settled(second, "EVALSHA", secondName, "1", "s", "c"))
                        .isEqualTo("*3 $1 a $1 b $1 c");
            }
        }
    }

    @Test
    void readersCauseNoWritesAndUsersKillTheirOwnScriptsThroughAFollower() throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        RespOptions patient = new RespOptions(null, "varve", 16, Duration.ofMinutes(2), 4 << 20);
        try (HttpCluster cluster =
                        new HttpCluster(directory, options -> options.resp(free).respOptions(patient));
                ExecutorService thread = Executors.newSingleThreadExecutor()) {
            cluster.startAll();
            String leader = cluster.leader("a");
            String follower = leader.equals("a") ? "b" : "a";
            try (RedisSocket admin = new RedisSocket(cluster.resp(follower));
                    RedisSocket app = login(cluster, follower, "app", "write");
                    RedisSocket otherOfApp = login(cluster, follower, "app", "write");
                    RedisSocket reader = login(cluster, follower, "reader", "read")) {
                assertThat(settled(app, "HSET", "app/h", "f", "v")).isEqualTo(":1");
                String before = revision(cluster, leader);
                assertThat(reader.call("EVAL", "return redis.call('hget', KEYS[1], 'f')", "1", "app/h"))
                        .isEqualTo("$1 v");
                for (String write : List.of("'hset', 'app/h', 'f', 2", "'set', 'app/k', 1", "'publish', 'app/c', 1")) {
                    assertThat(reader.call("EVAL", "return redis.pcall(" + write + ")", "0"))
                            .startsWith("-NOPERM ");
                }
                assertThat(readWatched(reader, () -> "")).isEqualTo("*1 :1");
                assertThat(revision(cluster, leader)).isEqualTo(before);
                assertThat(readWatched(reader, () -> settled(app, "HSET", "app/h", "g", "v")))
                        .isEqualTo("*-1");

                for (RedisSocket killer : List.of(otherOfApp, admin)) {
                    Future<String> reply = thread.submit(
                            () -> app.call("EVAL", "redis.call('del', KEYS[1]) while true do end", "1", "app/h"));
                    do {
                        assertThat(reader.call("SCRIPT", "KILL")).startsWith("-NOTBUSY ");
                        assertThat(reply).isNotDone();
                    } while (!killer.call("SCRIPT", "KILL").equals("+OK"));
                    assertThat(reply.get()).startsWith("-ERR Script killed by user");
                }
                assertThat(reader.call("HLEN", "app/h")).isEqualTo(":2");
            }
        }
    }

    @Test
    void longScriptsAreAwaitedOnEveryNodeAndTakeEffectOnceUnderTheNextLeader() throws Exception {
        // The clock of a script stands still, so a run that starts early never ends.
        String script = "if redis.call('time')[1] < ARGV[1] then while true do end end return redis.call('incr', 'n')";
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
            cluster.startAll();
            String leader = cluster.leader("a");
            String follower = leader.equals("a") ? "b" : "a";
            try (RedisSocket here = new RedisSocket(cluster.resp(leader));
                    RedisSocket forwarded = new RedisSocket(cluster.resp(follower));
                    RedisSocket other = new RedisSocket(cluster.resp(follower))) {
                assertThat(settled(other, "HSET", "raises the level", "f", "v")).startsWith(":");
                long end = Instant.now().getEpochSecond() + 5;
                List<List<String>> call = List.of(List.of("EVAL", script, "1", "n", Long.toString(end)));
                forwarded.sendAll(call);
                here.sendAll(call);
                HttpCluster.until("the scripts have waited", () -> Instant.now().getEpochSecond() > end);
                assertThat(other.call("INCR", "free")).isEqualTo(":1");

                assertThat(cluster.status(leader, "POST /v1/cluster/transfer-leadership", null, ""))
                        .isLessThan(300);

                assertThat(List.of(here.reply(), forwarded.reply())).containsExactlyInAnyOrder(":1", ":2");
                assertThat(other.call("GET", "n")).isEqualTo("$1 2");
            }
        }
    }

    /** Laravel's queue moves its due jobs in this way, and would stick for ever if the reply were refused. */
    @Test
    void aScriptReturnsMoreThanABatchThroughAFollower() throws Exception {
        String move = "local due = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1])"
                + " redis.call('zremrangebyrank', KEYS[1], 0, #due - 1)"
                + " for i = 1, #due do redis.call('rpush', KEYS[2], i) end return due";
        int jobs = 10;
        String payload = "x".repeat(30_000);
        StoreOptions small = StoreOptions.defaults().withMaxValueBytes(64 << 10).withMaxBatchBytes(64 << 10);
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster =
                new HttpCluster(directory, options -> options.resp(free).store(small))) {
            cluster.startAll();
            String follower = cluster.leader("a").equals("a") ? "b" : "a";
            try (RedisSocket client = new RedisSocket(cluster.resp(follower))) {
                for (int i = 0; i < jobs; i++) {
                    assertThat(settled(client, "ZADD", "delayed", "1", i + payload))
                            .startsWith(":");
                }

                String reply = client.call("EVAL", move, "2", "delayed", "queue", "1");

                assertThat(reply.substring(0, Math.min(200, reply.length()))).startsWith("*" + jobs + " ");
                assertThat(reply.length()).isGreaterThan(jobs * payload.length());
                assertThat(client.call("LLEN", "queue")).isEqualTo(":" + jobs);
                assertThat(client.call("EXISTS", "delayed")).isEqualTo(":0");
            }
        }
    }

    private static RedisSocket login(HttpCluster cluster, String node, String user, String right) throws IOException {
        cluster.call(node, "PUT /v1/users/" + user, null, "{\"rights\":[{\"" + right + "\":\"app/\"}]}");
        String answer = cluster.call(node, "POST /v1/users/" + user + "/secrets", null, "")
                .text();
        RedisSocket client = new RedisSocket(cluster.resp(node));
        assertThat(client.call("AUTH", answer.replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1")))
                .isEqualTo("+OK");
        return client;
    }

    private static String revision(HttpCluster cluster, String node) throws IOException {
        return cluster.call(node, "GET /v1/keys?count_only=true", null, "").header("varve-revision");
    }

    private static String readWatched(RedisSocket client, Callable<String> meanwhile) throws Exception {
        client.call("WATCH", "app/h", "app/absent");
        meanwhile.call();
        client.call("MULTI");
        client.call("HLEN", "app/h");
        return client.call("EXEC");
    }

    /** Repeats a command while there is no leader. */
    private static String settled(RedisSocket client, String... command) throws IOException {
        String reply = client.call(command);
        for (int i = 0; i < 1000 && reply.matches("-(LOADING|UNKNOWN) .*"); i++) {
            reply = client.call(command);
        }
        return reply;
    }
}
