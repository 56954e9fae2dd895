package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallCallback;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.server.RawClient.Answer;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.RangeQuery;
import dev.varve.service.ReadTerms;
import dev.varve.service.ResultsReader;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.KeyValueService;
import dev.varve.service.keys.RangeEntries;
import dev.varve.service.keys.RangeReader;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.protocol.RecentWrites;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Gatherers;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Reads through each of four nodes. The boundaries are {@code f/m} and {@code p}. One node has only the last shard, and
 * another one lacks only that.
 */
@Tag("proof")
@Timeout(60)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ShardedReadsTest {

    private static final List<String> KEYS = List.of("a", "f/a", "f/b", "f/x", "f/y", "g", "q/1", "q/2", "z");
    private static final String SUM =
            "local s = 0 for _, k in ipairs(ARGV) do s = s + redis.call('get', k) end return s";

    private ShardedCluster cluster;
    private int attempts;

    /** The failures of reads while shards were enabled, split and moved. */
    private final Queue<String> faults = new ConcurrentLinkedQueue<>();

    /** The keys of a range that began before shards were enabled, and was streamed after the trim. */
    private final List<String> early = new ArrayList<>();

    @BeforeAll
    @Timeout(120)
    void start(@TempDir Path directory) throws Exception {
        cluster = new ShardedCluster(directory, 4, options -> options);
        cluster.startAll();
        fill();
        Reader begun = new Reader();
        service("a").range(caller("a"), RangeQuery.prefix(new byte[0]), terms("a"), begun);
        try (RangeEntries entries = begun.entries.get(30, TimeUnit.SECONDS)) {
            whileRunning(
                    cluster.nodes().stream()
                            .<Callable<?>>map(node -> () -> readAll(node))
                            .toList(),
                    () -> {
                        cluster.enable();
                        cluster.split("f/m");
                        int last = cluster.split("p");
                        cluster.move(last, cluster.nodesOf(last).getFirst(), cluster.without(last));
                        return null;
                    });
            early.addAll(keysOf(entries));
        }
    }

    private @Nullable Void readAll(String node) throws IOException {
        expect(redis(node, "GET", "z"), "$1 z");
        expect(redis(node, "MGET", "a", "g", "z"), "*3 $1 a $1 g $1 z");
        expect(redis(node, "DBSIZE"), ":" + KEYS.size());
        expect(redis(node, "KEYS", "*"), array(KEYS));
        expect(get(node, "/v1/key?key=g").text(), "g");
        expect(keysOf(get(node, "/v1/keys")).toString(), KEYS.toString());
        return null;
    }

    private void expect(String found, String expected) {
        if (!found.equals(expected)) {
            faults.add(found + " in place of " + expected);
        }
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    @BeforeEach
    void fill() throws IOException {
        assertThat(redis("a", "FLUSHALL")).isEqualTo("+OK");
        String[] all = Stream.concat(Stream.of("MSET"), KEYS.stream().flatMap(key -> Stream.of(key, key)))
                .toArray(String[]::new);
        assertThat(redis("a", all)).isEqualTo("+OK");
    }

    // ---- During jobs ----

    @Test
    void noReadFailsOrShowsTheTrimWhileShardsAreEnabledSplitAndMoved() {
        assertThat(faults).isEmpty();
        assertThat(early).isEqualTo(KEYS);
    }

    @Test
    void aPagedRangeAndAScanGoOnAfterASplit() throws IOException {
        String node = cluster.without(cluster.shardOf("f/y"));
        List<String> paged = new ArrayList<>(keysOf(get(node, "/v1/keys?limit=4")));
        List<String> scanned = new ArrayList<>();
        String cursor = scan(node, "0", scanned);
        cluster.split("f/y");
        paged.addAll(keysOf(get(node, "/v1/keys?after=" + paged.getLast())));
        while (!cursor.equals("0")) {
            cursor = scan("a", cursor, scanned);
        }
        assertThat(paged).isEqualTo(KEYS);
        assertThat(scanned).isEqualTo(KEYS);
    }

    /** This test changes the nodes of a shard, so it follows those that rely on them. */
    @Test
    @Order(Integer.MAX_VALUE - 1)
    void aRangeOutlastsTheMoveOfItsReplica() {
        int shard = cluster.shardOf("a");
        String spare = cluster.without(shard);
        ShardedCluster.until("no snapshot is open", () -> snapshots(shard) == 0);
        RangeEntries lent = rangeOfA(spare);
        String source = cluster.nodesOf(shard).stream()
                .filter(node -> snapshots(node, shard) > 0)
                .findFirst()
                .orElseThrow();
        RangeEntries local = rangeOfA(source);
        ShardReplica moved = Objects.requireNonNull(cluster.host(source).replica(shard));

        cluster.move(shard, source, spare);
        ShardedCluster.until("the delete has been ordered", () -> {
            Runnable hold = moved.tryHold();
            if (hold != null) {
                hold.run();
            }
            return hold == null;
        });

        assertThat(keysOf(get(source, "/v1/keys"))).isEqualTo(KEYS);
        assertThat(stream(local)).containsExactly("a");
        assertThat(stream(lent)).containsExactly("a");
        assertThat(cluster.without(shard)).isEqualTo(source);
    }

    @Test
    void aLentSnapshotLastsOnlyAsLongAsItsReader() {
        int shard = cluster.shardOf("a");
        String node = cluster.without(shard);
        RangeEntries older = rangeOfA(node);

        ShardedCluster.until("a replica has lent a snapshot", () -> borrowAndForget(node, shard));
        ShardedCluster.until("only the snapshot of the range is open", () -> snapshots(shard) <= 1);

        assertThat(stream(older)).containsExactly("a");
    }

    /** Asks for a snapshot of the key a, as a node does that dies afterwards. */
    private boolean borrowAndForget(String node, int shard) {
        Sender sender = caller(node).sender();
        BodyWriter question = new BodyWriter(128).text(sender.user()).i64(sender.usersRevision());
        question.i64(sender.secretId()).i64(0).u8(0).i64(5000).i32(0);
        question.u8(4).i32(1).u8(1).longBytes(bytes("a")).u8(1).longBytes(bytes("b"));
        question.u8(0).i64(-1).i64(0);
        CompletableFuture<Boolean> isLent = new CompletableFuture<>();
        CallCallback callback = new CallCallback() {
            @Override
            public void answered(byte[] body) {
                isLent.complete(body[0] == 1);
            }

            @Override
            public void failed(boolean unsent, String why) {
                isLent.complete(false);
            }
        };
        String leader = cluster.leader(shard);
        cluster.host(node)
                .nodeHost()
                .transport(shard)
                .call(leader, MessageIds.SHARD_READ, question.bytes(), 5000, callback);
        return isLent.join();
    }

    private RangeEntries rangeOfA(String node) {
        Reader reader = new Reader();
        service(node).range(caller(node), RangeQuery.prefix(bytes("a")), terms(node), reader);
        return unchecked(() -> reader.entries.get(30, TimeUnit.SECONDS));
    }

    /** Returns the keys of a range, and closes it. */
    private static List<String> stream(RangeEntries entries) {
        try (entries) {
            return keysOf(entries);
        }
    }

    private static List<String> keysOf(RangeEntries entries) {
        List<String> keys = new ArrayList<>();
        for (var step = entries.step(); step != RangeEntries.Step.END; step = entries.step()) {
            if (step == RangeEntries.Step.STRING) {
                keys.add(new String(entries.key(), ISO_8859_1));
            }
        }
        return keys;
    }

    private long snapshots(int shard) {
        return cluster.nodes().stream()
                .mapToLong(node -> snapshots(node, shard))
                .sum();
    }

    private long snapshots(String node, int shard) {
        ShardReplica replica = cluster.host(node).replica(shard);
        return replica == null ? 0 : replica.store().state().sizes().snapshots();
    }

    /** The last test, since the node stays dead. */
    @Test
    @Order(Integer.MAX_VALUE)
    void aNodeWithoutAReplicaGoesOnWhenTheLeaderDies() throws IOException {
        int shard = cluster.shardOf("a");
        String node = cluster.without(shard);
        assertThat(redis(node, "GET", "a")).isEqualTo("$1 a");
        ShardedCluster.until(
                "all writes are finished",
                () -> cluster.nodes().stream()
                        .flatMap(each -> cluster.host(each).replicas().stream())
                        .allMatch(replica -> ShardParts.view(replica).prepared().count() == 0));
        cluster.kill(cluster.leader(shard));
        assertThat(redis(node, "GET", "a")).isEqualTo("$1 a");
        assertThat(redis(node, "KEYS", "*")).isEqualTo(array(KEYS));
        assertThat(keysOf(get(node, "/v1/keys"))).isEqualTo(KEYS);
    }

    private String scan(String node, String cursor, List<String> found) throws IOException {
        List<String> words = words(redis(node, "SCAN", cursor, "COUNT", "4"));
        found.addAll(words.subList(1, words.size()));
        return words.getFirst();
    }

    // ---- One shard ----

    @Test
    void eachNodeReadsAValue() throws IOException {
        String large = "v".repeat(600_000);
        redis("a", "SET", "b", large, "EX", "1000");
        redis("a", "SET", "c", "gone", "PX", "1");
        redis("a", "RPUSH", "d", "1", "2", "3");
        ShardedCluster.until("the key expires", () -> get("a", "/v1/key?key=c").status() == 404);
        for (String node : cluster.nodes()) {
            Answer value = get(node, "/v1/key?key=b");
            assertThat(value.text()).isEqualTo(large);
            String line = "GET /v1/key?key=b";
            String revision = "Varve-Min-Revision: " + value.header("varve-revision");
            assertThat(exchange(node, line, "If-None-Match: " + value.header("etag"))
                            .status())
                    .isEqualTo(304);
            assertThat(exchange(node, "GET /v1/key?key=z", revision).text()).isEqualTo("z");
            assertThat(exchange(node, line, "Varve-Min-Revision: 1-1").status()).isEqualTo(400);
            assertThat(get(node, "/v1/key?key=a&consistency=stale").status()).isIn(200, 404);
            assertThat(get(node, "/v1/key?key=c").status()).isEqualTo(404);
            assertThat(get(node, "/v1/key?key=d").text()).contains("wrong-type");
            assertThat(get(node, "/v1/items?key=d&limit=2").text()).contains("[\"1\",\"2\"]");
            assertThat(redis(node, "GET", "b")).isEqualTo("$600000 " + large);
            assertThat(redis(node, "STRLEN", "b")).isEqualTo(":600000");
            assertThat(redis(node, "GETRANGE", "b", "1", "2")).isEqualTo("$2 vv");
            assertThat(redis(node, "TTL", "b")).matches(":(1000|9\\d\\d)");
            assertThat(redis(node, "TYPE", "d")).isEqualTo("+list");
            assertThat(redis(node, "GET", "d")).startsWith("-WRONGTYPE");
            assertThat(redis(node, "EVAL_RO", "return redis.call('get', KEYS[1]) --" + node, "1", "b"))
                    .isEqualTo("$600000 " + large);
        }
    }

    @Test
    void eachNodeReadsLargeCollections() throws IOException {
        for (String key : List.of("b", "r")) {
            redis(
                    "a",
                    Stream.concat(
                                    Stream.of("ZADD", key),
                                    IntStream.range(0, 3000).boxed().flatMap(i -> Stream.of("" + i, "member" + i)))
                            .toArray(String[]::new));
        }
        String ranks = "return {redis.call('zrank', 'b', 'member2900'), redis.call('zrank', 'r', 'member2901')}";
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "ZRANK", "b", "member2900")).isEqualTo(":2900");
            assertThat(words(redis(node, "ZRANGE", "b", "0", "-1"))).hasSize(3000);
            assertThat(redis(node, "EVAL_RO", ranks, "2", "b", "r")).isEqualTo("*2 :2900 :2901");
            assertThat(redis(node, "ZINTERCARD", "2", "b", "r")).isEqualTo(":3000");
            assertThat(get(node, "/v1/keys?items=true").text().split("member2999", -1))
                    .hasSize(3);
        }
    }

    // ---- Several shards ----

    @Test
    void eachNodeReadsKeysOfSeveralShards() throws IOException {
        String large = "v".repeat(100_000);
        redis("a", "SET", "r", large);
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "MGET", "z", "none", "a", "r")).isEqualTo("*4 $1 z $-1 $1 a $100000 " + large);
            assertThat(redis(node, "EXISTS", "z", "none", "a", "g")).isEqualTo(":3");
            assertThat(redis(node, "EVAL_RO", "return redis.call('get', 'z') .. redis.call('get', 'g')", "1", "a"))
                    .isEqualTo("$2 zg");
            assertThat(redis(node, "EVAL_RO", "return #redis.call('keys', '*')", "0"))
                    .isEqualTo(":" + (KEYS.size() + 1));
            try (RedisSocket client = cluster.redis(node)) {
                assertThat(client.call("WATCH", "a", "z")).isEqualTo("+OK");
                client.call("UNWATCH");
                client.call("MULTI");
                client.call("GET", "z");
                client.call("STRLEN", "f/x");
                assertThat(client.call("EXEC")).isEqualTo("*2 $1 z :3");
            }
        }
    }

    @Test
    void eachNodeReadsRangesInBothDirections() throws IOException {
        String large = "v".repeat(600_000);
        redis("a", "SET", "f/x", large, "EX", "1000");
        redis("a", "SADD", "h", "member");
        List<String> all = Stream.concat(KEYS.stream(), Stream.of("h")).sorted().toList();
        for (String node : cluster.nodes()) {
            assertThat(get(node, "/v1/keys").text()).contains(large).contains("\"ttl\":\"9");
            for (int limit : new int[] {1, 3, 4}) {
                assertThat(pages(node, "limit=" + limit)).isEqualTo(all);
                assertThat(pages(node, "types=false&limit=" + limit)).isEqualTo(KEYS);
                assertThat(pages(node, "reverse=true&limit=" + limit)).isEqualTo(all.reversed());
            }
            assertThat(pages(node, "delimiter=/&limit=2")).containsExactly("a", "f/", "g", "h", "q/", "z");
            assertThat(pages(node, "prefix=f/")).containsExactly("f/a", "f/b", "f/x", "f/y");
            assertThat(get(node, "/v1/keys?count_only=true&consistency=stale").text())
                    .contains(":10}");
        }
    }

    private List<String> pages(String node, String query) {
        List<String> keys = new ArrayList<>();
        for (Answer page = null; page == null || !page.text().contains("\"next\":null"); ) {
            page = get(node, "/v1/keys?keys_only=true&" + query + (keys.isEmpty() ? "" : "&after=" + keys.getLast()));
            assertThat(keysOf(page)).as(page.text()).isNotEmpty();
            keys.addAll(keysOf(page));
        }
        return keys;
    }

    @Test
    void eachNodeScansAndCounts() throws IOException {
        redis("a", "EXPIRE", "z", "1000");
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "KEYS", "f/*")).isEqualTo(array(KEYS.subList(1, 5)));
            assertThat(words(redis(node, "RANDOMKEY"))).isSubsetOf(KEYS).hasSize(1);
            assertThat(redis(node, "DBSIZE")).isEqualTo(":9");
            ShardedCluster.until(
                    "INFO counts",
                    () -> unchecked(() -> redis(node, "INFO", "keyspace")).contains("keys=9,expires=1"));
            ShardedCluster.until(
                    "du counts",
                    () -> get(node, "/v1/admin/usage?limit=1")
                            .text()
                            .matches(
                                    "(?s).*\"keys\":9,\"bytes\":42,.*\"omitted\":4,.*\"prefix\":\"f/\",\"keys\":4,.*"));
        }
    }

    @Test
    void aScriptReadsFieldsWithDeadlinesUnderTheLocksOfKeysAndOfRanges() throws IOException {
        redis("a", "HSETEX", "f/hash", "EX", "1000", "FIELDS", "1", "field", "1");
        String count = "return redis.call('HLEN', 'f/hash') + ";
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "EVAL_RO", count + "redis.call('EXISTS', 'z')", "2", "f/hash", "z"))
                    .isEqualTo(":2");
            assertThat(redis(node, "EVAL_RO", count + "redis.call('DBSIZE')", "0"))
                    .isEqualTo(":11");
        }
    }

    @Test
    void aUserWithHalfTheRightsSeesHalfTheKeys() throws IOException {
        cluster.call("a", "PUT /v1/users/half", null, "{\"rights\":[{\"read\":\"f/\"},{\"read\":\"z\"}]}");
        String secret = cluster.call("a", "POST /v1/users/half/secrets", null, "")
                .text()
                .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        List<String> readable = List.of("f/a", "f/b", "f/x", "f/y", "z");
        for (String node : cluster.nodes()) {
            try (RedisSocket client = cluster.redis(node)) {
                ShardedCluster.until(
                        "the user is known",
                        () -> unchecked(() -> client.call("AUTH", secret)).equals("+OK"));
                assertThat(client.call("MGET", "f/a", "z")).isEqualTo("*2 $3 f/a $1 z");
                assertThat(client.call("MGET", "f/a", "q/1")).startsWith("-NOPERM");
                for (String key : List.of("a", "q/1")) {
                    assertThat(client.call("EVAL", "return redis.call('get', ARGV[1])", "1", "f/a", key))
                            .startsWith("-NOPERM");
                }
                assertThat(client.call("WATCH", "f/a", "q/1")).startsWith("-NOPERM");
                for (String visited : List.of("z1", "z2")) {
                    assertThat(client.call("WATCH", "f/a", "f/none", "z2")).isEqualTo("+OK");
                    redis(node, "MSET", "a-visit", "1", visited, "1");
                    redis(node, "DEL", "a-visit", visited);
                    client.call("MULTI");
                    client.call("GET", "z");
                    assertThat(client.call("EXEC")).isEqualTo(visited.equals("z1") ? "*1 $1 z" : "*-1");
                }
                assertThat(client.call("KEYS", "*")).isEqualTo(array(readable));
                assertThat(client.call("DBSIZE")).isEqualTo(":5");
            }
            assertThat(keysOf(cluster.call(node, "GET /v1/keys?readable_only=true", secret, "")))
                    .isEqualTo(readable);
            assertThat(cluster.call(node, "GET /v1/keys", secret, "").status()).isEqualTo(403);
            assertThat(cluster.call(node, "GET /v1/key?key=a", secret, "").status())
                    .isEqualTo(403);
        }
    }

    @Test
    void accountsKeepTheirSumBesideTransfers() throws Exception {
        redis("a", "FLUSHALL");
        redis("a", "MSET", "a", "100", "b", "100", "g", "100", "z", "100");
        List<String> accounts = List.of("a", "g", "b", "z");
        String transfer = "redis.call('decrby', KEYS[1], 7) return redis.call('incrby', KEYS[2], 7)";
        AtomicInteger transfers = new AtomicInteger();
        List<Callable<?>> writers = Stream.of("a", "d")
                .<Callable<?>>map(node -> () -> {
                    int n = transfers.incrementAndGet();
                    return redis(node, "EVAL", transfer, "2", accounts.get(n % 4), accounts.get((n + 1) % 4));
                })
                .toList();
        whileRunning(writers, () -> {
            for (int round = 0; round < 10 || transfers.get() < 50; round++) {
                for (String node : cluster.nodes()) {
                    assertThat(sum(words(redis(node, "MGET", "a", "b", "g", "z"))))
                            .isEqualTo(400);
                    assertThat(sum(all("\"value\":\"(-?\\d+)\"", get(node, "/v1/keys?limit=10"))))
                            .isEqualTo(400);
                    assertThat(redis(node, "EVAL_RO", SUM, "1", "a", "a", "b", "g", "z"))
                            .isEqualTo(":400");
                }
            }
            return null;
        });
    }

    @Test
    void listingsAndCountsShowOneMomentWhileAKeyMovesBetweenShards() throws Exception {
        redis("a", "FLUSHALL");
        redis("a", "SET", "a/", "token");
        List<String> places = List.of("a/", "z/", "g/");
        AtomicInteger moves = new AtomicInteger();
        Callable<?> mover = () -> {
            int n = moves.get();
            return redis("a", "RENAME", places.get(n % 3), places.get((n + 1) % 3))
                            .equals("+OK")
                    ? moves.incrementAndGet()
                    : n;
        };
        String count = "return #redis.call('keys', '*') .. ' ' .. redis.call('dbsize')";
        whileRunning(List.of(mover), () -> {
            for (int round = 0; round < 5 || moves.get() < 50; round++) {
                for (String node : cluster.nodes()) {
                    assertThat(redis(node, "KEYS", "*")).startsWith("*1 ");
                    assertThat(redis(node, "SCAN", "0")).startsWith("*2 $1 0 *1 ");
                    assertThat(redis(node, "DBSIZE")).isEqualTo(":1");
                    assertThat(redis(node, "INFO", "keyspace")).contains("db0:keys=1,");
                    assertThat(all("\"([azg]/)\"", get(node, "/v1/keys?delimiter=/")))
                            .hasSize(1);
                    assertThat(redis(node, "EVAL_RO", count, "0")).isEqualTo("$3 1 1");
                    assertThat(redis(node, "EVAL", count, "0")).isEqualTo("$3 1 1");
                }
            }
            return null;
        });
    }

    @Test
    void aShardWithManyKeysIsCountedExactly() throws IOException {
        for (int part = 0; part < 13; part++) {
            String script = "for i = 1, 10000 do redis.call('set', KEYS[1] .. ARGV[1] .. ':' .. i, i % 97) end";
            assertThat(redis("a", "EVAL", script, "1", "r", "" + part)).doesNotStartWith("-");
        }
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "DBSIZE")).isEqualTo(":" + (130_000 + KEYS.size()));
        }
        redis("a", "DEL", "r5:5");
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "DBSIZE")).isEqualTo(":" + (130_000 - 1 + KEYS.size()));
        }
    }

    private static int sum(List<String> numbers) {
        return numbers.stream().mapToInt(Integer::parseInt).sum();
    }

    // ---- Without locks ----

    /** A slow machine may exceed the time for the rounds, so each read is repeated. */
    @Test
    void namedKeysAreReadWithoutLocks() throws IOException {
        String large = "v".repeat(100_000);
        redis("a", "SET", "r", large, "EX", "1000");
        redis("a", "SET", "c", "gone", "PX", "1");
        ShardedCluster.until("the key expires", () -> get("a", "/v1/key?key=c").status() == 404);
        for (String node : cluster.nodes()) {
            ShardedCluster.until("a read takes no lock", () -> {
                Reader reader = getAll(node, List.of("z", "none", "a", "r", "c", "z"));
                assertThat(valuesOf(reader)).containsExactly("z", "-", "a", large, "-", "z");
                return !reader.hasLocked;
            });
        }
    }

    @Test
    void manyKeysAreReadInParts() throws IOException {
        List<String> keys = IntStream.range(0, Integer.getInteger("varve.keys", 5000))
                .mapToObj(i -> "agz".charAt(i % 3) + "/" + i)
                .toList();
        for (List<String> some :
                keys.stream().gather(Gatherers.windowFixed(5000)).toList()) {
            Stream<String> pairs = some.stream().flatMap(key -> Stream.of(key, key));
            assertThat(redis("a", Stream.concat(Stream.of("MSET"), pairs).toArray(String[]::new)))
                    .isEqualTo("+OK");
        }
        for (String node : cluster.nodes()) {
            ShardedCluster.until("a read takes no lock", () -> {
                Reader reader = getAll(node, keys);
                assertThat(valuesOf(reader)).isEqualTo(keys);
                return !reader.hasLocked;
            });
        }
    }

    @Test
    void aReadTakesLocksIfItsKeysKeepChanging() throws Exception {
        List<Callable<?>> writers = cluster.nodes().stream()
                .<Callable<?>>map(node -> () -> redis(node, "SET", "a", "a"))
                .toList();
        whileRunning(writers, () -> {
            ShardedCluster.until("a read takes locks", () -> {
                Reader reader = getAll("a", List.of("a", "z"));
                assertThat(valuesOf(reader)).containsExactly("a", "z");
                return reader.hasLocked;
            });
            return null;
        });
    }

    @Test
    void roundTwoNoticesEachKindOfChange() throws IOException {
        redis("a", "RPUSH", "d", "1");
        assertThat(isUnchangedAfter("a", "SET b 1", "DEL b")).isTrue();
        assertThat(isUnchangedAfter("c", "SET b 1")).isTrue();
        assertThat(isUnchangedAfter("a", "SET a a")).isFalse();
        assertThat(isUnchangedAfter("a", "EXPIRE a 1000")).isFalse();
        assertThat(isUnchangedAfter("d", "LSET d 0 2")).isFalse();
        assertThat(isUnchangedAfter("c", "SET c 1", "DEL c")).isFalse();
        assertThat(isUnchangedAfter("c", "SET c 1", "FLUSHALL")).isFalse();
        assertThat(ShardParts.view(Objects.requireNonNull(cluster.host("a").replica(0)))
                        .recentWrites())
                .isNull();
    }

    /** Asks the leader of a key for both rounds, and runs commands in between. */
    private boolean isUnchangedAfter(String key, String... commands) throws IOException {
        int shard = cluster.shardOf(key);
        String node = cluster.leader(shard);
        ShardReplica replica = Objects.requireNonNull(cluster.host(node).replica(shard));
        RecentWrites recent = Objects.requireNonNull(ShardParts.view(replica).recentWrites());
        redis(node, "EXISTS", key);
        Mark mark =
                recent.show(List.of(), 0, replica.store().revision(), _ -> null).mark();
        for (String command : commands) {
            assertThat(redis(node, command.split(" "))).doesNotStartWith("-");
        }
        redis(node, "EXISTS", key);
        return recent.isUnchanged(
                List.of(bytes(key)),
                mark,
                replica.store().reader().newest(),
                replica.store().revision(),
                0);
    }

    /** This test adds a shard, so it follows those that rely on the last one. */
    @Test
    @Order(Integer.MAX_VALUE - 2)
    void namedAccountsKeepTheirSumDuringASplit() throws Exception {
        List<String> accounts = List.of("b", "s", "u", "y");
        redis("a", "MSET", "b", "100", "s", "100", "u", "100", "y", "100");
        String transfer = "redis.call('decrby', KEYS[1], 7) return redis.call('incrby', KEYS[2], 7)";
        AtomicInteger transfers = new AtomicInteger();
        List<Callable<?>> clients = new ArrayList<>();
        clients.add(() -> {
            int n = transfers.incrementAndGet();
            redis("a", "EVAL", transfer, "2", accounts.get(n % 4), accounts.get((n + 1) % 4));
            return sumWithoutLocks("a", accounts); // The pause lets some reads pass.
        });
        for (String node : List.of("b", cluster.without(cluster.shardOf("u")))) {
            clients.add(() -> sumWithoutLocks(node, accounts));
        }
        whileRunning(clients, () -> {
            cluster.split("t");
            int before = transfers.get();
            ShardedCluster.until("more transfers are made", () -> transfers.get() > before + 20);
            return null;
        });
        ShardedCluster.until("a read takes no lock", () -> sumWithoutLocks("d", accounts));
    }

    /** Checks the sum. Returns whether the read has taken no lock. */
    private boolean sumWithoutLocks(String node, List<String> accounts) {
        Reader reader = getAll(node, accounts);
        assertThat(sum(valuesOf(reader))).isEqualTo(400);
        return !reader.hasLocked;
    }

    private Reader getAll(String node, List<String> keys) {
        Reader reader = new Reader();
        List<Operation> gets = keys.stream()
                .<Operation>map(key -> new Operation.Get(bytes(key)))
                .toList();
        service(node).read(caller(node), gets, terms(node), reader);
        return reader;
    }

    private static List<String> valuesOf(Reader reader) {
        return reader.results.join().stream()
                .map(result -> result.value() == null ? "-" : new String(result.value(), ISO_8859_1))
                .toList();
    }

    // ---- Prepared keys, locks and raises ----

    @Test
    void noReadPassesAPreparedKey() throws Exception {
        AttemptId attempt = prepare("b");
        try {
            assertThat(readsOfPrepared()).allMatch(answer -> answer.contains("write across shards"));
            for (String command : List.of("MGET b z", "KEYS *", "DBSIZE")) {
                assertThat(redis("a", command.split(" "))).contains("write across shards");
            }
            assertThat(redis("a", "GET", "a")).isEqualTo("$1 a");
            assertThat(get("a", "/v1/key?key=b&consistency=stale").status()).isEqualTo(404);
        } finally {
            commit(attempt, "b");
        }
        for (String node : cluster.nodes()) {
            assertThat(redis(node, "GET", "b")).isEqualTo("$8 prepared");
        }
    }

    @Test
    void aReadThatHasWaitedAnswersWithARevisionThatHasItsKey() {
        int shard = cluster.shardOf("b");
        String node = cluster.leader(shard);
        PreparedKeys prepared = ShardParts.view(
                        Objects.requireNonNull(cluster.host(node).replica(shard)))
                .prepared();
        AttemptId holdsSettledRevisionBack = prepare("c");
        try {
            AttemptId attempt = prepare("b");
            CompletableFuture<Answer> waiting = async(() -> get(node, "/v1/key?key=b"));
            ShardedCluster.until("the read waits", () -> {
                synchronized (prepared) {
                    return !((Set<?>) unchecked(() -> ServerInternals.read(prepared, "waiters"))).isEmpty();
                }
            });
            commit(attempt, "b");

            for (Answer answer : List.of(waiting.join(), get(node, "/v1/key?key=b&consistency=stale"))) {
                assertThat(answer.text()).isEqualTo("prepared");
                assertThat(revisionOf(answer, "varve-revision")).isGreaterThanOrEqualTo(revisionOf(answer, "etag"));
            }
        } finally {
            call("c", new ShardRequest.Finish(holdsSettledRevisionBack, ShardRequest.Finish.ABORTED));
        }
    }

    /** The client of a prepared write may have its answer, so a watch from now must not report that write. */
    @Test
    void aWatchFromNowBeginsAfterThePreparedWritesOfItsKeys() throws IOException {
        String node = cluster.without(cluster.shardOf("b"));
        AttemptId attempt = prepare("b");
        AttemptId beyond = prepare("d");
        CompletableFuture<WatchClient> begun = async(() -> new WatchClient(cluster.http(node), "?prefix=b"));
        try (WatchClient other = new WatchClient(cluster.http(node), "?prefix=c");
                WatchClient hasty = new WatchClient(cluster.http(node), "?prefix=b&timeout=1500ms")) {
            assertThat(other.status()).isEqualTo(200);
            assertThat(hasty.status()).isEqualTo(503);
        } finally {
            call("d", new ShardRequest.Finish(beyond, ShardRequest.Finish.ABORTED));
            commit(attempt, "b");
        }
        try (WatchClient watch = begun.join()) {
            assertThat(watch.status()).isEqualTo(200);
            watch.line();
            redis(node, "SET", "b", "later");
            assertThat(watch.line()).contains("later");
        }
    }

    private static long revisionOf(Answer answer, String header) {
        String token = Objects.requireNonNull(answer.header(header)).replace("\"", "");
        return Objects.requireNonNull(RevisionToken.parse(token)).revision();
    }

    /** Prepares a put. The home never reports the outcome, since it has not reached the term of the attempt. */
    private AttemptId prepare(String key) {
        AttemptId attempt = nextAttempt();
        prepare(attempt, (ShardReply.Locked) lock(attempt, key, true), key);
        return attempt;
    }

    @Test
    void nobodyReliesOnTheRevisionOfAFrozenSource() throws Exception {
        int shard = cluster.shardOf("z");
        String node = cluster.leader(shard);
        String revision = "Varve-Min-Revision: " + get(node, "/v1/key?key=z").header("varve-revision");
        AttemptId attempt = nextAttempt();
        Descriptor source = cluster.shards(node).map().shardWith(bytes("z")).descriptor();
        ShardRequest lock = new ShardRequest.Lock(attempt, Tenant.SYSTEM, List.of(), List.of(source.range()), true);
        ShardReply reply = call("z", lock);
        while (reply instanceof ShardReply.Waiting) {
            reply = call("z", lock);
        }
        ShardReply.Locked locked = (ShardReply.Locked) reply;
        Descriptor target = cluster.shards(node).map().shardWith(bytes("g")).descriptor();
        Descriptor retired =
                source.retiredAsSource(new Merge(99, target.id(), target.range(), shard, source.range(), 0));
        String line = "GET /v1/key?key=z&consistency=stale";
        try {
            assertThat(call("z", new ShardRequest.Prepare(attempt, locked.lock(), Slice.EMPTY, 9, retired)))
                    .isInstanceOf(ShardReply.Done.class);

            assertThat(get(node, "/v1/key?key=z&consistency=stale").text()).isEqualTo("z");
            assertThat(exchange(node, line, revision).text()).contains("for more than two seconds");
            assertThat(get(node, "/v1/keys?limit=1").text())
                    .as("a first page, which raises the later shards")
                    .contains("for more than two seconds");
            assertThat(call("z", new ShardRequest.Raise(1))).isInstanceOf(ShardReply.Failed.class);
        } finally {
            var _ = call("z", new ShardRequest.Finish(attempt, ShardRequest.Finish.ABORTED));
        }
        assertThat(exchange(node, line, revision).text()).isEqualTo("z");
    }

    /** A home always decides at a later revision than that of the prepare. */
    private void commit(AttemptId attempt, String key) {
        int shard = cluster.shardOf(key);
        var leader = Objects.requireNonNull(cluster.host(cluster.leader(shard)).replica(shard));
        call(key, new ShardRequest.Finish(attempt, leader.store().revision() + 1));
    }

    /** Its home is the shard in the middle. */
    private AttemptId nextAttempt() {
        return new AttemptId(cluster.shardOf("g"), Long.MAX_VALUE, ++attempts);
    }

    private ShardReply lock(AttemptId attempt, String key, boolean waits) {
        ShardRequest lock = new ShardRequest.Lock(attempt, Tenant.SYSTEM, List.of(bytes(key)), List.of(), waits);
        ShardReply reply = call(key, lock);
        while (reply instanceof ShardReply.Waiting) {
            reply = call(key, lock);
        }
        return reply;
    }

    private void prepare(AttemptId attempt, ShardReply.Locked locked, String key) {
        FrameEncoder put = new FrameEncoder(64).add(FrameKind.PUT, true, Frames.USER, bytes(key), bytes("prepared"));
        assertThat(call(key, new ShardRequest.Prepare(attempt, locked.lock(), Slice.of(put, false))))
                .isInstanceOf(ShardReply.Done.class);
    }

    private ShardReply call(String key, ShardRequest request) {
        int shard = cluster.shardOf(key);
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        cluster.shards(cluster.leader(shard)).calls().call(shard, request, reply::complete);
        return reply.join();
    }

    /** Reads the key {@code b} in every way at once, with and without a replica. */
    private List<String> readsOfPrepared() {
        int shard = cluster.shardOf("b");
        List<Callable<String>> reads = new ArrayList<>();
        for (String node : List.of(cluster.nodesOf(shard).getFirst(), cluster.without(shard))) {
            for (String command : List.of("GET b", "MGET a b", "SCARD b", "KEYS b*")) {
                reads.add(() -> redis(node, command.split(" ")));
            }
            for (String path : List.of("key?key=b", "items?key=b", "keys?prefix=b", "keys?prefix=b&delimiter=/")) {
                reads.add(() -> get(node, "/v1/" + path).text());
            }
        }
        return reads.stream().map(ShardedReadsTest::async).toList().stream()
                .map(CompletableFuture::join)
                .toList();
    }

    @Test
    void aReadThatHasLostALockIsRepeated() throws Exception {
        assertThat(readWhileALockIsLost()).isEqualTo("new prepared");
    }

    /** A read locks {@code a}, and waits for {@code z}. The lock of {@code a} ends with its leader, and both change. */
    private String readWhileALockIsLost() throws Exception {
        redis("a", "MSET", "a", "old", "z", "old");
        AttemptId attempt = nextAttempt();
        ShardReply.Locked locked = (ShardReply.Locked) lock(attempt, "z", true);
        Reader reader = new Reader();
        Callable<?> renew = () -> {
            Thread.sleep(50);
            return call("z", new ShardRequest.Renew(attempt, ShardRequest.NEVER));
        };
        whileRunning(List.of(renew), () -> {
            Operation both = new UnderLocks(List.of("a", "z"), view -> value(view, "a") + " " + value(view, "z"));
            service("a").read(caller("a"), List.of(both), terms("a"), reader);
            ShardedCluster.until("the read has locked a", () -> {
                AttemptId probe = nextAttempt();
                boolean isBusy = lock(probe, "a", false) instanceof ShardReply.Busy;
                call("a", new ShardRequest.Unlock(probe, null));
                return isBusy && reader.hasLocked;
            });
            int shard = cluster.shardOf("a");
            List<String> others = new ArrayList<>(cluster.nodesOf(shard));
            others.remove(cluster.leader(shard));
            cluster.transfer(shard, others.getFirst());
            assertThat(redis("a", "SET", "a", "new")).isEqualTo("+OK");
            return null;
        });
        prepare(attempt, locked, "z");
        commit(attempt, "z");
        return valuesOf(reader).getFirst();
    }

    /** An operation that first scans, which makes a read take locks. */
    private record UnderLocks(List<String> named, Function<KeyView, String> steps) implements Operation {
        @Override
        public List<byte[]> keys() {
            return named.stream().map(ShardedReadsTest::bytes).toList();
        }

        @Override
        public Result apply(KeyView view) {
            var _ = keysIn(view, "none");
            return new Result(null, 0, bytes(steps.apply(view)));
        }
    }

    private static List<String> keysIn(KeyView view, String prefix) {
        List<String> keys = new ArrayList<>();
        view.scanKeys(
                List.of(KeyRange.prefix(bytes(prefix))),
                (key, type) -> keys.add(new String(key, ISO_8859_1) + ":" + type.get()));
        return keys;
    }

    private String readUnderLocks(String node, List<String> named, Function<KeyView, String> steps) {
        Reader reader = new Reader();
        service(node).read(caller(node), List.of(new UnderLocks(named, steps)), terms(node), reader);
        return valuesOf(reader).getFirst();
    }

    @Test
    void writersDoNotWaitForTheOperationsOfAReadWhichStillSeeOneMoment() throws IOException {
        String large = "v".repeat(100_000);
        for (String node : cluster.nodes()) {
            redis("a", "FLUSHALL");
            redis("a", "MSET", "a", "old", "c", "other", "z", large);
            redis("a", "HSET", "b", "field", large);
            String seen = readUnderLocks(node, List.of("a", "b", "d", "z"), view -> {
                var _ = keysIn(view, ""); // The read starts again to lock this range.
                for (String write : List.of("DEL a b", "MSET d new z new")) {
                    assertThat(unchecked(() -> redis("b", write.split(" ")))).doesNotStartWith("-");
                }
                List<Integer> fields = new ArrayList<>();
                Objects.requireNonNull(view.rows(bytes("b"))).forEach(row -> fields.add(row.value().length));
                return value(view, "a") + " " + value(view, "z").length() + " " + fields + " " + keysIn(view, "");
            });
            assertThat(seen).isEqualTo("old 100000 [100000] [a:STRING, b:HASH, c:STRING, z:STRING]");
        }
    }

    @Test
    void aReadUnderLocksFetchesManyValuesAndIsRepeatedOnlyAFewTimesForKeysThatItHasNotNamed() throws IOException {
        List<String> keys = IntStream.range(0, 600)
                .mapToObj(i -> (i < 300 ? "b/" : "r/") + (1000 + i))
                .toList();
        Stream<String> pairs = keys.stream().flatMap(key -> Stream.of(key, key.repeat(500)));
        assertThat(redis("a", Stream.concat(Stream.of("MSET"), pairs).toArray(String[]::new)))
                .isEqualTo("+OK");
        for (String node : cluster.nodes()) {
            for (List<String> named : List.of(keys, List.of("a", "z"))) {
                AtomicInteger runs = new AtomicInteger();
                String right = readUnderLocks(node, named, view -> {
                    runs.incrementAndGet();
                    long count = keys.stream()
                            .filter(key -> value(view, key).equals(key.repeat(500)))
                            .count();
                    return count + " of " + keysIn(view, "").size();
                });
                assertThat(right).isEqualTo("600 of " + (600 + KEYS.size()));
                assertThat(runs).hasValueLessThanOrEqualTo(2 + 3); // The first scan also stops the read.
            }
        }
    }

    @Test
    void aReadIsRepeatedAtMostThreeTimesForUnnamedKeysOfAnyPrefixesAndShards() {
        for (String node : cluster.nodes()) {
            ShardedCluster.until(
                    "the node knows all leaders",
                    () -> KEYS.stream()
                            .allMatch(key -> cluster.shards(node).router().leader(cluster.shardOf(key)) != null));
            AtomicInteger runs = new AtomicInteger();
            Operation script = new Operation() {
                @Override
                public List<byte[]> keys() {
                    return List.of(bytes("b"), bytes("y"));
                }

                @Override
                public Result apply(KeyView view) {
                    runs.incrementAndGet();
                    return new Result(
                            null,
                            0,
                            bytes(KEYS.stream()
                                    .map(key -> value(view, key))
                                    .toList()
                                    .toString()));
                }
            };
            Reader reader = new Reader();
            service(node).read(caller(node), List.of(script), terms(node), reader);
            assertThat(valuesOf(reader)).containsExactly(KEYS.toString());
            assertThat(runs).hasValueLessThanOrEqualTo(1 + 3);
        }
    }

    private static String value(KeyView view, String key) {
        return new String(Objects.requireNonNull(view.get(bytes(key))).bytes(), ISO_8859_1);
    }

    @Test
    void aFirstPageRaisesTheShardsWithinItsBounds() throws IOException {
        for (String node : cluster.nodes()) {
            assertThat(isLastShardBelowAFirstPage(node)).isFalse();
        }
    }

    /** The first listings may raise shards, and so may a sweep or a clock. So the rounds are repeated. */
    @Test
    void listingsLeaveAQuietClusterQuiet() {
        List<Callable<?>> readers = new ArrayList<>();
        for (String node : cluster.nodes()) {
            for (String query : List.of("", "limit=1", "limit=1&reverse=true", "delimiter=/", "prefix=f/&limit=9")) {
                readers.add(() -> keysOf(get(node, "/v1/keys?" + query)));
            }
        }
        ShardedCluster.until("no shard gets an entry", () -> {
            List<Long> before = revisions();
            for (int round = 0; round < 3; round++) {
                readers.stream().map(ShardedReadsTest::async).toList().forEach(CompletableFuture::join);
            }
            return revisions().equals(before);
        });
    }

    private List<Long> revisions() {
        return Stream.of("a", "g", "z").map(this::revisionOfShard).toList();
    }

    private long revisionOfShard(String key) {
        int shard = cluster.shardOf(key);
        return Objects.requireNonNull(cluster.host(cluster.leader(shard)).replica(shard))
                .store()
                .revision();
    }

    /** A write to such a shard could get a revision that a watch from the page's revision does not report. */
    private boolean isLastShardBelowAFirstPage(String node) throws IOException {
        assertThat(redis(node, "GET", "z")).isEqualTo("$1 z"); // The last shard has finished all its writes.
        redis(node, "SET", "a", "newest");
        String revision = get(node, "/v1/keys?limit=1").header("varve-revision");
        return revisionOfShard("z")
                < Objects.requireNonNull(RevisionToken.parse(revision)).revision();
    }

    // ---- Tools ----

    private KeyValueService service(String node) {
        return ServerInternals.service(cluster.server(node));
    }

    private Caller caller(String node) {
        AuditLog audit = new AuditLog(() -> node, InstantSource.system());
        return new AccessControl(cluster.server(node).served(), audit, null, false, false)
                .caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
    }

    private ReadTerms terms(String node) {
        long deadline = cluster.server(node).served().nanos() + TimeUnit.SECONDS.toNanos(120);
        return new ReadTerms(Consistency.LINEARIZABLE, null, null, deadline);
    }

    private static final class Reader implements ResultsReader, RangeReader {
        final CompletableFuture<List<Result>> results = new CompletableFuture<>();
        final CompletableFuture<RangeEntries> entries = new CompletableFuture<>();
        volatile boolean hasLocked;

        @Override
        public void waitsFor(Wait wait) {
            if (wait == Wait.LOCK) {
                hasLocked = true;
            }
        }

        @Override
        public void results(List<Result> all) {
            results.complete(all);
        }

        @Override
        public void range(RangeEntries range, long revision, long lag) {
            entries.complete(range);
        }

        @Override
        public Executor suspend() {
            return Thread::startVirtualThread;
        }

        @Override
        public long memoryFor(int valueBytes) {
            return 0;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            then.run();
        }

        @Override
        public void failed(ServiceException failure) {
            results.completeExceptionally(failure);
            entries.completeExceptionally(failure);
        }
    }

    /** Repeats some tasks side by side, as long as another one runs. */
    private static void whileRunning(List<Callable<?>> repeated, Callable<?> task) throws Exception {
        AtomicBoolean ended = new AtomicBoolean();
        List<CompletableFuture<Boolean>> running = repeated.stream()
                .map(each -> async(() -> {
                    while (!ended.get()) {
                        each.call();
                    }
                    return true;
                }))
                .toList();
        try {
            task.call();
        } finally {
            ended.set(true);
            running.forEach(CompletableFuture::join);
        }
    }

    private static <T> CompletableFuture<T> async(Callable<T> task) {
        return CompletableFuture.supplyAsync(() -> unchecked(task), Thread::startVirtualThread);
    }

    private static <T> T unchecked(Callable<T> task) {
        try {
            return task.call();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (Exception e) {
            throw new IllegalStateException(e);
        }
    }

    private String redis(String node, String... command) throws IOException {
        try (RedisSocket client = cluster.redis(node)) {
            return client.call(command);
        }
    }

    private Answer get(String node, String path) {
        return unchecked(() -> cluster.call(node, "GET " + path, null, ""));
    }

    private Answer exchange(String node, String line, String header) throws IOException {
        try (RawClient client = new RawClient(cluster.http(node))) {
            return client.exchange(RawClient.head(line, header + "\r\n"));
        }
    }

    private static List<String> keysOf(Answer page) {
        assertThat(page.status()).as(page.text()).isEqualTo(200);
        return all("\"(?:key|prefix)\":\"([^\"]*)\"", page);
    }

    private static List<String> all(String pattern, Answer answer) {
        return Pattern.compile(pattern)
                .matcher(answer.text())
                .results()
                .map(match -> match.group(1))
                .toList();
    }

    /** Returns the strings of a reply. */
    private static List<String> words(String reply) {
        assertThat(reply).doesNotStartWith("-");
        return Arrays.stream(reply.split(" "))
                .filter(word -> !word.startsWith("*") && !word.startsWith("$"))
                .toList();
    }

    private static String array(List<String> strings) {
        StringBuilder reply = new StringBuilder("*" + strings.size());
        strings.forEach(string -> reply.append(" $" + string.length() + " " + string));
        return reply.toString();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }
}
