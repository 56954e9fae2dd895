package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Redis's {@code WATCH}. Shards begin at "m". */
@Timeout(180)
class WatchedKeysTest {

    /** Changes of the key {@code q}. Each begins and ends without that key. */
    private static final List<String> VISITS = List.of(
            "SET q 1|DEL q",
            "ZADD q 1 job|ZREM q job",
            "MSET b 1 q 1|DEL b q",
            "SET b 1|RENAME b q|RENAME q b",
            "SET q 1|PEXPIREAT q 1",
            "SET q 1|FLUSHDB");

    /** Such changes within one write. */
    private static final List<String> BRIEF_VISITS = List.of(
            "MULTI|SET q 1|DEL q|EXEC",
            "MULTI|RPUSH q job|LPOP q|EXEC",
            "MULTI|SADD q 1|SREM q 1|SINTERSTORE q none|EXEC",
            "MULTI|MSET b 1 q 1|DEL b q|EXEC",
            "MULTI|INCR b|RENAME b q|RENAME q b|EXEC",
            "MULTI|HSET q f 1|PEXPIREAT q 1|EXEC",
            "EVAL redis.call('zadd','q',1,'job');redis.call('zpopmin','q') 0");

    /** Commands that leave the missing key {@code q} alone. */
    private static final String NO_VISIT = "MULTI|SET b x|DEL q|LPOP q|SINTERSTORE q none|ZUNIONSTORE q 1 none"
            + "|ZADD q XX 1 job|SADD s 1|SDIFFSTORE q s s|ZDIFFSTORE q 2 s s|ZINTERSTORE q 2 s none|SORT none STORE q"
            + "|DEL s|EXEC";

    @TempDir
    private Path directory;

    private static void run(RedisSocket client, String commands) throws IOException {
        for (String command : commands.split("\\|", -1)) {
            assertThat(client.call(command.split(" ", -1))).as(command).doesNotStartWith("-");
        }
    }

    private static boolean commits(RedisSocket client) throws IOException {
        run(client, "MULTI|INCR c");
        String reply = client.call("EXEC");
        assertThat(reply).startsWith("*");
        return !reply.equals("*-1");
    }

    private static void checkChanges(RedisSocket client, RedisSocket other) throws IOException {
        for (String visit :
                Stream.concat(BRIEF_VISITS.stream(), VISITS.stream()).toList()) {
            run(client, "WATCH a q");
            run(other, visit);
            assertThat(commits(client)).as(visit).isFalse();

            run(client, "WATCH a q");
            run(other, "MSET a1 1 q1 1|DEL a1 q1 q|SELECT 1|SET q 1|FLUSHDB|SELECT 0|" + NO_VISIT);
            assertThat(commits(client)).as("after " + visit).isTrue();
        }
        for (String edit : List.of("HSET q f 2", "HDEL q g", "EXPIRE q 1000", "PERSIST q", "DEL q")) {
            run(other, "HSET q f 1 g 1|EXPIRE q 2000");
            run(client, "WATCH a q");
            run(other, edit);
            run(client, "WATCH q");
            assertThat(commits(client)).as(edit).isFalse();
        }
        for (String own : List.of("MSET a 1 q 1", "DEL a q")) { // Its finish may still be on the way.
            run(client, own + "|WATCH a q");
            assertThat(commits(client)).as(own).isTrue();
        }
    }

    private VarveServer startServer() throws IOException {
        return VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @Test
    void eachChangeOfAKeyStopsTheTransactionAlsoIfTheKeyIsMissingAgain() throws IOException {
        try (VarveServer server = startServer();
                RedisSocket client = connect(server);
                RedisSocket other = connect(server)) {
            checkChanges(client, other);
        }
    }

    @Test
    void aKeyThatOneWriteCreatesAndDeletesHasOneDelEvent() throws IOException {
        try (VarveServer server = startServer();
                RedisSocket subscriber = connect(server);
                RedisSocket other = connect(server)) {
            run(subscriber, "SUBSCRIBE __keyevent@0__:del");
            for (String setting : List.of("", "KEA")) {
                run(other, "CONFIG SET notify-keyspace-events " + setting);
                run(other, "MULTI|SINTERSTORE never none|RPUSH brief 1|LPOP brief|EXEC|SET last 1|DEL last");

                assertThat(subscriber.reply()).contains("brief");
                assertThat(subscriber.reply()).contains("last");
            }
        }
    }

    @Test
    void moreDeletesThanTheStoreListsStopNoTransactionOnOtherKeys() throws IOException {
        try (VarveServer server = startServer();
                RedisSocket client = connect(server);
                RedisSocket other = connect(server)) {
            run(client, "WATCH jobs");
            String script = "for i = 1, 1000 do redis.call(ARGV[1], ARGV[2] .. i, 'x') end";
            for (int round = 0; round < 6; round++) {
                String prefix = "jobs:" + round + "x".repeat(250);
                other.call("EVAL", script, "0", "SET", prefix);
                other.call("EVAL", script, "0", "DEL", prefix);
            }
            assertThat(other.call("DBSIZE")).isEqualTo(":0");

            assertThat(commits(client)).isTrue();
        }
    }

    @Test
    @Tag("proof")
    void theSameHoldsOnFollowersAcrossShardsAndThroughTheirChanges() throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, options -> options)) {
            cluster.startAll();
            try (RedisSocket client = cluster.redis(cluster.leader(0).equals("a") ? "b" : "a");
                    RedisSocket other = cluster.redis("c")) {
                checkChanges(client, other);
                run(client, "WATCH a q");
                run(client, VISITS.getFirst());
                cluster.enable(); // The first shard begins with a gap, which ends every WATCH.
                assertThat(commits(client)).isFalse();
                checkThrough(client, other, () -> cluster.split("m"));
                checkChanges(client, other);
                try (RedisSocket outsider = cluster.redis(cluster.without(cluster.shardOf("q")))) {
                    checkChanges(outsider, other);
                }

                run(client, "WATCH a q");
                transfer(cluster);
                assertThat(commits(client)).as("a new leader knows the deletes").isTrue();
                checkThrough(client, other, () -> transfer(cluster));
                checkThrough(client, other, () -> cluster.merge(cluster.shardOf("a"), cluster.shardOf("q")));
            }
        }
    }

    private static void transfer(ShardedCluster cluster) {
        int shard = cluster.shardOf("q");
        String leader = cluster.leader(shard);
        cluster.transfer(
                shard,
                cluster.nodesOf(shard).stream()
                        .filter(node -> !node.equals(leader))
                        .findFirst()
                        .orElseThrow());
    }

    /** A visit before a change of the cluster is noticed, and a key that exists stays unchanged. */
    private static void checkThrough(RedisSocket client, RedisSocket other, Runnable change) throws IOException {
        run(other, "MSET b 1 r 1|WATCH b r");
        run(client, "WATCH a q");
        run(client, VISITS.getFirst());
        change.run();

        assertThat(commits(client)).isFalse();
        assertThat(commits(other)).isTrue();
    }

    @Test
    @Tag("proof")
    void belowLevelTenAClusterComparesTheRevisionsOfTheKeys() throws IOException {
        StoreOptions nine = StoreOptions.defaults().withMaxLevel(9);
        try (ShardedCluster cluster = new ShardedCluster(directory, 1, options -> options.store(nine))) {
            cluster.startAll();
            try (RedisSocket client = cluster.redis("a")) {
                run(client, "WATCH q|" + VISITS.getFirst());
                assertThat(commits(client)).isTrue();
                run(client, "WATCH q|SET q 1");
                assertThat(commits(client)).isFalse();
                run(client, "WATCH q|SET q 1");
                assertThat(commits(client)).isFalse();
            }
        }
    }
}
