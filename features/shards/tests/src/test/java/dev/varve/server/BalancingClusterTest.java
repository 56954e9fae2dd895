package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/** On three real nodes, a busy shard is split, idle shards are merged, and a kept prefix is joined. */
@Tag("proof")
@Timeout(600)
@Isolated
class BalancingClusterTest {

    private static final String BUSY_RATE = "varve.balancer.busy-requests";
    private static final int KEYS = 40;
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(100);

    private volatile boolean stopped;
    private ShardedCluster cluster;

    @BeforeEach
    void prepare(@TempDir Path directory) throws IOException {
        System.setProperty(BUSY_RATE, "20");
        cluster = new ShardedCluster(directory, 3, options -> options.eventLoops(1));
    }

    @AfterEach
    void restore() {
        System.clearProperty(BUSY_RATE);
    }

    @Test
    void theShardsFollowTheLoadAndTheKeptPrefixes() throws IOException {
        try (ShardedCluster _ = cluster.startSharded()) {
            for (int i = 0; i < KEYS; i++) {
                call("PUT /put?key=q:" + i, "v" + i);
            }
            call("POST /v1/shards/balancer?rest=1&paused=false", "");

            CompletableFuture<Void> reader = CompletableFuture.runAsync(this::read, Thread::startVirtualThread);
            try {
                ShardStatus split = await(
                        "the busy shard is split",
                        status -> !done(status, "load").isEmpty());
                assertThat(done(split, "load").getFirst().reason()).contains("the limit is 20 requests a second");
            } finally {
                stopped = true;
            }
            reader.join();
            ShardStatus merged = await("the idle shards are merged", status -> restsWith(status, 1));
            assertThat(done(merged, "merge").getFirst().reason()).contains("three rests");

            // More than a quarter of the size limit lies behind the prefix, and nothing before it.
            call("PUT /put?key=z", "z".repeat(400_000));
            cluster.split("q:2");
            cluster.split("q:3");
            call("POST /v1/shards/balancer?max_shard_bytes=1048576", "");
            call("PUT /v1/shards/kept?prefix=q:", "");
            ShardStatus joined =
                    await("the prefix is joined", status -> done(status, "keep").size() == 3 && restsWith(status, 2));
            assertThat(done(joined, "keep")).map(ShardJob::kind).containsExactly("split", "merge", "merge");
            assertThat(String.valueOf(joined.shards().getLast().start())).isEqualTo("q;");
            assertThat(joined.shards()).noneMatch(ShardStatus.Shard::pinned);
            for (int i = 0; i < KEYS; i++) {
                assertThat(call("GET /v1/key?key=q:" + i, "").text()).isEqualTo("v" + i);
            }
        }
    }

    /** Stale reads stay many on a busy machine. */
    private void read() {
        SplittableRandom random = new SplittableRandom(1);
        try {
            while (!stopped) {
                var _ = cluster.call("b", "GET /v1/key?consistency=stale&key=q:" + random.nextInt(KEYS), null, "");
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<ShardJob> done(ShardStatus status, String rule) {
        return status.jobs().stream()
                .filter(job -> rule.equals(job.rule()) && job.step().equals(ShardJob.DONE))
                .toList();
    }

    private static boolean restsWith(ShardStatus status, int shards) {
        return status.shards().size() == shards
                && status.retired().isEmpty()
                && status.jobs().stream().noneMatch(ShardJob::isRunning);
    }

    private Answer call(String line, String body) throws IOException {
        Answer answer = cluster.call("a", line, null, body);
        assertThat(answer.status()).as(answer::text).isIn(200, 204);
        return answer;
    }

    private ShardStatus await(String what, Predicate<ShardStatus> condition) throws IOException {
        long began = System.nanoTime();
        while (true) {
            ShardStatus status = ShardStatus.parse(call("GET /v1/shards", "").text());
            if (condition.test(status)) {
                return status;
            }
            assertThat(System.nanoTime() - began)
                    .as(() -> what + ": " + status.toJson())
                    .isLessThan(PATIENCE_NANOS);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
        }
    }
}
