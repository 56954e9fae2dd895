package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.requests.Wire.Answer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** Gives the flood's cluster three shards. It then pauses their leaders in turn, and merges and splits two of them. */
final class ShardUnrest {

    /** Longer than the timeout of an election. */
    private static final Duration PAUSE = Duration.ofSeconds(3);

    private static final Duration REST = Duration.ofSeconds(12);
    private static final Duration POLL = Duration.ofMillis(250);
    private static final String LAST_SPLIT = "split?key=" + Flood.PREFIX + "2";

    private final FloodServers servers;
    private final ClusterProcesses cluster;
    private final Thread thread = Thread.ofPlatform().daemon().unstarted(this::disturb);
    private final AtomicInteger pauses = new AtomicInteger();
    private final AtomicInteger merges = new AtomicInteger();
    private volatile @Nullable Throwable failure;

    /** The number of the last job that was started. */
    private long job;

    private boolean jobIsMerge;

    ShardUnrest(FloodServers servers, ClusterProcesses cluster) {
        this.servers = servers;
        this.cluster = cluster;
    }

    void start() {
        run("enable?replicas=3&confirm=true&paused=true");
        run("split?key=" + Flood.PREFIX + "1");
        run(LAST_SPLIT);
        thread.start();
    }

    private void run(String order) {
        long number =
                ShardJob.parse(servers.asRoot("POST /v1/shards/" + order, "")).number();
        cluster.node("n1").await(order, () -> {
            LockSupport.parkNanos(POLL.toNanos());
            return isDone(status().job(number));
        });
    }

    private static boolean isDone(@Nullable ShardJob job) {
        return job != null && job.step().equals(ShardJob.DONE);
    }

    private ShardStatus status() {
        return ShardStatus.parse(servers.asRoot("GET /v1/shards", ""));
    }

    private void disturb() {
        try {
            while (servers.areAlive()) {
                Thread.sleep(REST);
                ShardStatus status = status();
                changeShards(status);
                Shard shard = status.shards().get(pauses.get() % status.shards().size());
                if (shard.leader() != null) {
                    cluster.signal(shard.leader(), "STOP");
                    Thread.sleep(PAUSE);
                    cluster.signal(shard.leader(), "CONT");
                    pauses.incrementAndGet();
                }
            }
        } catch (InterruptedException stopped) {
            // The nodes are killed next, also a paused one.
        } catch (IOException | RuntimeException | AssertionError e) {
            failure = e;
        }
    }

    /** Starts the next job if the last one has ended. A split is refused while retired shards take its place. */
    private void changeShards(ShardStatus status) {
        ShardJob last = status.job(job);
        if (last != null && last.isRunning()) {
            return;
        } else if (jobIsMerge && isDone(last)) {
            merges.incrementAndGet();
        }
        List<Shard> shards = status.shards();
        boolean merge = shards.size() == 3;
        String order = merge
                ? "merge?shard=" + shards.get(1).id() + "&with=" + shards.get(2).id()
                : LAST_SPLIT;
        Answer answer = new FloodClient(servers, "root", 0)
                .send(new Row(Row.Need.ADMIN, "POST /v1/shards/" + order, ""), Input.under(""));
        jobIsMerge = merge && !answer.isError();
        job = answer.isError() ? job : ShardJob.parse(answer.body()).number();
    }

    /** Waits until a leader has been paused and a merge has ended. Returns how often that has happened. */
    String awaitEachKind() {
        cluster.node("n1")
                .await("a pause and a merge", () -> failure != null || (pauses.get() > 0 && merges.get() > 0));
        assertThat(failure).as("the failure of the pauses and merges").isNull();
        return pauses + " pauses of leaders, " + merges + " merges";
    }

    void stop() {
        thread.interrupt();
    }
}
