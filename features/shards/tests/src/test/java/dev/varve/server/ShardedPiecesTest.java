package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.NewSecret;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.IntFunction;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Commands that exceed a batch, on two shards with different leaders. The second one begins at "m". */
@Tag("proof")
@Timeout(240)
class ShardedPiecesTest {

    private static final int BATCH_BYTES = 128 << 10;
    private static final int MEMBERS = 1000;
    private static final String ALL = ":" + MEMBERS;

    private final FaultyMachine machine = new FaultyMachine();
    private ShardedCluster cluster;
    private RedisSocket client;

    @BeforeEach
    @SuppressWarnings("NullAway.Init")
    void create(@TempDir Path directory) throws IOException {
        StoreOptions store = StoreOptions.defaults()
                .withMaxValueBytes(BATCH_BYTES / 2)
                .withMaxBatchBytes(BATCH_BYTES)
                .withSegmentBytes(1 << 20);
        cluster = new ShardedCluster(directory, 3, options -> options.store(store));
        cluster.setEnvironments(_ -> machine.environment());
    }

    private void start() throws IOException {
        cluster.startSharded("m");
        http("POST /v1/shards/balancer?paused=true", "");
        connect();
    }

    private void connect() throws IOException {
        cluster.transfer(1, "a");
        cluster.transfer(2, "b");
        client = cluster.redis("c");
    }

    @AfterEach
    void stop() throws IOException {
        try (ShardedCluster _ = cluster) {
            if (client != null) {
                client.close();
            }
        }
    }

    private String http(String line, String body) throws IOException {
        RawClient.Answer answer = cluster.call("a", line, null, body);
        assertThat(answer.status()).as(answer.text()).isIn(200, 204);
        return answer.text();
    }

    private String call(String line) throws IOException {
        return client.call(line.split(" ", -1));
    }

    private static String member(int number) {
        return (10_000 + number) + "x".repeat(200);
    }

    /** Repeats a command, each time with the words of a hundred members. */
    private void fill(String command, IntFunction<String> words) throws IOException {
        for (int first = 0; first < MEMBERS; first += 100) {
            List<String> line = new ArrayList<>(List.of(command));
            for (int i = first; i < first + 100; i++) {
                line.add(words.apply(i));
            }
            assertThat(call(String.join(" ", line))).startsWith(":");
        }
    }

    private void fillHash(String key) throws IOException {
        fill("HSET " + key, i -> i + " " + member(i));
    }

    private ShardReplica leader(int shard) {
        return Objects.requireNonNull(cluster.host(cluster.leader(shard)).replica(shard));
    }

    private long swept() {
        return leader(2).sequencerStats().sweptCollections();
    }

    @Test
    void collectionsOfEachTypeAreRenamedCopiedMovedAndStored() throws IOException {
        start();
        fillHash("a-hash");
        fill("RPUSH a-list", ShardedPiecesTest::member);
        fill("SADD a-set", ShardedPiecesTest::member);
        fill("ZADD a-zset", i -> i + " " + member(i));
        fill("GEOADD a-geo", i -> i / 1000.0 + " 0 " + member(i));
        for (int i = 1; i <= 200; i++) {
            call("XADD a-stream " + i + "-1 f " + member(i).repeat(5));
        }
        call("XGROUP CREATE a-stream group 0");

        for (String read : List.of(
                "HGETALL %s-hash",
                "LRANGE %s-list 0 -1",
                "SMEMBERS %s-set",
                "ZRANGE %s-zset 0 -1 WITHSCORES",
                "XINFO STREAM %s-stream FULL COUNT 0")) {
            travel(read);
        }
        storeEach();
        refuseAPatch();
    }

    /** Moves a collection through both shards, and back to its name. */
    private void travel(String read) throws IOException {
        String name = read.replaceAll(".*%s(\\S+).*", "$1");
        String content = call(read.formatted("a"));
        assertThat(content.length()).isGreaterThan(BATCH_BYTES);
        call("EXPIRE a" + name + " 9000");
        call("SET q" + name + " replaced");

        assertThat(call("RENAMENX a" + name + " q" + name)).isEqualTo(":0");
        assertThat(call("RENAME a" + name + " q" + name)).isEqualTo("+OK");
        assertThat(call("COPY q" + name + " b" + name)).isEqualTo(":1");
        assertThat(call("RENAMENX b" + name + " r" + name)).isEqualTo(":1");
        assertThat(call("MOVE r" + name + " 1")).isEqualTo(":1");
        assertThat(call("EXISTS a" + name + " b" + name + " r" + name)).isEqualTo(":0");
        call("SELECT 1");
        assertThat(call(read.formatted("r"))).isEqualTo(content);
        assertThat(call("TTL r" + name)).matches(":[89]\\d{3}");
        call("SELECT 0");
        assertThat(call("COPY q" + name + " a" + name + " REPLACE")).isEqualTo(":1");
        assertThat(call(read.formatted("a"))).isEqualTo(content);
    }

    private void storeEach() throws IOException {
        String set = call("SMEMBERS a-set");
        for (String store : List.of("SUNIONSTORE z a-set q-set", "SINTERSTORE z a-set q-set", "SDIFFSTORE z a-set q")) {
            assertStores(store, "SMEMBERS z", set);
        }
        String sorted = call("ZRANGE a-zset 0 -1");
        for (String store : List.of(
                "ZUNIONSTORE z 2 a-zset q-zset",
                "ZINTERSTORE z 2 a-zset q-zset",
                "ZDIFFSTORE z 2 a-zset q",
                "ZRANGESTORE z a-zset 0 -1",
                "GEOSEARCHSTORE z a-geo FROMLONLAT 0 0 BYRADIUS 500 km STOREDIST",
                "GEORADIUS a-geo 0 0 500 km STOREDIST z",
                "GEORADIUSBYMEMBER a-geo " + member(0) + " 500 km STOREDIST z")) {
            assertStores(store, "ZRANGE z 0 -1", sorted);
        }
        call("LTRIM a-list 0 99");
        String result = "z".repeat(2000); // SORT keeps its result in memory. Its rows are large by their key.
        assertThat(call("SORT a-list ALPHA STORE " + result)).isEqualTo(":100");
        assertThat(call("LRANGE " + result + " 0 -1")).isEqualTo(call("LRANGE a-list 0 -1"));
    }

    /** Checks a command alone, and in a transaction whose home is the other shard than that of its result. */
    private void assertStores(String store, String read, String content) throws IOException {
        assertThat(call(store)).as(store).isEqualTo(ALL);
        assertThat(call(read)).as(store).isEqualTo(content);
        call("MULTI");
        call("SET a 1");
        call(store);
        assertThat(call("EXEC")).as(store).isEqualTo("*2 +OK " + ALL);
        assertThat(call(read)).as(store).isEqualTo(content);
        call("DEL z");
    }

    private void refuseAPatch() throws IOException {
        assertThat(call("RENAME q-zset q:z")).isEqualTo("+OK");
        cluster.split("q:m");
        call("MULTI");
        call("SET q:a 1");
        call("ZREMRANGEBYRANK q:z 1 -1");
        assertThat(call("EXEC")).contains("`varve shards keep q:`");
        assertThat(call("ZCARD q:z")).isEqualTo(ALL);
    }

    @Test
    void rightsQuotasAndFullDisksHoldForTheOtherShard() throws IOException {
        start();
        fillHash("a");
        halfTheRights();
        quota();

        fullDisk();
    }

    /** Only the log of the second shard grows, until it needs a further segment. */
    private void fullDisk() throws IOException {
        machine.freeBytes = 0;
        int copies = 0;
        String reply;
        do {
            reply = call("COPY a q" + ++copies);
        } while (reply.equals(":1"));
        assertThat(reply).startsWith("-OOM").contains("full");
        assertThat(call("EXISTS q" + copies)).isEqualTo(":0");

        machine.freeBytes = 1L << 39;
        try (QuotaClient again = new QuotaClient(cluster.server("c"))) {
            ShardedCluster.until(
                    "the disks have space", () -> again.call("RENAME", "a", "q").equals("+OK"));
        }
        assertThat(call("HLEN q")).isEqualTo(ALL);
    }

    private void halfTheRights() throws IOException {
        http("PUT /v1/users/half", "{\"rights\":[{\"write\":\"a\"},{\"read\":\"q\"},{\"write\":\"r\"}]}");
        String secret = NewSecret.parse(http("POST /v1/users/half/secrets", "")).secret();
        try (RedisSocket half = cluster.redis("c")) {
            assertThat(half.call("AUTH", secret)).isEqualTo("+OK");
            assertThat(half.call("RENAME", "a", "q")).startsWith("-NOPERM");
            assertThat(half.call("EVAL", "return redis.call('copy', KEYS[1], 'q')", "1", "a"))
                    .contains("NOPERM");
            assertThat(half.call("COPY", "a", "r")).isEqualTo(":1");
        }
        assertThat(call("EXISTS a q")).isEqualTo(":1");
    }

    /** A full prefix refuses a copy, whose pieces are then swept. It still allows a rename within the prefix. */
    private void quota() throws IOException {
        assertThat(call("RENAME r t/z")).isEqualTo("+OK");
        cluster.split("t/m");
        for (String node : cluster.nodes()) {
            try (QuotaClient quotas = new QuotaClient(cluster.server(node))) {
                quotas.set("t/", 1 << 20, "refuse");
                if (node.equals("a")) {
                    List.of("t/u", "t/v", "t/w", "t/x", "t/y").forEach(key -> quotas.call("COPY", "t/z", key));
                }
                quotas.await("t/", quota -> quota.usedBytes() >= quota.maxBytes());
            }
        }
        long before = swept();
        assertThat(call("COPY a t/a")).startsWith("-OOM");
        assertThat(call("EXISTS t/a")).isEqualTo(":0");
        ShardedCluster.until("the pieces are swept", () -> swept() > before);
        assertThat(call("RENAME t/z t/a")).isEqualTo("+OK");
        assertThat(call("HLEN t/a")).isEqualTo(ALL);
    }
}
