package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.users.Users;
import dev.varve.protocol.NewSecret;
import dev.varve.replication.node.ShardReplica;
import dev.varve.server.RawClient.Answer;
import dev.varve.server.resp.RedisSocket;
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

/** Changes of users at level 8, while the node that leads shard 1 applies nothing of the root. Shard 2 is sound. */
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
        cluster = new ShardedCluster(directory, 3, options -> options.maxLevel(8)).startSharded("m");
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
