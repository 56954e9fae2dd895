package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.NewSecret;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallFuture;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Users;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.protocol.CheckedScan;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** Changes of users while the node that leads shard 1 applies nothing of the root. Shard 2 is sound. */
@Tag("proof")
@Timeout(180)
@Execution(ExecutionMode.SAME_THREAD)
class ShardedUsersTest {

    private static final String RIGHTS = "{\"rights\":[{\"write\":\"\"}]}";
    private static final String LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
    private static final String LACKING = "shard 1 has not confirmed";

    private final CompletableFuture<Void> free = new CompletableFuture<>();
    private ShardedCluster cluster;
    private String secret = "";

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 3, options -> options).startSharded("m");
        ok("a", "POST /v1/shards/balancer?paused=true", null, "");
        ok("a", "PUT /v1/users/app", null, RIGHTS);
        secret =
                NewSecret.parse(ok("a", "POST /v1/users/app/secrets", null, "")).secret();
        cluster.transfer(0, "a");
        cluster.transfer(1, "c");
        cluster.transfer(2, "b");
    }

    @AfterEach
    void stop() {
        free.complete(null);
        cluster.close();
    }

    private void stallRootOfC() {
        ShardReplica root = Objects.requireNonNull(cluster.host("c").replica(0));
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
        root.awaitRevision(root.store().revision() + 1, deadlineNanos, _ -> free.join());
        ShardedCluster.until("the root of c has stalled", () -> {
            cluster.server("a").served().replica().awaitTime(deadlineNanos, _ -> {});
            return free.getNumberOfDependents() > 0;
        });
    }

    private Answer call(String node, String line, @Nullable String user, String body) {
        try {
            return cluster.call(node, line, user, body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String ok(String node, String line, @Nullable String user, String body) {
        Answer answer = call(node, line, user, body);
        assertThat(answer.status()).as(answer.text()).isIn(200, 204);
        return answer.text();
    }

    private String unconfirmed(String node, String line, String body) {
        Answer answer = call(node, line, null, body);
        assertThat(answer.status()).as(answer.text()).isEqualTo(504);
        assertThat(answer.text()).containsIgnoringCase(LACKING);
        return answer.text();
    }

    private String findings() {
        return ok("b", "GET /v1/admin/findings?nodes=all", null, "");
    }

    @Test
    void aChangeFailsUntilEveryShardHasItAlsoWhenItIsRepeated() throws IOException {
        ok("a", "PUT /v1/users/other", null, RIGHTS);
        ok("a", "PUT /v1/quotas?prefix=q/&max_bytes=1048576", null, "");
        stallRootOfC();

        assertThat(unconfirmed("b", "DELETE /v1/users/app", "")).contains("is saved");
        assertThat(unconfirmed("a", "DELETE /v1/users/app?timeout=3s", "")).contains("there is no user 'app'");
        for (int time = 0; time < 2; time++) {
            unconfirmed("a", "DELETE /v1/quotas?prefix=q/&timeout=3s", "");
        }
        try (RedisSocket redis = cluster.redis("a")) {
            assertThat(redis.call("FUNCTION", "LOAD", LIBRARY))
                    .startsWith("-UNKNOWN")
                    .contains(LACKING);
            assertThat(redis.call("FUNCTION", "LOAD", LIBRARY)).contains("already exists", LACKING);
        }
        Answer added = call("b", "POST /v1/users/other/secrets", null, "");
        assertThat(added.status()).isEqualTo(202);
        assertThat(NewSecret.warning(added.text())).contains(LACKING);
        assertThat(call("a", "PUT /v1/users/No!", null, RIGHTS).status()).isEqualTo(400);
        ShardedCluster.until("the shard is named", () -> findings().contains("Shard 1 has not confirmed"));

        free.complete(null);
        ShardedCluster.until("the shard has the change", () -> !findings().contains("shard-users"));
        assertThat(call("b", "DELETE /v1/users/app", null, "").status()).isEqualTo(404);
        Users ofLeader = cluster.server("a").served().users().known();
        long revision = ofLeader.table().revision();
        assertThat(call("b", "DELETE /v1/quotas?prefix=q/", null, "").status()).isEqualTo(404);
        assertThat(ofLeader.table().revision())
                .as("a write could remove a quota that is set meanwhile")
                .isEqualTo(revision);
        assertThat(call("c", "PUT /v1/key?key=a", secret, "").status()).isEqualTo(401);
        ok("a", "PUT /v1/key?key=a", NewSecret.parse(added.text()).secret(), "");
    }

    @Test
    void aShardThatHasAChangeListsNoKeysForANodeThatLacksIt() throws IOException {
        String script = "return redis.call('keys', '*')";
        try (RedisSocket redis = cluster.redis("c")) {
            ok("a", "PUT /v1/users/app", null, "{\"rights\":[{\"read\":\"\"},{\"write\":\"\"}]}");
            assertThat(redis.call("AUTH", "app", secret)).startsWith("+OK");
            assertThat(redis.call("MSET", "a", "1", "zebra", "1")).startsWith("+OK");
            assertThat(redis.call("EVAL", script, "1", "a")).contains("zebra");
            assertThat(redis.call("EVAL_RO", script, "1", "a")).contains("zebra");
            stallRootOfC();
            unconfirmed("a", "DELETE /v1/users/app?timeout=3s", "");

            assertThat(redis.call("EVAL", script, "1", "a")).contains(LACKING);
        }
        // A script that only reads would repeat this scan until its deadline.
        ShardCalls calls = cluster.shards("c").calls();
        ShardRequest.Scan scan = new ShardRequest.Scan(Tenant.SYSTEM, KeyRange.atLeast(new byte[] {'m'}), false, 8);
        CompletableFuture<ShardReply> page = new CompletableFuture<>();
        calls.scan(
                2, new CheckedScan(new AttemptId(AttemptId.READ, 1, 1), calls.usersRevision(), scan), page::complete);
        assertThat(page.join())
                .isInstanceOfSatisfying(
                        ShardReply.Unavailable.class,
                        refusal -> assertThat(refusal.reason()).contains("a change of users"));
    }

    @Test
    void aChangeDoesNotWaitForAChildThatWillInheritIt() {
        AttemptId attempt = new AttemptId(2, Long.MAX_VALUE, 1); // Its home never reaches that term.
        ShardRequest lock = new ShardRequest.Lock(attempt, Tenant.SYSTEM, List.of(new byte[] {'~'}), List.of(), true);
        ShardedCluster.until(
                "a row is prepared",
                () -> ask(lock) instanceof ShardReply.Locked locked
                        && ask(new ShardRequest.Prepare(attempt, locked.lock(), Slice.EMPTY))
                                instanceof ShardReply.Done);
        long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
        ShardAdmin admin = cluster.shards("a").admin();
        Job split =
                admin.splitAt(new byte[] {'t'}, Sender.SYSTEM, deadlineNanos).join();
        ShardedCluster.until(
                "the split waits",
                () -> cluster.shards("a").map().catalogue().runningJobs().stream()
                        .anyMatch(job -> job.step() == Job.Step.WRITE));

        ok("a", "DELETE /v1/users/app", null, "");

        long removed = cluster.server("a").served().users().known().table().revision();
        assertThat(willInherit(removed, split.child())).isTrue();
        ShardedCluster.until(
                "the row is finished",
                () -> ask(new ShardRequest.Finish(attempt, ShardRequest.Finish.ABORTED)) instanceof ShardReply.Done);
        assertThat(admin.await(split.number(), deadlineNanos).join().step()).isEqualTo(Job.Step.DONE);
        assertThat(willInherit(removed, split.child()))
                .as("a child that exists must answer for itself")
                .isFalse();
    }

    private ShardReply ask(ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        cluster.shards("a").calls().call(2, request, reply::complete);
        return reply.join();
    }

    private boolean willInherit(long revision, int child) {
        String leader = cluster.leader(2);
        CallFuture answer = new CallFuture();
        byte[] question = new BodyWriter(12).i64(revision).i32(child).bytes();
        cluster.host(leader.equals("a") ? "b" : "a")
                .nodeHost()
                .transport(2)
                .call(leader, MessageIds.SHARD_CHILD_USERS, question, 30_000, answer);
        return answer.join()[0] == 1;
    }

    @Test
    void aShardThatHasAChangeTakesNoPartInWritesOfAHomeThatLacksIt() throws IOException {
        try (RedisSocket redis = cluster.redis("c")) {
            assertThat(redis.call("AUTH", "app", secret)).startsWith("+OK");
            assertThat(redis.call("MSET", "a", "old", "z", "old")).startsWith("+OK");
            stallRootOfC();
            unconfirmed("a", "DELETE /v1/users/app/secrets/" + secret.split("_", -1)[1], "");

            for (List<String> write : List.of(
                    List.of("MSET", "a", "new", "z", "new"),
                    List.of("EVAL", "return redis.call('get', KEYS[2])", "2", "a", "z"))) {
                assertThat(redis.call(write.toArray(String[]::new))).contains(LACKING, "nothing was written");
            }
        }
        free.complete(null);
        assertThat(ok("a", "GET /v1/key?key=z", null, "")).isEqualTo("old");
        try (RedisSocket redis = cluster.redis("c")) {
            ShardedCluster.until("the shard has the change", () -> !findings().contains("shard-users"));
            assertThat(redis.call("MSET", "a", "new", "z", "new")).startsWith("+OK");
        }
    }
}
