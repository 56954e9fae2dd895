package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.BackupLog;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ShardStatus;
import dev.varve.server.RawClient.Answer;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.log.Log;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/** What nodes with shards do so that a log archive has no gap. */
@Tag("proof")
@Timeout(120)
@Execution(ExecutionMode.SAME_THREAD)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ShardedArchiveTest {

    private ShardedCluster cluster;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = ShardedCluster.start(directory, 3);
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private Answer call(String node, String line, String body) {
        try {
            return cluster.call(node, line, null, body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private StateMachine state(String node, int shard) {
        return Objects.requireNonNull(cluster.host(node).replica(shard)).store().state();
    }

    @Test
    void aFollowerSendsItsLogOnlyToARequestThatAllowsIt() throws IOException {
        StateMachine follower = state("b", 1);
        long from = follower.appliedIndex();
        String line = "GET /v1/backup/log?shard=1&from=" + from;
        ShardedCluster.until("the follower has a new entry, and refuses", () -> {
            cluster.transfer(1, "a");
            var _ = call("a", "PUT /put?key=apple", "value");
            return follower.appliedIndex() > from && call("b", line, "").text().contains(ErrorCode.NOT_LEADER.code());
        });

        Answer answer = call("b", line + "&stale=true", "");

        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        BackupLog.Reader log = new BackupLog.Reader(new ByteArrayInputStream(answer.body()));
        assertThat(log.head().index()).isEqualTo(from);
        assertThat(log.next()).isNotNull();
    }

    @Test
    void aNewShardKeepsItsLogBeforeTheArchiverKnowsOfIt() {
        report(1);

        int child = cluster.split("m");

        Log log = state(cluster.leader(child), child).log();
        long first = log.firstIndex();
        log.archives().truncate(log, first + 1);
        assertThat(log.firstIndex()).isEqualTo(first);
    }

    @Test
    void retiredShardsStayExactlyUntilTheArchiverHasTheirMergeAlsoAfterARestart() throws IOException {
        int lower = cluster.split("x");
        int upper = cluster.split("y");
        report(1);
        change("a", "POST /v1/shards/merge?shard=" + lower + "&with=" + upper, "");
        change("a", "POST /v1/shards/balancer?paused=true&rest=1", "");
        awaitKept();
        ShardView retired = ShardParts.view(
                Objects.requireNonNull(cluster.host(cluster.leader(lower)).replica(lower)));
        long merge = retired.mergeRevision(
                Objects.requireNonNull(retired.descriptor().mergedInto()));

        cluster.nodes().forEach(cluster::stop);
        cluster.startAll();
        awaitKept();

        report(merge);
        ShardedCluster.until(
                "both shards are gone",
                () -> Stream.of(lower, upper).allMatch(cluster.shards("a").map().catalogue()::isGone));
    }

    /** The time is far behind, as if a wall clock were wrong. */
    private void report(long revision) {
        String body = "{\"archive\":\"2020-01-01T00:00:00Z\",\"archivedRevision\":" + revision + "}";
        cluster.nodes().forEach(node -> change(node, "PUT /v1/backup/status", body));
    }

    private void change(String node, String line, String body) {
        ShardedCluster.until(line + " succeeds", () -> call(node, line, body).status() / 100 == 2);
    }

    private void awaitKept() {
        String note = "the archiver of unnamed has not reached the merge";
        ShardedCluster.until("both shards wait for the archiver", () -> {
            Answer list = call("a", "GET /v1/shards", "");
            return list.status() == 200
                    && ShardStatus.parse(list.text()).retired().stream()
                                    .filter(shard -> note.equals(shard.note()))
                                    .count()
                            == 2;
        });
    }
}
