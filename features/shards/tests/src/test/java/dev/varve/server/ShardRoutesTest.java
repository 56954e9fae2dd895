package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.InsightOptions;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.BackupLog;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.DamageReport;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SlowRequests;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.Store;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RevisionFrame;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What an operator sees of four nodes with three shards. The last shard has moved to the fourth node. */
@Tag("proof")
@Timeout(120)
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ShardRoutesTest {

    private static final int VALUE_BYTES = 10_000;

    private ShardedCluster cluster;

    /** The node that has only shard 3. */
    private String spare = "";

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 4, options -> options.insight(new InsightOptions(Duration.ZERO, true)));
        cluster.startAll();
        ok("a", "PUT /put?key=app/a");
        assertThat(list("a").shards()).isEmpty();
        assertThat(ok("a", "GET /v1/cluster") + ok("a", "GET /metrics")).doesNotContain("sharded", "varve_shard");
        assertThat(ok("a", "POST /v1/backup/holds")).doesNotContain("shards");
        assertThat(refusal("POST /v1/shards/split?key=m").remedy()).contains("varve shards enable");
        assertThat(refusal("POST /v1/shards/enable").remedy()).contains("confirm=true");

        run("POST /v1/shards/enable?confirm=true&paused=true");
        run("POST /v1/shards/split?key=app/m");
        run("POST /v1/shards/split?key=secret");
        spare = cluster.without(3);
        run("POST /v1/shards/move?shard=3&from=" + cluster.nodesOf(3).getLast() + "&to=" + spare);
        ShardedCluster.until(
                "all replicas serve",
                () -> list(spare).shards().stream()
                        .flatMap(shard -> shard.replicas().stream())
                        .allMatch(ShardStatus.Replica::serves));
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private Answer call(String node, String line, @Nullable String secret, String body) {
        try {
            return cluster.call(node, line, secret, body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Repeats a request while a node is behind or elects. */
    private Answer answer(String node, String line, String body) {
        AtomicReference<@Nullable Answer> last = new AtomicReference<>();
        ShardedCluster.until(line, () -> {
            Answer answer = call(node, line, null, body);
            last.set(answer);
            return answer.status() != 503;
        });
        return Objects.requireNonNull(last.get());
    }

    private String ok(String node, String line) {
        Answer answer = answer(node, line, line.startsWith("PUT /put") ? "v".repeat(VALUE_BYTES) : "");
        assertThat(answer.status()).as("%s: %s", line, answer.text()).isIn(200, 204);
        return answer.text();
    }

    private ReceivedProblem refusal(String line) {
        Answer answer = answer("a", line, "");
        assertThat(answer.status()).as("%s: %s", line, answer.text()).isEqualTo(400);
        return ReceivedProblem.parse(answer.status(), answer.body());
    }

    private ShardStatus list(String node) {
        return ShardStatus.parse(ok(node, "GET /v1/shards"));
    }

    private void run(String line) {
        long number = ShardJob.parse(ok("b", line)).number();
        for (String node : cluster.nodes()) {
            ShardedCluster.until(line, () -> {
                ShardJob job = list(node).job(number);
                return job != null && job.step().equals(ShardJob.DONE);
            });
        }
    }

    private double metric(String node, String name) {
        return Double.parseDouble(ok(node, "GET /metrics").replaceAll("(?s).*\n" + name + " (\\S+).*", "$1"));
    }

    @Test
    void theListHasTheShardsInTheOrderOfTheirKeys() {
        ShardStatus status = list("a");

        assertThat(status.shards())
                .map(shard -> shard.id() + " " + shard.start() + " " + shard.end() + " "
                        + shard.replicas().size())
                .containsExactly("1 null app/m 3", "2 app/m secret 3", "3 secret null 3");
        assertThat(status.jobs()).map(ShardJob::kind).containsExactly("enable", "split", "split", "move");
        assertThat(ClusterStatus.parse(ok(spare, "GET /v1/cluster")).sharded()).isTrue();
    }

    @Test
    void onlyItsReadersSeeABoundaryOrAKeptPrefix() {
        assertThat(answer("a", "PUT /v1/users/watcher", "{\"rights\":[{\"monitor\":true},{\"read\":\"app/\"}]}")
                        .status())
                .isEqualTo(200);
        String secret = ok("a", "POST /v1/users/watcher/secrets").replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
        ok("a", "PUT /v1/shards/kept?prefix=secret/");
        assertThat(list("a").kept()).containsExactly(ShownKey.of("secret/"));

        assertThat(call("a", "GET /v1/shards", secret, "").text())
                .contains("app/m", "\"kept\":[{\"hidden\":true}]")
                .doesNotContain("secret");
        assertThat(call("a", "DELETE /v1/shards/kept?prefix=secret/", secret, "")
                        .status())
                .isEqualTo(403);
        assertThat(refusal("POST /v1/shards/split?key=secret/m").detail()).contains("kept prefix");

        ok("a", "DELETE /v1/shards/kept?prefix=secret/");
        assertThat(list("a").kept()).isEmpty();
    }

    @Test
    void badInputNamesItsRemedyAndBeginsNoJob() {
        for (String target : List.of(
                "enable?confirm=true",
                "split?key=secret",
                "split",
                "split?key=k&shard=1",
                "split?shard=9",
                "split?shard=x",
                "merge?shard=1",
                "merge?shard=1&with=1",
                "merge?shard=1&with=3",
                "merge?shard=1&with=9",
                "balancer",
                "balancer?rest=0",
                "balancer?max_shard_bytes=1000",
                "balancer?paused=maybe",
                "move?shard=1",
                "move?shard=0&to=a",
                "move?shard=3&from=" + spare + "&to=nobody")) {
            ReceivedProblem problem = refusal("POST /v1/shards/" + target);
            assertThat(problem.remedy()).as(target).isNotEmpty().doesNotContainIgnoringCase("nothing was changed");
        }
        assertThat(list("a").jobs()).hasSize(4);
    }

    @Test
    void aNodeComparesAlsoTheShardsThatItLacks() {
        ShardedCluster.until(
                "all replicas were read",
                () -> ok(spare, "POST /v1/cluster/compare").startsWith("{\"equal\":true"));
        ReplicaComparison result = ReplicaComparison.parse(ok(spare, "GET /v1/cluster/digests"));

        assertThat(result.shards()).map(ReplicaComparison.Shard::id).containsExactly(1, 2, 3);
        assertThat(result.groups()).map(group -> group.replicas().size()).containsExactly(4, 3, 3, 3);
    }

    @Test
    void aScrubReadsAllReplicasOfItsNode() {
        String node = cluster.nodesOf(1).getFirst();
        ok(node, "POST /v1/admin/scrub");
        ShardedCluster.until(
                "the scrub ends",
                () -> !DamageReport.parse(ok(node, "GET /v1/admin/damage")).running());

        for (ShardReplica replica : cluster.host(node).replicas()) {
            assertThat(replica.store().scrubStatus().passes()).isPositive();
        }
        assertThat(metric(node, "varve_scrubs_total")).isGreaterThanOrEqualTo(3);
    }

    @Test
    void theMetricsSumTheReplicas() {
        String node = cluster.nodesOf(1).getFirst();
        double written = metric(node, "varve_written_bytes_total");
        double synced = metric(node, "varve_log_synced_bytes_total");

        ok(node, "PUT /put?key=app/b");
        ok(node, "PUT /put?key=app/x");

        ShardedCluster.until(
                "both writes are counted",
                () -> metric(node, "varve_written_bytes_total") >= written + 2 * VALUE_BYTES
                        && metric(node, "varve_log_synced_bytes_total") >= synced + 2 * VALUE_BYTES);
        assertThat((long) metric(node, "varve_file_bytes"))
                .isGreaterThan(cluster.server(node).store().stats().fileBytes() + VALUE_BYTES);
        assertThat(metric(spare, "varve_shards")).isEqualTo(3);
        assertThat(metric(spare, "varve_shard_replicas")).isEqualTo(1);
        assertThat(metric(node, "varve_prepared_rows") + metric(node, "varve_spanning_commands"))
                .isZero();
    }

    @Test
    void theAlarmsAndPanelsOfShardsFindTheirMetrics() throws IOException {
        AlarmsTest.assertThatAllOfShardsExists(ok(spare, "GET /metrics"));
        for (String node : cluster.nodes()) {
            ShardedCluster.until(
                    "no alarm has a cause on " + node,
                    () -> Stream.of("shards_lacking_replicas", "shard_replicas_missing", "shard_job_age_seconds")
                            .allMatch(name -> metric(node, "varve_" + name) == 0));
        }
    }

    @Test
    void aBackupHasAHoldOfEachGroupAndRenewsIt() {
        List<String> holds = new ArrayList<>();
        for (int backup = 0; backup < 3; backup++) {
            for (int shard : List.of(0, 3)) {
                BackupHold hold = BackupHold.parse(ok(spare, "POST /v1/backup/holds?shard=" + shard));
                assertThat(hold.shards()).containsExactly(1, 2, 3);
                holds.add("/v1/backup/holds/" + hold.id());
            }
        }
        assertThat(call(spare, "POST /v1/backup/holds?shard=1", null, "").text())
                .contains("not-leader", "no replica of shard 1");
        assertThat(refusal("POST /v1/backup/holds?shard=-1").message()).contains("shard");

        for (String hold : holds) {
            ok(spare, "PUT " + hold);
            ok(spare, "DELETE " + hold);
            assertThat(answer(spare, "PUT " + hold, "").status()).isEqualTo(410);
        }
    }

    @Test
    void aPreparedRowWithoutAnOutcomeIsFoundThroughAnyNode() {
        byte[] key = "app/locked".getBytes(StandardCharsets.UTF_8);
        AttemptId attempt = new AttemptId(3, Long.MAX_VALUE, 1); // Its home never reaches that term.
        ShardReply.Locked locked = (ShardReply.Locked)
                toFirstShard(new ShardRequest.Lock(attempt, Tenant.SYSTEM, List.of(key), List.of(), true));
        assertThat(toFirstShard(new ShardRequest.Prepare(attempt, locked.lock(), Slice.EMPTY)))
                .isInstanceOf(ShardReply.Done.class);
        try {
            ShardedCluster.until("the row is old", () -> {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(250));
                return metric(cluster.leader(1), "varve_prepared_row_age_seconds") > 10;
            });
            ShardedCluster.until("the row is found", () -> findings().contains("outcome of a write from shard 3"));
        } finally {
            toFirstShard(new ShardRequest.Finish(attempt, ShardRequest.Finish.ABORTED));
        }
        ShardedCluster.until("the shards have no finding", () -> !findings().contains("\"id\":\"shard-prepared"));
    }

    private String findings() {
        return ok(spare, "GET /v1/admin/findings?nodes=all");
    }

    private ShardReply toFirstShard(ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        cluster.shards(cluster.leader(1)).calls().call(1, request, reply::complete);
        return reply.join();
    }

    /** Waits below a millisecond are not recorded, so the write is repeated. */
    @Test
    void theSlowLogShowsLocksAndPrepares() {
        String readsAnUnnamedKey = "return redis.call('get', 'y')";
        ShardedCluster.until(
                "the read is logged",
                () -> stages(spare, "EVAL_RO", readsAnUnnamedKey, "2", "app/c", "z")
                        .contains("lock"));

        Set<String> seen = new HashSet<>();
        ShardedCluster.until("both stages of the write are logged", () -> {
            seen.addAll(stages(cluster.leader(1), "MSET", "app/c", "1", "z", "1"));
            return seen.containsAll(List.of("lock", "prepare"));
        });
    }

    private List<String> stages(String node, String... command) {
        try (RedisSocket redis = cluster.redis(node)) {
            redis.call(command);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return SlowRequests.FORM.parse(ok(node, "GET /v1/admin/slow?limit=1")).own().requests().stream()
                .flatMap(request -> request.stages().stream())
                .map(SlowRequests.Stage::stage)
                .toList();
    }

    @Test
    void theLeaderOfAGroupRaisesItBeforeItSendsTheLog() {
        for (int shard : List.of(0, 2)) {
            ShardedCluster.until("the log has a raise", () -> {
                String leader = cluster.leader(shard);
                Store store = Objects.requireNonNull(cluster.host(leader).replica(shard))
                        .store();
                long before = store.revision();
                String line = "GET /v1/backup/log?raise=true&shard=" + shard + "&from="
                        + store.state().appliedIndex();
                Answer answer = call(leader, line, null, "");
                return answer.status() == 200 && hasRaiseAbove(answer.body(), before);
            });
        }
    }

    private static boolean hasRaiseAbove(byte[] log, long revision) {
        try {
            BackupLog.Entry entry = new BackupLog.Reader(new ByteArrayInputStream(log)).next();
            FrameCursor frames = FrameCursor.plain(entry == null ? ByteBuffer.allocate(0) : entry.frames());
            return frames.next()
                    && frames.isRaise()
                    && RevisionFrame.leastRevision(frames) > revision
                    && RevisionFrame.settledLimit(frames) > revision;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void backupsThatNameNoGroupAreRefusedAndTheDoctorAsksForOne() {
        for (String line :
                List.of("POST /v1/backup/holds", "POST /v1/backup/holds?stale=true", "GET /v1/backup/log?from=0")) {
            assertThat(refusal(line).message()).as(line).contains("has shards", "of the server's version");
        }
        assertThat(answer("a", "PUT /v1/backup/status", "{\"backup\":\"2020-01-01T00:00:00Z\"}")
                        .status())
                .isEqualTo(204);

        assertThat(FindingsReport.parse(ok("a", "GET /v1/admin/findings")).findings())
                .filteredOn(finding -> finding.id().contains("backup"))
                .extracting(Finding::remedy)
                .anyMatch(remedy -> remedy.contains("varve backup create"));
    }
}
