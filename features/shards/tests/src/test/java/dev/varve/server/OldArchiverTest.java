package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ArchiverVersion;
import dev.varve.protocol.BackupLog;
import dev.varve.protocol.RepositoryReport;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShardJob;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.format.ClusterLevel;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Two shards merge beside an archiver that cannot read level 9. */
@Tag("proof")
@Timeout(120)
class OldArchiverTest {

    /** A report without its closing brace. */
    private static final String REPORT = "{\"archive\":\"2020-01-01T00:00:00Z\",\"intervalMillis\":1000";

    private ShardedCluster cluster;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        cluster = ShardedCluster.start(directory, 3);
    }

    @AfterEach
    void stop() {
        cluster.close();
    }

    /** Repeats a request until its answer passes a test. */
    private Answer await(Supplier<String> node, String line, String body, Predicate<Answer> test) {
        AtomicReference<Answer> last = new AtomicReference<>();
        ShardedCluster.until(line + " has the expected answer", () -> {
            try {
                last.set(cluster.call(node.get(), line, null, body));
                return test.test(last.get());
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
        return last.get();
    }

    private String send(String node, String line, String body) {
        return await(() -> node, line, body, answer -> answer.status() / 100 == 2)
                .text();
    }

    private void report(String members) {
        cluster.nodes().forEach(node -> send(node, "PUT /v1/backup/status", REPORT + members + "}"));
    }

    private Answer log(int shard, long from, Predicate<Answer> test) {
        return await(() -> cluster.leader(shard), "GET /v1/backup/log?shard=" + shard + "&from=" + from, "", test);
    }

    @Test
    void itIsNamedGetsNoEntryOfTheCopyAndHoldsNoShard() throws IOException {
        int upper = cluster.split("m");
        send("a", "PUT /put?key=apple", "1");
        send("a", "PUT /put?key=pear", "2");
        report(",\"archiver\":{\"version\":\"older\",\"level\":8}");
        assertThat(send("b", "GET " + Routes.FINDINGS, "")).contains("outdated-archiver", "older");

        ShardJob job = ShardJob.parse(send("a", "POST /v1/shards/merge?shard=1&with=" + upper, ""));
        assertThat(job.note()).contains("stops a log archive", "older");
        ShardedCluster.until(
                "the merge is listed",
                () -> cluster.shards("a").map().catalogue().isRetired(1));

        int target = job.shard();
        long index = requireNonNull(cluster.host(cluster.leader(target)).replica(target))
                .store()
                .state()
                .log()
                .firstIndex();
        BackupLog.Reader readable = new BackupLog.Reader(new ByteArrayInputStream(
                log(target, index, answer -> answer.status() == 200).body()));
        while (readable.next() != null) {
            index++;
        }
        assertThat(readable.isComplete()).isFalse();
        log(target, index, answer -> answer.text().contains("older, which is too old for level 9"));

        report(",\"archiver\":{\"version\":\"newer\",\"level\":" + ClusterLevel.HIGHEST + "}");
        log(target, index, answer -> answer.status() == 200);
        assertThat(send("b", "GET " + Routes.FINDINGS, "")).doesNotContain("outdated-archiver");
        for (String wrong : List.of("1", "{\"version\":\"a b\",\"level\":9}", "{\"version\":\"1\",\"level\":-1}")) {
            await(() -> "a", "PUT /v1/backup/status", "{\"archiver\":" + wrong + "}", answer -> answer.status() == 400);
        }

        String old =
                new ArchiverVersion("older", 8).toJson(new RepositoryReport(RepositoryStatus.parse(REPORT + "}"), 1L));
        cluster.nodes().forEach(node -> send(node, "PUT /v1/backup/status", old));
        send("a", "POST /v1/shards/balancer?paused=true&rest=1", "");
        ShardedCluster.until(
                "both shards are gone",
                () -> cluster.shards("a").map().catalogue().retired().isEmpty());
    }
}
