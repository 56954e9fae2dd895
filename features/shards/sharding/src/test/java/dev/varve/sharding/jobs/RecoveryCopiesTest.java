package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.files.SavedCopy;
import dev.varve.storage.format.FileName;
import dev.varve.storage.manifest.Manifest;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three nodes have the root and shard 1. */
@Tag("proof")
class RecoveryCopiesTest {

    private final SimulatedCluster cluster = new SimulatedCluster(3);
    private volatile List<ReplicaCopy> named = List.of();

    RecoveryCopiesTest() throws IOException {}

    @BeforeEach
    void stopAll() {
        cluster.begin().enable();
        cluster.putEverywhere("first");
        cluster.verify();
        cluster.stop(cluster.names);
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private List<String> copies(String node) throws IOException {
        return SavedCopy.list(cluster.disk(node), SimulatedCluster.DATA).stream()
                .map(Path::toString)
                .toList();
    }

    private ReplicaCopy recover(int shard, boolean confirmed) {
        var _ = cluster.admin("a")
                .recover(shard, "a", confirmed, SYSTEM, soon() + 20_000_000_000L, copies -> named = copies)
                .join();
        assertThat(named).hasSize(1);
        return named.getFirst();
    }

    /** Leaves the copy to the order itself, as when the root's leader repeats the order. */
    private void refuseRequestsForCopies() {
        Codec<Object> any = Codec.ofFields((out, _) -> out, _ -> "");
        StoreException refusal = new StoreException(StoreException.Kind.OVERLOADED, "busy");
        cluster.node("a")
                .host()
                .serve(
                        Rpc.of(MessageIds.SHARD_SAVE, any, any.orFailure()),
                        _ -> CompletableFuture.failedFuture(refusal));
    }

    private static boolean writes(IoCall call, String name) {
        return call.kind() == CallKind.WRITE && call.path().toString().contains(name);
    }

    private void failCopies(String node, String name) {
        cluster.disk(node).faults().failFrom(call -> writes(call, name), 1, FaultPlan::diskFull);
    }

    @Test
    void aRecoveryWithoutItsCopyIsRefusedAndTheOrderItselfSavesACopy() throws IOException {
        cluster.start(List.of("a"));
        assertThat(recover(0, false).path()).startsWith("/data/shards/0.saved-");
        assertThat(copies("a")).isEmpty();
        failCopies("a", "0.saved");
        assertThatThrownBy(() -> recover(0, true))
                .hasMessageContaining("node 'a' cannot keep a copy of the root: its disk is full; nothing was changed");
        String member = cluster.node("a").replica().store().nodeId();
        CompletableFuture<@Nullable StoreException> order = new CompletableFuture<>();
        ShardHost.of(cluster.node("a")).recoveries().recover(0, 1, member, member, order::complete);
        assertThat(order.join()).hasMessageContaining("cannot keep a copy of the root");
        cluster.disk("a").faults().heal();
        String root = recover(0, true).path();

        String planned = recover(1, false).path();
        refuseRequestsForCopies();
        assertThat(recover(1, true).trouble()).contains("busy");
        assertThat(copies("a")).containsExactly(root, planned);
    }

    @Test
    void aNodeThatReturnsAndCannotCopyKeepsItsRootAndRenamesItsShard() throws IOException {
        cluster.start(List.of("a"));
        var _ = recover(0, true);
        var _ = recover(1, true);
        List<FileName> before = FileName.parseAll(cluster.disk("b").list(SimulatedCluster.DATA.resolve("shards/1")));
        AtomicInteger attempts = new AtomicInteger();
        cluster.beforeCall = (node, call) -> {
            if (node.equals("b")
                    && call.kind() == CallKind.LOCK
                    && call.path().toString().contains("0.saved")) {
                attempts.incrementAndGet();
            }
        };
        failCopies("b", "1.saved");
        AtomicBoolean isFull = new AtomicBoolean(true);
        cluster.disk("b").faults().failFrom(call -> isFull.get() && writes(call, "0.saved"), 1, FaultPlan::diskFull);

        cluster.start(List.of("b"));
        String member = cluster.node("b").replica().store().nodeId();
        cluster.until("b has tried twice to save its root", () -> attempts.get() >= 2);
        assertThat(cluster.node("b").replica().store().nodeId()).isEqualTo(member);
        assertThat(cluster.node("b").unready()).contains("cannot keep a copy of the root");

        isFull.set(false);
        Eventually.until("b has both copies", () -> copies("b").size() == 2);
        assertThat(FileName.parseAll(cluster.disk("b").list(Path.of(copies("b").getLast()))))
                .contains(Manifest.find(before).orElseThrow());
    }

    @Test
    void theIdOfAShardThatOnlyLostNodesKnewIsNotUsedAgain() throws IOException {
        List<String> lost = List.of("b", "c");
        SimulatedFileSystem beforeSplit = cluster.disk("a").killed();
        cluster.replaceDisk("a", cluster.disk("a").killed());
        cluster.start(cluster.names);
        int forgotten = cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()))
                .child();
        cluster.stop(cluster.names);
        cluster.replaceDisk("a", beforeSplit);
        cluster.forgetAcknowledged("first");

        cluster.start(List.of("a"));
        var _ = recover(0, true);
        var _ = recover(1, true);
        int split = cluster.run("a", admin -> admin.splitAt(bytes("g"), SYSTEM, soon()))
                .child();
        int merged =
                cluster.run("a", admin -> admin.merge(1, split, SYSTEM, soon())).child();
        assertThat(List.of(split, merged)).doesNotContain(forgotten);

        for (String node : lost) {
            cluster.start(List.of(node));
            cluster.until(
                    "the forgotten shard is deleted",
                    () -> cluster.node(node).unready() == null
                            && ShardHost.of(cluster.node(node)).report(forgotten) == null);
            assertThat(copies(node)).anyMatch(copy -> copy.contains("/" + forgotten + ".saved"));
        }
        cluster.putEverywhere("second");
        cluster.verify();
    }

    @Test
    void aNodeWhoseRootWaitsForSpaceStillTakesOrdersToDelete() throws IOException {
        cluster.start(cluster.names);
        cluster.awaitCatalogue();
        String[] found = new String[1];
        cluster.until("the root has a leader", () -> (found[0] = cluster.leader(0)) != null);
        String leader = found[0];
        String full = leader.equals("c") ? "b" : "c";
        cluster.disk(full).setCapacityBytes(1);
        byte[] prefix = "k".repeat(1000).getBytes(UTF_8);
        ShardHost host = ShardHost.of(cluster.node(full));
        for (int writes = 0; !host.rootWaitsForSpace(); writes++) {
            assertThat(writes).isLessThan(5000);
            cluster.admin(leader).keep(prefix, SYSTEM, soon()).join();
            cluster.admin(leader).unkeep(prefix, SYSTEM, soon()).join();
        }

        Peers peers = ShardHost.of(cluster.node(leader)).peers();
        Order order = new Order.Delete(full, 7, "");
        assertThat(peers.call(full, NodeHost.NODE, Order.CALL, order, peers.in(20_000)))
                .isEmpty();
    }

    @Test
    void anEmptyShardKeepsTheDamagedReplicaThatItReplaces() throws IOException {
        Disasters.destroy(cluster, 1, List.of("b", "c"));
        Path store = SimulatedCluster.DATA.resolve("shards/1");
        List<FileName> files = FileName.parseAll(cluster.disk("a").list(store));
        cluster.disk("a")
                .disk()
                .replace(store.resolve(Manifest.find(files).orElseThrow().toString()), new byte[100]);
        cluster.start(cluster.names);
        cluster.until("a has the time", () -> ShardHost.of(cluster.node("a")).hasTime());

        var _ = cluster.admin("a")
                .recoverLost(1, "a", true, false, SYSTEM, soon(), copies -> named = copies)
                .join();
        refuseRequestsForCopies();
        var _ = cluster.admin("a")
                .recoverLost(1, "a", true, true, SYSTEM, soon())
                .join();
        assertThat(named).map(ReplicaCopy::path).hasSize(1).isEqualTo(copies("a"));
        assertThat(FileName.parseAll(cluster.disk("a").list(Path.of(copies("a").getFirst()))))
                .isEqualTo(files);
    }
}
