package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Write;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** All nodes lose their power just before node a applies a split. Only a returns, and is recovered. */
@Tag("proof")
class RecoveryDuringSplitTest {

    private static final List<String> KEYS = List.of("apple", "zebra");

    private final SimulatedCluster cluster = new SimulatedCluster(3);

    RecoveryDuringSplitTest() throws IOException {}

    @BeforeEach
    void write() {
        cluster.begin();
        KEYS.forEach(
                key -> cluster.submit(new Write().put(bytes(key), bytes(key)).command(SYSTEM)));
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    @Test
    void theKeysOnBothSidesOfTheSplitStay() throws IOException {
        cluster.enable();
        cluster.verify();
        loseMajority(1, admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));

        List.of(0, 1, 2).forEach(this::recover);

        assertKeysAreIn(1, 2);
    }

    @Test
    void allKeysStayIfTheSplitEnablesShards() throws IOException {
        loseMajority(0, admin -> admin.enable(3, SYSTEM, soon()));

        List.of(0, 1).forEach(this::recover);

        assertKeysAreIn(1, 1);
    }

    private void loseMajority(int parent, Function<ShardAdmin, CompletableFuture<Job>> request) throws IOException {
        cluster.beforeCall = (node, _) -> {
            if (node.equals("a") && appliesSplit()) {
                cluster.names.forEach(cluster::cutPower);
            }
        };
        var _ = request.apply(cluster.admin("a"));
        cluster.until("the power is cut", () -> cluster.withoutPower().equals(cluster.names));
        cluster.beforeCall = (_, _) -> {};
        var _ = cluster.restorePower(Seeds.random(Seeds.first()));
        cluster.start(List.of("a"));
        cluster.until(
                "the parent is open", () -> ShardHost.of(cluster.node("a")).replica(parent) != null);
        Survivor survivor = Objects.requireNonNull(
                ShardHost.of(cluster.node("a")).recoveries().survivor(parent));
        assertThat(survivor.unappliedChildren()).containsExactly(parent + 1);
    }

    private static boolean appliesSplit() {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith(".SplitHalt")));
    }

    private void recover(int shard) {
        cluster.until(
                "the node has a replica of shard " + shard,
                () -> ShardHost.of(cluster.node("a")).replica(shard) != null);
        var _ = cluster.admin("a").recover(shard, "a", true, SYSTEM, soon()).join();
    }

    /** A split also trims first. Enabling would wait a minute for the lost nodes, at the step after the link. */
    private void assertKeysAreIn(int... shards) {
        cluster.until("the job has gone on", () -> {
            Catalogue catalogue = cluster.catalogue();
            return catalogue.listed(shards[1]) != null
                    && catalogue.runningJobs().stream().allMatch(job -> job.step() == Job.Step.MEMBERS);
        });
        for (int i = 0; i < KEYS.size(); i++) {
            assertThat(cluster.awaitLeader(shards[i]).store().get(bytes(KEYS.get(i))))
                    .as(KEYS.get(i))
                    .isNotNull();
        }
    }
}
