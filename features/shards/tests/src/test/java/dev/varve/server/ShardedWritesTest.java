package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.Entry;
import dev.varve.storage.Store;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Writes on three shards, which begin at "g" and "p". Most go through a node that has no replica of any. */
@Tag("proof")
@Timeout(60)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class ShardedWritesTest {

    private final ShardDisks disks = new ShardDisks();
    private ShardedCluster cluster;
    private String outsider;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 4, options -> options);
        cluster.setEnvironments(_ -> disks.environment());
        cluster.startSharded("g", "p");
        outsider = cluster.without(1);
        for (int shard = 1; shard <= 3; shard++) {
            cluster.transfer(shard, cluster.nodesOf(1).get(shard - 1));
        }
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private ShardReplica leaderOf(String key) {
        int shard = cluster.shardOf(key);
        return Objects.requireNonNull(cluster.host(cluster.leader(shard)).replica(shard));
    }

    private boolean isPrepared(String key) {
        ShardReplica leader = leaderOf(key);
        return ShardParts.view(leader)
                .prepared()
                .mayHave(key.getBytes(UTF_8), leader.store().revision());
    }

    /** Returns a key as the store of its own shard has it. */
    private @Nullable Entry entry(String key) {
        ShardedCluster.until(key + " is finished", () -> !isPrepared(key));
        return leaderOf(key).store().getEntry(key.getBytes(UTF_8));
    }

    private List<String> values(String... keys) {
        return Stream.of(keys)
                .map(this::entry)
                .map(entry -> entry == null ? "-" : new String(entry.value(), UTF_8))
                .toList();
    }

    private Answer call(String line, String body) throws IOException {
        return cluster.call(outsider, line, null, body);
    }

    private static String request(String line, String body, String... headers) {
        return head(line, String.join("", headers), "Content-Length: " + body.length() + "\r\n") + body;
    }

    /** Returns a batch; single quotes stand for double ones. */
    private static String batch(String conditions, String changes) {
        return ("{'if':[" + conditions + "],'do':[" + changes + "]}").replace('\'', '"');
    }

    private static String puts(String value, String... keys) {
        return String.join(
                ",",
                Stream.of(keys)
                        .map(key -> "{'put':{'key':'" + key + "','value':'" + value + "'}}")
                        .toList());
    }

    private static long revision(String token) {
        return Long.parseLong(token.replaceAll("(?s).*-(\\d+).*", "$1"));
    }

    private static List<String> replies(RedisSocket client, String... commands) throws IOException {
        client.sendAll(
                Stream.of(commands).map(line -> List.of(line.split(" ", -1))).toList());
        List<String> replies = new ArrayList<>();
        while (replies.size() < commands.length) {
            replies.add(client.reply());
        }
        return replies;
    }

    @Test
    void deadlinesThatASpanningWriteSetsOrKeepsExpireInTheirShards() throws IOException {
        try (RedisSocket client = cluster.redis(outsider)) {
            assertThat(replies(client, "SET a-kept 1 EX 3600", "SET q-kept 1 EX 3600"))
                    .containsOnly("+OK");
            replies(client, "MULTI", "INCR a-kept", "INCR q-kept", "EXEC");
            for (String key : List.of("a-kept", "q-kept")) {
                assertThat(values(key)).containsExactly("2");
                Store store = leaderOf(key).store();
                long deadline = store.keyVersion(key.getBytes(UTF_8)).deadlineMicros();
                assertThat(store.reader().newest().isIndexed(key.getBytes(UTF_8), deadline, false))
                        .as(key)
                        .isTrue();
            }
            assertThat(replies(client, "SET a-brief 1 PX 300", "SET h-brief 1 PX 300", "SET q-brief 1 PX 300"))
                    .containsOnly("+OK");
            replies(client, "MULTI", "PEXPIRE a-kept 300", "PEXPIRE q-kept 300", "EXEC");
            ShardedCluster.until(
                    "the keys are deleted",
                    () -> values("a-brief", "h-brief", "q-brief", "a-kept", "q-kept").stream()
                            .allMatch("-"::equals));
        }
    }

    // ---- HTTP ----

    @Test
    void eachNodeWritesEachShardAndItsRevisionsAscend() throws IOException {
        for (String node : cluster.nodes()) {
            long last = 0;
            for (String key : List.of("a-each", "h-each", "q-each", "a-each")) {
                Answer answer = cluster.call(node, "PUT /v1/key?key=" + key, null, node);
                assertThat(answer.status()).as(answer.text()).isBetween(200, 204);
                assertThat(values(key)).containsExactly(node);
                assertThat(revision(answer.header("varve-revision"))).isGreaterThan(last);
                last = revision(answer.header("varve-revision"));
            }
        }
    }

    @Test
    void aWriteExceedsTheFloorOfItsNode() throws IOException {
        for (String node : List.of(outsider, cluster.leader(2))) {
            long floor = leaderOf("h").timeMicros() + (node.equals(outsider) ? 3_000_000 : 6_000_000);
            cluster.shards(node).router().answered(floor);

            Answer answer = cluster.call(node, "PUT /v1/key?key=h-floor", null, "1");

            assertThat(revision(answer.header("varve-revision"))).isGreaterThan(floor);
        }
    }

    @Test
    void aBatchOverThreeShardsIsAtomicAndItsRevisionIsTheTagOfEachKey() throws IOException {
        Answer made = call("POST /v1/batch", batch("", puts("1", "h-batch", "a-batch", "q-batch")));
        String token = made.text().replaceAll("(?s).*\"revision\":\"([^\"]*)\".*", "$1");
        assertThat(values("a-batch", "h-batch", "q-batch")).containsOnly("1");
        for (String key : List.of("a-batch", "h-batch", "q-batch")) {
            assertThat(call("GET /v1/key?key=" + key, "").header("etag")).isEqualTo('"' + token + '"');
        }

        String conditions = "{'key':'h-batch','revision':'" + token + "'},{'key':'q-batch','revision':'" + token + "'}";
        assertThat(call("POST /v1/batch", batch(conditions, puts("2", "a-batch", "q-batch")))
                        .status())
                .isEqualTo(200);

        Answer refused = call("POST /v1/batch", batch(conditions, puts("3", "a-batch", "h-batch", "q-batch")));
        assertThat(refused.status()).isEqualTo(412);
        assertThat(refused.text()).contains("\"condition\":1");
        assertThat(values("a-batch", "h-batch", "q-batch")).containsExactly("2", "1", "2");
    }

    @Test
    void anIdempotencyKeyHoldsOnEveryNodeAlsoForASpanningWrite() throws IOException {
        String increments = batch("", "{'increment':{'key':'q-once'}},{'increment':{'key':'a-once'}}");
        List<String> answers = new ArrayList<>();
        for (String node : cluster.nodes()) {
            try (RawClient client = new RawClient(cluster.http(node))) {
                answers.add(client.exchange(request("POST /v1/batch", increments, "Idempotency-Key: once\r\n"))
                        .text());
                assertThat(client.exchange(request("PUT /v1/key?key=q-other", "x", "Idempotency-Key: once\r\n"))
                                .status())
                        .isEqualTo(422);
            }
        }

        assertThat(answers).containsOnly(answers.getFirst());
        assertThat(values("a-once", "q-once")).containsOnly("1");
    }

    @Test
    void pipelinedWritesKeepTheirOrderAroundSpanningOnes() throws IOException {
        StringBuilder requests = new StringBuilder();
        for (int i = 0; i < 10; i++) {
            requests.append(request("PUT /v1/key?key=q-order", "before" + i));
            String condition = "{'key':'a-order','exists':false},{'key':'q-order','value':'before" + i + "'}";
            requests.append(request("POST /v1/batch", batch(condition, puts("" + i, "q-order"))));
            requests.append(request("POST /v1/increment?key=q-order&by=100", ""));
        }
        try (RawClient client = new RawClient(cluster.http(outsider)).send(requests.toString())) {
            for (int i = 0; i < 10; i++) {
                assertThat(client.answer().status()).isBetween(200, 204);
                assertThat(client.answer().status()).isEqualTo(200);
                assertThat(client.answer().text().strip()).isEqualTo("" + (100 + i));
            }
        }
    }

    @Test
    void aRangeDeleteOverShardsIsOneEventAndSplitsAreNone() throws IOException {
        call("POST /v1/batch", batch("", puts("1", "e-range", "f-range", "k-range", "p-range", "p-rangf")));

        assertThat(call("DELETE /v1/keys?start=f-range&end=p-rangf", "").status())
                .isEqualTo(204);

        assertThat(values("e-range", "f-range", "k-range", "p-range", "p-rangf"))
                .containsExactly("1", "-", "-", "-", "1");
        ShardedCluster.until(
                "the journal has the delete", () -> !deletes("range").isEmpty());
        assertThat(deletes("range"))
                .singleElement()
                .satisfies(event -> assertThat(event.count()).isEqualTo(1));
        assertThat(deletes("flushall"))
                .allSatisfy(event -> assertThat(event.user()).isEqualTo("anonymous"));
    }

    private List<Event> deletes(String action) {
        try {
            return EventList.parse(call("GET /v1/admin/events?kind=delete", "").text()).events().stream()
                    .filter(event -> event.action().equals(action))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void aUserWithHalfTheRightsChangesNothingInAnyShard() throws IOException {
        call("PUT /v1/users/half", "{\"rights\":[{\"write\":\"a-half\"},{\"write\":\"h-half\"}]}");
        String secret =
                call("POST /v1/users/half/secrets", "").text().replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        String setBoth = "redis.call('set', KEYS[1], ARGV[2]) return redis.call('set', ARGV[1], ARGV[2])";
        try (RedisSocket client = cluster.redis(outsider)) {
            assertThat(client.call("AUTH", secret)).isEqualTo("+OK");
            assertThat(client.call("EVAL", setBoth, "1", "a-half", "h-half", "1"))
                    .isEqualTo("+OK");

            assertThat(cluster.call(outsider, "POST /v1/batch", secret, batch("", puts("2", "a-half", "q-half")))
                            .status())
                    .isEqualTo(403);
            assertThat(client.call("MSET", "a-half", "2", "q-half", "2")).startsWith("-NOPERM");
            assertThat(client.call("FLUSHALL")).startsWith("-NOPERM");
            assertThat(client.call("EVAL", "return redis.call('set', 'q-half', 2)", "1", "a-half"))
                    .contains("NOPERM");
            assertThat(client.call("EVAL", "return redis.call('get', 'q-half')", "1", "a-half"))
                    .contains("NOPERM");
            assertThat(values("a-half", "h-half", "q-half")).containsExactly("1", "1", "-");

            // Five parts form one spanning write, which is refused as a whole and then sent singly.
            assertThat(replies(client, "INCR a-half", "INCR h-half", "INCR q-half", "INCR a-half", "INCR h-half"))
                    .map(reply -> reply.split(" ", -1)[0])
                    .containsExactly(":2", ":2", "-NOPERM", ":3", ":3");
        }
    }

    /** The home can commit nothing until the participant has prepared, and that nothing afterwards. */
    @Test
    void aWriteOverTwoShardsIsAnsweredAfterTwoCommitsInARow() throws Exception {
        assertThat(values("a-two", "q-two")).containsOnly("-");
        try (RedisSocket client = cluster.redis(outsider)) {
            disks.hold(cluster.shardOf("a-two"));
            client.sendAll(List.of(List.of("MSET", "a-two", "1", "q-two", "1")));
            CompletableFuture<String> reply = new CompletableFuture<>();
            Thread.startVirtualThread(() -> {
                try {
                    reply.complete(client.reply());
                } catch (IOException e) {
                    reply.completeExceptionally(e);
                }
            });
            ShardedCluster.until("the participant has prepared", () -> isPrepared("q-two"));
            assertThat(reply).isNotDone();

            disks.hold(cluster.shardOf("q-two"));

            assertThat(reply.get()).isEqualTo("+OK");
            assertThat(isPrepared("q-two")).isTrue();
        } finally {
            disks.release();
        }
        assertThat(values("a-two", "q-two")).containsOnly("1");
    }

    // ---- Redis ----

    @Test
    void pipelinesKeepTheirOrderAndAreCutByShardsUpToFourParts() throws IOException {
        try (RedisSocket client = cluster.redis(outsider)) {
            assertThat(replies(client, "SET a-cut 1", "SET b-cut 1", "SET q-cut 1", "RENAME q-cut h-cut", "INCR h-cut"))
                    .containsExactly("+OK", "+OK", "+OK", "+OK", ":2");
            assertThat(values("a-cut", "h-cut", "q-cut")).containsExactly("1", "2", "-");

            assertThat(replies(client, "SET a-cut 2", "SET q-cut 2", "SET b-cut 2"))
                    .containsOnly("+OK");
            assertThat(revisionOf("a-cut")).isLessThan(revisionOf("q-cut"));
            assertThat(revisionOf("q-cut")).isLessThan(revisionOf("b-cut"));

            assertThat(replies(client, "INCR a-cut", "INCR q-cut", "INCR h-cut", "INCR q-cut", "INCR b-cut"))
                    .containsExactly(":3", ":3", ":3", ":4", ":3");
            assertThat(revisionOf("b-cut")).as("five steps of one write").isEqualTo(revisionOf("a-cut") + 4);
        }
    }

    private long revisionOf(String key) {
        return Objects.requireNonNull(entry(key)).revision();
    }

    @Test
    void collectionsMoveBetweenShardsWithTheirDeadlines() throws IOException {
        try (RedisSocket client = cluster.redis(outsider)) {
            List<String> members = new ArrayList<>(List.of("RPUSH", "a-list"));
            for (int i = 0; i < 2000; i++) {
                members.add("member" + i);
            }
            assertThat(client.call(members.toArray(String[]::new))).isEqualTo(":2000");
            assertThat(replies(client, "EXPIRE a-list 1000", "RENAME a-list q-list", "LMOVE q-list h-list RIGHT LEFT"))
                    .containsExactly(":1", "+OK", "$10 member1999");

            assertThat(replies(client, "RPUSH q-list x", "PERSIST q-list", "LPOP h-list", "DEL a-list"))
                    .containsExactly(":2000", ":1", "$10 member1999", ":0");
        }
    }

    @Test
    void execLocksTheWatchedKeysOfOtherShards() throws IOException {
        try (RedisSocket client = cluster.redis(outsider);
                RedisSocket other = cluster.redis(cluster.leader(1))) {
            String[] transaction = {"MULTI", "INCR a-watch", "INCR h-watch", "EXEC"};
            assertThat(other.call("MSET", "b-watch", "1", "q-watch", "1")).isEqualTo("+OK");
            assertThat(client.call("WATCH", "b-watch", "q-watch", "r-watch")).isEqualTo("+OK");
            assertThat(replies(client, transaction)).endsWith("*2 :1 :1");

            for (String changed : List.of("b-watch", "q-watch", "r-watch")) {
                assertThat(client.call("WATCH", "b-watch", "q-watch", "r-watch"))
                        .isEqualTo("+OK");
                assertThat(other.call("MSET", "i-watch", "2", changed, "2")).isEqualTo("+OK");
                assertThat(replies(client, transaction)).as(changed).endsWith("*-1");
            }
            assertThat(values("a-watch", "h-watch")).containsOnly("1");
        }
    }

    @Test
    void aScriptThatOneNodeHasLoadedRunsInEachHomeAndReachesUndeclaredKeys() throws IOException {
        try (RedisSocket client = cluster.redis(outsider)) {
            String name = client.call(
                            "SCRIPT", "LOAD", "redis.call('incr', KEYS[1]) return redis.call('incr', 'r-lua')")
                    .substring("$40 ".length());

            assertThat(replies(
                            client,
                            "EVALSHA " + name + " 1 a-lua",
                            "EVALSHA " + name + " 1 h-lua",
                            "EVALSHA " + name + " 1 q-lua"))
                    .containsExactly(":1", ":2", ":3");
            assertThat(values("a-lua", "h-lua", "q-lua", "r-lua")).containsExactly("1", "1", "1", "3");
        }
    }

    @Test
    void aKilledScriptFreesItsKeysInAllShards() throws Exception {
        try (RedisSocket client = cluster.redis(outsider);
                RedisSocket killer = cluster.redis(outsider)) {
            String endless = "redis.call('set', KEYS[2], 1) while true do end";
            client.sendAll(List.of(List.of("EVAL", endless, "2", "h-kill", "q-kill")));
            ShardedCluster.until("the script is killed", () -> {
                try {
                    return killer.call("SCRIPT", "KILL").equals("+OK");
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            });

            assertThat(client.reply()).startsWith("-ERR Script killed by user");
            assertThat(killer.call("INCR", "q-kill")).isEqualTo(":1");
        }
    }

    @Test
    void flushdbAndFlushallReachAllShards() throws IOException {
        try (RedisSocket client = cluster.redis(outsider)) {
            assertThat(replies(client, "SELECT 1", "SET other 1", "SELECT 0", "MSET a-flush 1 h-flush 1 q-flush 1"))
                    .containsOnly("+OK");

            assertThat(client.call("FLUSHDB")).isEqualTo("+OK");
            assertThat(values("a-flush", "h-flush", "q-flush")).containsOnly("-");
            assertThat(replies(client, "SET q-flush 1", "SELECT 1", "INCR other"))
                    .endsWith(":2");

            assertThat(client.call("FLUSHALL")).isEqualTo("+OK");
            assertThat(values("q-flush")).containsOnly("-");
            assertThat(client.call("INCR", "other")).isEqualTo(":1");
        }
    }

    @Test
    void waitCountsTheReplicasOnEveryNode() throws IOException {
        for (String node : cluster.nodes()) {
            try (RedisSocket client = cluster.redis(node)) {
                assertThat(replies(client, "SET h-wait 1", "WAIT 2 0", "WAIT 3 100"))
                        .as(node)
                        .containsExactly("+OK", ":2", ":2");
            }
        }
    }
}
