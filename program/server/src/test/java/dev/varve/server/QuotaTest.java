package dev.varve.server;

import static dev.varve.server.QuotaClient.MIB;
import static dev.varve.server.QuotaClient.keys;
import static dev.varve.server.SharedServer.assertProblem;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.quotas.QuotaChange;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UserRows;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Quotas on one server. */
@Timeout(120)
class QuotaTest {

    @TempDir
    private Path directory = Path.of("");

    private final FaultyMachine machine = new FaultyMachine();
    private VarveServer server;
    private QuotaClient client;

    @BeforeEach
    void start() throws IOException {
        server = VarveServer.start(QuotaClient.options(directory).build(), machine.environment());
        client = new QuotaClient(server);
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private String call(String line) {
        return client.call(line.split(" ", -1));
    }

    private void fillUp(String prefix) {
        client.set(prefix, MIB, "refuse");
        assertThat(client.fill(keys(prefix, 0, 2000)))
                .containsSubsequence("+OK")
                .last()
                .asString()
                .startsWith("-OOM");
        client.await(prefix, quota -> quota.usedBytes() == client.du(prefix));
    }

    @Test
    @Tag("proof")
    void aFullPrefixRefusesWhatAddsAlsoAfterARestartUntilKeysAreDeleted() throws IOException {
        for (String line : List.of(
                "RPUSH t/list a b c d e",
                "ZADD t/scores 1 a 2 b",
                "HSET t/hash a 1 b 2",
                "XADD t/stream 1-1 a b",
                "XGROUP CREATE t/stream group 0",
                "SET outside 1234567890",
                "SADD members a b c")) {
            assertThat(call(line)).doesNotStartWith("-");
        }
        fillUp("t/");
        assertThat(client.du("t/")).isBetween((long) MIB, 17L * MIB / 10);
        client.set("t/", 8 * MIB, "refuse");
        client.fill(keys("t/more", 0, 100)); // The pops below must not make room.
        client.await("t/", quota -> quota.usedBytes() == client.du("t/"));
        client.set("t/", MIB, "refuse");
        stop();
        start();

        for (String line : List.of(
                "SET t/new 1",
                "GETSET t/new 1",
                "MSET free 1 t/new 1",
                "APPEND t/100000 more",
                "SETRANGE t/100000 5000 x",
                "RPUSH t/list e",
                "COPY outside t/new",
                "RENAME outside t/new",
                "SUNIONSTORE t/new members",
                "SORT members ALPHA STORE t/new",
                "EVAL redis.call('set','t/'..'new',1) 0",
                "EVAL redis.call('set','t/new',('x'):rep(500));redis.call('lpop','t/list') 0")) {
            assertThat(call(line)).as(line).startsWith("-OOM the keys under \"t/\" have reached their quota");
        }
        assertProblem(client.http("PUT /v1/key?key=t/new", "1"), 507, "quota-exceeded");
        assertThat(call("EXISTS free t/new")).isEqualTo(":0");
        for (String line : List.of(
                "SET free 1",
                "LPOP t/list",
                "BRPOP t/list 0",
                "LMOVE t/list t/active LEFT RIGHT",
                "EVAL redis.call('rpoplpush','t/list','t/active');return(redis.call('hset','t/job','lock',1)) 0",
                "EVAL redis.call('del','t/lock');return(redis.call('zadd','t/done',1,'job')) 0",
                "ZPOPMIN t/scores",
                "HDEL t/hash a",
                "XREADGROUP GROUP group worker STREAMS t/stream >",
                "XACK t/stream group 1-1",
                "XDEL t/stream 1-1",
                "EXPIRE t/100000 1000",
                "GETDEL t/100001")) {
            assertThat(call(line)).as(line).doesNotStartWith("-").isNotIn(":0", "$-1", "*-1");
        }
        assertThat(client.callAll(List.of(List.of("SET", "t/new", "1"), List.of("DEL", "t/100002"))))
                .last()
                .isEqualTo(":1");
        assertThat(client.http("GET /v1/admin/findings").text()).contains("quota-full", "Quota 1 has");
        assertThat(client.http("GET /metrics").text())
                .contains("varve_quota_refused_writes_total{quota=\"1\",when_full=\"refuse\"} 1");

        assertThat(client.http("DELETE /v1/keys?prefix=t/1").status()).isLessThan(300);
        client.await("t/", quota -> quota.usedBytes() < MIB);
        ShardedCluster.until("a write passes", () -> call("SET t/new 1").equals("+OK"));
    }

    @Test
    @Tag("proof")
    void overwritesDoNotFillAPrefix() {
        client.set("t/", MIB, "refuse");
        for (int round = 0; round < 5; round++) {
            assertThat(client.fill(keys("t/", 0, 800))).containsOnly("+OK");
        }
    }

    @Test
    @Tag("proof")
    void theLeastRecentlyUsedKeysOfTheCacheGoAndNoOthers() {
        call("RPUSH queue a b c");
        call("SET c 1");
        call("SET c0 1");
        List<String> members = new ArrayList<>(List.of("SADD", "c/set"));
        members.addAll(keys("member", 0, 1000));
        client.callAll(List.of(
                members,
                List.of("HSET", "c/hash", "a", "x".repeat(20_000)),
                List.of("SET", "c/ttl", "1", "EX", "999")));
        client.set("c/", 2 * MIB, "evict");
        client.fill(keys("c/", 0, 1900));
        client.await("c/", quota -> quota.keys() == 1903);

        client.read(keys("c/", 0, 100));
        keys("c/", 100, 150).forEach(key -> client.http("GET /v1/key?key=" + key));
        keys("c/", 150, 200)
                .forEach(key -> client.call("EVAL", "redis.call('get',ARGV[1]) redis.call('del','x')", "0", key));
        call("HGET c/hash a");
        client.fill(keys("c/", 1900, 2600));

        assertThat(client.awaitEviction("c/")).isGreaterThan(17L * MIB / 10);
        assertThat(client.present("c/", keys("c/", 0, 200))).isEqualTo(200);
        assertThat(client.present("c/", keys("c/", 200, 500))).isLessThan(100);
        assertThat(client.present("c/", keys("c/", 1900, 2600))).isEqualTo(700);
        assertThat(call("EXISTS queue c c0 c/hash")).isEqualTo(":4");
        assertThat(call("INFO stats")).containsPattern("evicted_keys:\\d{3}");

        for (int next = 2600; client.present("c/", List.of("c/set", "c/ttl", "c/hash")) > 0; next += 1000) {
            assertThat(next).as("keys until the collections are evicted").isLessThan(30_000);
            client.fill(keys("c/", next, next + 1000));
        }
        assertThat(call("SADD c/set " + members.getLast())).isEqualTo(":1");
        assertThat(call("LRANGE queue 0 -1")).isEqualTo("*3 $1 a $1 b $1 c");
    }

    @Test
    @Tag("proof")
    void aLowerLimitShrinksTheCacheAndOneListInConstantUseCannotOutgrowIt() {
        client.fill(keys("c/", 0, 8000));
        client.set("c/", MIB, "evict");
        assertThat(client.awaitEviction("c/")).isGreaterThan(7L * MIB / 10);

        String item = "x".repeat(100_000);
        for (int i = 0; i < 100; i++) {
            assertThat(client.call("RPUSH", "c/list", item)).matches(":\\d\\d?");
            assertThat(client.du("c/")).isLessThan(3L * MIB);
        }
    }

    @Test
    @Tag("proof")
    void aCacheOfManySmallKeysInTablesIsSampled() {
        long limit = 3 * MIB;
        client.set("c/", limit, "evict");
        for (int batch = 0; batch < 100; batch++) {
            List<String> command = new ArrayList<>(List.of("MSET"));
            for (int i = 4000 * batch; i < 4000 * (batch + 1); i++) {
                command.addAll(List.of("c/" + Integer.toHexString(i * 0x9e3779b1), "v".repeat(i % 20)));
            }
            assertThat(client.callAll(List.of(command))).containsOnly("+OK");
            if (batch % 10 == 9) {
                server.store().flush();
            }
        }
        assertThat(client.awaitEviction("c/")).isBetween(limit * 8 / 10, limit * 11 / 10);
    }

    @Test
    @Tag("proof")
    void aPrefixThatCannotBeCountedTakesWritesAndLosesNothingUntilItCan() {
        client.fill(keys("c/", 0, 2000));
        server.store().flush();
        machine.failingReader = "varve-quotas";
        client.set("c/", MIB, "evict");

        assertThat(client.fill(keys("c/", 2000, 2200))).containsOnly("+OK");
        assertThat(client.http("GET /v1/quotas").text()).contains("\"counted\":false", "\"evictedKeys\":0");
        machine.failingReader = "";
        assertThat(client.awaitEviction("c/")).isGreaterThan(7L * MIB / 10);
    }

    @Test
    void whileARowCannotBeReadTheFormerQuotasHold() {
        client.set("t/", MIB, "refuse");
        assertThat(client.call("SET", "t/large", "x".repeat(MIB))).isEqualTo("+OK");
        FrameEncoder row = new FrameEncoder(0)
                .add(FrameKind.PUT, true, Frames.SYSTEM, new byte[] {UserRows.QUOTAS, 'u'}, new byte[] {99});
        server.store()
                .writer()
                .prepare(new WriteBatch(), row, Durability.MAJORITY, (_, _) -> {})
                .submit();

        ShardedCluster.until(
                "a finding", () -> client.http("GET /v1/admin/findings").text().contains("quotas-unreadable"));
        ShardedCluster.until("writes are refused", () -> call("SET t/new 1").startsWith("-OOM"));
        assertThat(call("SET u 1")).isEqualTo("+OK");
        assertThat(client.http("GET /v1/quotas", "").text()).contains("quotas cannot be read");
        assertThat(client.http("PUT /v1/quotas?prefix=a&max_bytes=" + MIB, "").text())
                .contains("cannot be read");
    }

    @Test
    void aSubscriberGetsEvictedAndNoDel() throws IOException {
        assertThat(call("CONFIG SET notify-keyspace-events Ege")).isEqualTo("+OK");
        try (QuotaClient subscriber = new QuotaClient(server)) {
            subscriber.call("PSUBSCRIBE", "__keyevent@1__:*");
            call("SELECT 1");
            client.call("HSET", "large", "a", "x".repeat(2 * MIB));
            client.set("@redis-db/1/", MIB, "evict");

            assertThat(subscriber.redis.reply()).endsWith("__keyevent@1__:evicted $5 large");
            call("SET small 1");
            call("DEL small");
            assertThat(subscriber.redis.reply()).endsWith("__keyevent@1__:del $5 small");
        }
    }

    @Test
    void badRequestsAndUsersWithoutAdminChangeNothing() {
        String route = "PUT /v1/quotas?max_bytes=" + MIB;
        client.set("t/", MIB, "refuse");
        assertProblem(client.http(route), 400, "missing-parameter");
        assertProblem(client.http(route + "&prefix="), 400, "empty-parameter");
        assertProblem(client.http(route + "&prefix=a&all=true"), 400, "malformed-parameter");
        assertProblem(client.http(route + "&prefix=a&when_full=lru"), 400, "malformed-parameter");
        assertProblem(client.http("PUT /v1/quotas?prefix=a&max_bytes=20"), 400, "invalid-argument");
        assertThat(client.http(route + "&all=true").text()).contains("overlaps", "only one quota");
        assertProblem(client.http("DELETE /v1/quotas?prefix=t"), 404, "quota-not-found");
        assertThat(call("CONFIG SET maxmemory 1gb")).startsWith("-ERR").contains("varve quota set");
        assertThat(call("CONFIG SET maxmemory-policy allkeys-lru")).contains("varve quota set");

        client.set("other/", MIB, "evict");
        client.http("PUT /v1/users/app", "{\"rights\":[{\"write\":\"t/\"},{\"monitor\":true}]}");
        String secret =
                client.http("POST /v1/users/app/secrets").text().replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        String app = "Authorization: Bearer " + secret + "\r\n";
        assertProblem(client.http(route + "0&prefix=t/", "", app), 403, "not-allowed");
        assertProblem(client.http("DELETE /v1/quotas?prefix=t/", "", app), 403, "not-allowed");
        assertThat(client.http("GET /v1/quotas", "", app).text())
                .contains("{\"id\":2,\"hidden\":true,", "{\"id\":1,\"prefix\":\"t/\",\"maxBytes\":" + MIB + ",");

        assertThat(client.call("SET", "t/large", "x".repeat(MIB))).isEqualTo("+OK");
        ShardedCluster.until("writes are refused", () -> call("SET t/new 1").startsWith("-OOM"));
        assertThat(client.http("DELETE /v1/quotas?prefix=t/").status()).isEqualTo(204);
        assertThat(call("SET t/new 1")).isEqualTo("+OK");
    }

    @Test
    void aPrefixThatEndsInTheNumberOfADatabaseChangesNothing() {
        call("SET @redis-db/12/queue job");
        for (Answer answer : List.of(
                client.http("PUT /v1/quotas?prefix=@redis-db/1&when_full=evict&max_bytes=" + MIB),
                client.http("DELETE /v1/keys?prefix=@redis-db/1"),
                client.http("DELETE /v1/keys?prefix64=QHJlZGlzLWRiLzE%3D&all=true"),
                client.http("POST /v1/batch", "{\"do\":[{\"deleteRange\":{\"prefix\":\"@redis-db/1\"}}]}"),
                client.http("PUT /v1/shards/kept?prefix=@redis-db/1"),
                client.http("PUT /v1/users/app", "{\"rights\":[{\"read\":\"@redis-db/1\"}]}"))) {
            assertProblem(answer, 400, "invalid-argument");
            assertThat(answer.text()).contains("lacks its last slash", "@redis-db/1/");
        }
        assertThat(client.http("DELETE /v1/keys?prefix=@redis-db/1/").status()).isEqualTo(204);
        assertThat(client.http("GET /v1/keys?prefix=@redis-db/1").text()).contains("job");
    }

    @Test
    void storedMistakesAreFoundAndCanBeRemoved() {
        byte[] cut = "@redis-db/1".getBytes(UTF_8);
        client.set("cache:*", MIB, "evict");
        store(new SettingChange.OfQuota(new QuotaChange(cut, MIB, WhenFull.EVICT)));
        store(new SettingChange.Put(
                "app",
                false,
                List.of(new Right(Right.Kind.READ, cut)),
                SettingChange.Put.ABSENT,
                SettingChange.Guard.ANY_ADMIN));
        client.await("cache:*", _ -> true);
        assertThat(client.http("GET /v1/admin/findings").text())
                .contains("quota-lacks-slash", "Quota 2:", "right-lacks-slash", "User app:")
                .contains("quota-covers-nothing", "Quota 1:")
                .doesNotContain("@redis-db");

        String user = "PUT /v1/users/app";
        String both = "{\"rights\":[{\"read\":\"@redis-db/1\"},{\"read\":\"@redis-db/1/\"}]}";
        assertProblem(client.http(user, both.replace("read", "write")), 400, "invalid-argument");
        assertThat(client.http(user, both).status()).isEqualTo(200);
        assertThat(client.http(user, "{\"rights\":[{\"read\":\"@redis-db/1/\"}]}")
                        .status())
                .isEqualTo(200);
        assertThat(client.http("DELETE /v1/quotas?prefix=@redis-db/1").status()).isEqualTo(204);
        client.set("@redis-db/1/", MIB, "evict");
        call("SET cache:*1 a");
        client.await("cache:*", quota -> quota.keys() == 1);
        assertThat(client.http("GET /v1/admin/findings").text()).doesNotContain("lacks-slash", "covers-nothing");
    }

    /** Makes a change without the checks of the routes, as version 0.4.0 did. */
    private void store(SettingChange change) {
        CompletableFuture<UserOutcome> outcome = new CompletableFuture<>();
        Sender admin = new Sender(User.ADMIN_SECRET, 0, 0);
        server.served().users().change(change, admin, WriteSequencer.NO_DEADLINE, outcome::complete);
        assertThat(outcome.join()).matches(UserOutcome::isSaved);
    }
}
