package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.refusal;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Five nodes vote in the root. Three of them have the shards, and two are spare. */
@Tag("proof")
class RecoveryTest {

    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final SimulatedCluster cluster = new SimulatedCluster(5);
    private List<String> holders = List.of();
    private List<String> spare = List.of();

    RecoveryTest() throws IOException {}

    @BeforeEach
    void enable() {
        cluster.begin().enable();
        cluster.putEverywhere("first");
        cluster.verify();
        holders = cluster.catalogue().nodes(1);
        spare = cluster.names.stream().filter(name -> !holders.contains(name)).toList();
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private void cutPower(List<String> names) {
        names.forEach(cluster::cutPower);
        assertThat(cluster.restorePower(random)).containsAll(names);
    }

    private CompletableFuture<RecoveryPlan> recover(String through, int shard, String from) {
        return cluster.admin(through).recover(shard, from, true, SYSTEM, soon() + 20_000_000_000L);
    }

    /** Makes two requests at once. The refused one must change nothing. */
    private static RecoveryPlan onlyOne(CompletableFuture<RecoveryPlan> one, CompletableFuture<RecoveryPlan> other) {
        List<CompletableFuture<RecoveryPlan>> both = List.of(one, other);
        var _ = CompletableFuture.allOf(one, other).handle((_, _) -> true).join();
        assertThat(both).filteredOn(CompletableFuture::isCompletedExceptionally).hasSize(1);
        assertThat(refusal(one.isCompletedExceptionally() ? one : other)).hasMessageContaining("nothing was changed");
        return (one.isCompletedExceptionally() ? other : one).join();
    }

    private ShardReplica replica(String node, int shard) {
        return Objects.requireNonNull(ShardHost.of(cluster.node(node)).replica(shard));
    }

    @Test
    void shardsAreRecoveredFromALaggingReplicaAndTheirOldMajorityIsDeleted() {
        cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));
        String survivor = holders.getLast();
        List<String> lost = holders.subList(0, 2);
        assertThat(refusal(recover(survivor, 1, survivor))).hasMessageContaining("needs no recovery");
        prepareInShard2();
        cluster.verify();
        cutPower(List.of(survivor));
        cluster.submit(new Write().put(bytes("lost"), bytes("lost")).command(SYSTEM));
        cutPower(lost);
        cluster.start(List.of(survivor));
        cluster.until(
                "the root has a leader",
                () -> ShardHost.of(cluster.node(survivor)).hasTime());
        cluster.forgetAcknowledged("first");

        recoverDespitePowerCut(2, survivor);
        assertThat(cluster.trySubmit(
                        new Write().put(bytes("prepared"), bytes("")).command(SYSTEM)))
                .as("a key whose home has no majority")
                .isNull();
        RecoveryPlan plan = onlyOne(recover(survivor, 1, survivor), recover(spare.getFirst(), 1, survivor));

        assertThat(plan.lostNodes()).isEqualTo(lost);
        cluster.submit(new Write().put(bytes("prepared"), bytes("")).command(SYSTEM));
        cluster.putEverywhere("second");

        returnWithoutContact(lost, survivor);
        for (Catalogue.Listed shard : cluster.catalogue().listed()) {
            String target = lost.get(shard.id() - 1);
            cluster.until(
                    "the old replica is deleted",
                    () -> ShardHost.of(cluster.node(target)).report(shard.id()) == null);
            cluster.run(survivor, admin -> admin.move(shard.id(), null, target, SYSTEM, soon()));
        }
        cluster.verify();
        assertThat(cluster.catalogue().listed()).map(Catalogue.Listed::epoch).containsExactly(1, 1);
        assertThat(replica(lost.getFirst(), 1).store().get(bytes("lost"))).isNull();
    }

    @Test
    void aSurvivorThatIsBeingReopenedIsNotTakenForLost() {
        String survivor = holders.getLast();
        cutPower(holders.subList(0, 2));
        ShardHost host = ShardHost.of(cluster.node(survivor));
        CompletableFuture<Boolean> seemsLost = new CompletableFuture<>();
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {}

            @Override
            public void ended(ShardReplica replica) {
                if (replica.shard() == 1 && host.epoch(1) == 1) {
                    try {
                        seemsLost.complete(host.recoveries().survivor(1) == null);
                    } catch (IOException | StoreException e) {
                        seemsLost.complete(e instanceof IOException);
                    }
                }
            }
        });
        cluster.until("the root has a leader", host::hasTime);

        assertThat(recover(survivor, 1, survivor).join().epoch()).isEqualTo(1);

        assertThat(seemsLost.getNow(false)).isFalse();
    }

    @Test
    void anOutageThatOutlastsARecoveryOfTheRootHasOneStartAndOneEnd() {
        String survivor = holders.getLast();
        cutPower(cluster.names.stream().filter(name -> !name.equals(survivor)).toList());
        cluster.until("the outage is reported", () -> cluster.outages.contains(survivor + " down [1]"));

        assertThat(recover(survivor, 0, survivor).join().epoch()).isEqualTo(1);
        assertThat(recover(survivor, 1, survivor).join().epoch()).isEqualTo(1);

        cluster.until("its end is reported", () -> cluster.outages.contains(survivor + " up [1]"));
        assertThat(cluster.outages)
                .filteredOn(report -> report.startsWith(survivor))
                .containsExactly(survivor + " down [1]", survivor + " up [1]");
    }

    /** The attempt is of a term of the home that the survivor has never seen. */
    private void prepareInShard2() {
        PreparedRow row =
                new PreparedRow(new AttemptId(1, 1000, 1), List.of(bytes("prepared")), List.of(), Slice.EMPTY);
        cluster.until("shard 2 has a prepared row", () -> {
            ShardReplica leader = cluster.awaitLeader(2);
            return Tasks.future(done -> leader.writeRows(
                            leader.leadingTerm(),
                            frames -> frames.add(
                                    FrameKind.PUT, true, Frames.SYSTEM, PreparedRow.key(row.attempt()), row.encode()),
                            done))
                    .handle((_, failure) -> failure == null)
                    .join();
        });
    }

    /** The operator's node dies with the survivor, so the leader of the root must repeat the order. */
    private void recoverDespitePowerCut(int shard, String survivor) {
        cluster.beforeCall = (node, call) -> {
            if (call.path().toString().contains("recovering-")) {
                cluster.cutPower(node);
            }
        };
        CompletableFuture<RecoveryPlan> request = recover(survivor, shard, survivor);
        cluster.until(
                "the power is cut",
                () -> request.isDone() || !cluster.withoutPower().isEmpty());
        cluster.beforeCall = (_, _) -> {};
        assertThat(cluster.restorePower(random)).as(request::toString).containsExactly(survivor);
        cluster.start(List.of(survivor));
        assertThat(Epochs.of(cluster.awaitLeader(shard).leadingTerm())).isEqualTo(1);
    }

    /** Only the catalogue tells the old majority of the recovery. */
    private void returnWithoutContact(List<String> lost, String survivor) {
        cutPower(List.of(survivor));
        cluster.start(lost);
        cluster.until("the old replicas are closed", () -> {
            assertThat(cluster.trySubmit(
                            new Write().put(bytes("old"), bytes("")).command(SYSTEM)))
                    .as("a write of the old majority")
                    .isNull();
            return lost.stream()
                    .flatMap(node -> ShardHost.of(cluster.node(node)).reports().stream())
                    .allMatch(report -> report.state() == ReplicaReport.State.FAILED
                            && report.trouble().contains("before the recovery"));
        });
        cluster.start(List.of(survivor));
    }

    @Test
    void theRootIsRecoveredWithoutItsLastSplitAndItsOldMajorityJoinsAgain() {
        cutPower(spare);
        cluster.run(holders.getFirst(), admin -> admin.splitAt(bytes("m"), SYSTEM, soon()));
        cutPower(holders);
        cluster.start(spare);
        String one = spare.getFirst();
        String other = spare.getLast();
        StoreException withoutRoot = refusal(cluster.admin(one).recover(1, one, true, SYSTEM, System.nanoTime()));
        assertThat(withoutRoot).hasMessageContaining("first run 'varve shards recover 0'");

        cluster.until("the plan has a copy on each running node", () -> {
            List<ReplicaCopy> copies = new ArrayList<>();
            var _ = cluster.admin(one)
                    .recover(0, null, false, SYSTEM, soon(), copies::addAll)
                    .join();
            return copies.stream().filter(copy -> copy.path() != null).count() == spare.size();
        });
        RecoveryPlan plan = onlyOne(recover(one, 0, one), recover(other, 0, other));

        assertThat(plan.lostNodes()).isEqualTo(holders);
        assertThat(Shards.of(cluster.node(plan.survivor().node()))
                        .map()
                        .catalogue()
                        .shards())
                .containsExactly(1);
        cluster.start(holders);
        cluster.until(
                "all nodes are in the new epoch, and the split is complete again",
                () -> cluster.names.stream().map(cluster::node).allMatch(RecoveryTest::hasBothShardsInEpoch1));
        cluster.putEverywhere("second");
        cluster.verify();
        assertThat(cluster.catalogue().listed()).map(Catalogue.Listed::epoch).containsExactly(0, 0);
        assertThat(cluster.catalogue().jobs())
                .as("no replica had to be refilled")
                .map(Job::kind)
                .containsExactly(Job.Kind.ENABLE, Job.Kind.SPLIT);
    }

    private static boolean hasBothShardsInEpoch1(ClusterNode node) {
        Catalogue catalogue = Shards.of(node).map().catalogue();
        Job split = catalogue.job(2);
        return node.unready() == null
                && Epochs.of(node.view().term()) == 1
                && split != null
                && split.request() == 0
                && !split.isRunning();
    }
}
