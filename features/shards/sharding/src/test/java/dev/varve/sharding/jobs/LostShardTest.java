package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.refusal;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Shard 2, which has the keys from "m" on, loses all replicas. */
@Tag("proof")
@Timeout(240)
class LostShardTest {

    private SimulatedCluster cluster = new SimulatedCluster(0);

    LostShardTest() throws IOException {}

    @AfterEach
    void close() {
        cluster.close();
    }

    private void begin(int nodes) throws IOException {
        cluster = new SimulatedCluster(nodes);
        cluster.begin().enable();
        cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));
    }

    private CompletableFuture<LossPlan> recover(String node, boolean isEmpty, boolean confirmed) {
        return cluster.admin(node).recoverLost(2, node, isEmpty, confirmed, SYSTEM, soon() + 20_000_000_000L);
    }

    private void start(List<String> nodes) {
        cluster.start(nodes);
        nodes.forEach(name -> cluster.until(
                name + " has the time", () -> ShardHost.of(cluster.node(name)).hasTime()));
    }

    private static FrameEncoder put(FrameEncoder frames, int keyspace, byte[] key, byte[] value) {
        return frames.add(FrameKind.PUT, frames.frames() == 0, keyspace, key, value);
    }

    private static FrameEncoder prepare(FrameEncoder frames, AttemptId attempt, String key) {
        Slice slice = Slice.of(put(new FrameEncoder(0), Frames.USER, bytes(key), bytes(key)), false);
        PreparedRow row = new PreparedRow(attempt, List.of(bytes(key)), List.of(), slice);
        return put(frames, Frames.SYSTEM, PreparedRow.key(attempt), row.encode());
    }

    private static FrameEncoder decide(FrameEncoder frames, AttemptId attempt, int participant) {
        return put(
                frames,
                Frames.SYSTEM,
                DecisionRow.key(attempt),
                new DecisionRow(attempt, List.of(participant)).encode());
    }

    /** The leader's sequencer finds these rows only after a restart. */
    private void writeInShard1(UnaryOperator<FrameEncoder> rows) {
        cluster.until("shard 1 has the rows", () -> {
            ShardReplica leader = cluster.awaitLeader(1);
            return Tasks.future(done -> leader.writeRows(leader.leadingTerm(), rows::apply, done))
                    .handle((_, failure) -> failure == null)
                    .join();
        });
    }

    @Test
    void unfinishedWritesEndByTheDecisionsThatAreLeftAndAnInterruptedRunIsRepeated() throws IOException {
        begin(3);
        assertThat(refusal(recover("a", true, true))).hasMessageContaining("needs no recovery");
        Descriptor lost = requireNonNull(cluster.catalogue().listed(2)).descriptor();
        long incarnation = cluster.awaitLeader(0).store().incarnation();
        writeInShard1(frames -> prepare(frames, new AttemptId(2, 1, 1), "archived decision"));
        writeInShard1(frames -> prepare(frames, new AttemptId(2, 1, 2), "decision lost"));
        FrameEncoder archive = put(new FrameEncoder(0), Frames.USER, bytes("old"), bytes("old"));
        decide(archive, new AttemptId(2, 1, 1), 1);
        prepare(archive, new AttemptId(1, 1, 1), "with decision");
        prepare(archive, new AttemptId(1, 1, 2), "without decision");
        Disasters.stage(cluster, "b", lost, incarnation, archive);
        Disasters.stage(cluster, "c", lost, incarnation + 1, archive);
        writeInShard1(frames -> decide(frames, new AttemptId(1, 1, 1), 2));
        writeInShard1(frames -> decide(frames, new AttemptId(1, 1, 3), 2));
        cluster.names.forEach(cluster::cutPower);
        var _ = cluster.restorePower(Seeds.random(Seeds.first()));
        Disasters.destroy(cluster, 2, cluster.names);
        start(cluster.names);

        assertThat(refusal(cluster.admin("a").recover(2, "a", false, SYSTEM, soon())))
                .hasMessageContaining("--shard 2");
        assertThat(refusal(recover("a", false, true))).hasMessageContainingAll("no restored store", "--shard 2");
        assertThat(refusal(recover("c", false, true))).hasMessageContaining("is of the cluster");
        assertThat(recover("b", false, false).join().isPartial()).isFalse();
        assertThat(cluster.catalogue().epoch(2)).isZero();

        cluster.beforeCall = (node, call) -> {
            if (call.path().toString().contains("recovering-")) {
                cluster.cutPower(node);
            }
        };
        CompletableFuture<LossPlan> interrupted = recover("b", false, true);
        cluster.until(
                "the power is cut",
                () -> interrupted.isDone() || !cluster.withoutPower().isEmpty());
        cluster.beforeCall = (_, _) -> {};
        assertThat(cluster.restorePower(Seeds.random(Seeds.first()))).containsExactly("b");
        start(List.of("b"));
        assertThat(recover("b", false, true).join().row().epoch()).isEqualTo(2);

        for (int shard : List.of(1, 2)) {
            cluster.until(
                    "no key of shard " + shard + " is locked",
                    () -> ShardParts.view(cluster.awaitLeader(shard)).prepared().oldest() == null);
        }
        assertThat(Stream.of("archived decision", "decision lost", "old", "with decision", "without decision")
                        .filter(key -> cluster.awaitLeader(lost.has(bytes(key)) ? 2 : 1)
                                        .store()
                                        .get(bytes(key))
                                != null))
                .containsExactly("archived decision", "old", "with decision");
        cluster.forgetAcknowledged("none");
        cluster.putEverywhere("after");
        cluster.run("a", admin -> admin.move(2, null, "a", SYSTEM, soon()));
        cluster.verify();
        assertThat(cluster.awaitLeader(2).level()).isEqualTo(ClusterLevel.HIGHEST);
    }

    @Test
    void anOldReplicaForbidsTheRecoveryWhileItRunsAndIsDeletedWhenItReturns() throws IOException {
        begin(3);
        cluster.putEverywhere("before");
        cluster.verify();
        cluster.stop(cluster.names);
        Disasters.destroy(cluster, 2, List.of("a", "b"));
        start(cluster.names);
        assertThat(refusal(recover("a", true, true))).hasMessageContaining("node 'c' has a usable replica");

        cluster.stop(List.of("c"));
        assertThat(recover("a", true, true).join().archive()).isNull();
        assertThat(refusal(recover("b", true, true))).hasMessageContaining("needs no recovery");
        cluster.forgetAcknowledged("none");
        cluster.putEverywhere("after");
        start(List.of("c"));
        cluster.until(
                "the old replica is deleted",
                () -> ShardHost.of(cluster.node("c")).report(2) == null);
        cluster.verify();
        assertThat(Epochs.of(cluster.awaitLeader(2).leadingTerm())).isEqualTo(1);
        assertThat(cluster.awaitLeader(2).store().get(bytes("z/before"))).isNull();
        assertThat(cluster.awaitLeader(1).store().get(bytes("a/before"))).isNotNull();
    }
}
