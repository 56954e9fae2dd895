package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.refusal;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardHost;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

class SplitCancellationTest {

    private final Scene scene = Scene.sharded();
    private Duration incomplete = Duration.ZERO;

    SplitCancellationTest() {
        scene.request(new Wish.SplitAt(bytes("m")));
    }

    private Job job() {
        return Objects.requireNonNull(scene.catalogue.job(1));
    }

    private @Nullable Action next(boolean mayBeWritten) {
        return SplitCancellation.next(job(), scene.catalogue, scene.picture(), incomplete, mayBeWritten);
    }

    private void cancelAtWrite() {
        scene.write(job().at(Step.WRITE));
        scene.request(new Wish.Cancel(1));
        assertThat(job().isCancelling()).isTrue();
    }

    @Test
    void aSplitEndsAtOnceBeforeItsOrderAndItsIdIsNotUsedAgain() {
        scene.request(new Wish.Cancel(1));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
        assertThat(scene.catalogue.shards()).containsExactly(1);

        for (int i = 0; i < 100; i++) {
            scene.request(new Wish.Move(1, "c", "d"));
            Job done = scene.catalogue.runningJobs().getFirst().done(10 + i);
            scene.catalogue = scene.catalogue.with(scene.catalogue.forgettingOldJobs(List.of(done)));
        }
        assertThat(scene.catalogue.nextShardId()).isEqualTo(3);
    }

    @Test
    void aSplitWhoseOrdersWereAllRefusedEndsWithoutAMessage() {
        cancelAtWrite();
        assertThat(next(false)).isInstanceOf(Action.Write.class);
        scene.succeed(next(false));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
    }

    @Test
    void aSplitWithAnOrderUnderWayLeavesItsStepAndNeedsAConfirmation() {
        cancelAtWrite();
        scene.succeed(next(true));
        scene.request(new Wish.Cancel(1));
        assertThat(job().step()).isEqualTo(Step.FLUSH);

        scene.replica("a", 1).leads = false;
        assertThat(next(true)).isInstanceOf(Action.Wait.class);
        scene.replica("b", 1).leads = true;
        assertThat(Scene.orders(next(true))).containsExactly(new Order.ConfirmUnsplit("b", 1, 1));
        scene.succeed(next(true));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
    }

    @Test
    void aSplitThatWasWrittenMeanwhileGoesOn() {
        cancelAtWrite();
        scene.succeed(next(true));
        scene.group(FIRST.split(bytes("m"), 2, THREE), THREE);
        scene.on("c").remove(1);

        scene.succeed(next(true));
        assertThat(job().step()).isEqualTo(Step.LINK);
        assertThat(job().isCancelling()).isFalse();
        assertThat(next(true)).isNull();
    }

    @Test
    void aSplitThatGetsNoTurnGivesUpAndSaysWhy() {
        scene.write(job().at(Step.WRITE));
        WritePatience patience = new WritePatience();
        for (long nanos : List.of(0L, JobSteps.PATIENCE.toNanos())) {
            scene.succeed(patience.after(job(), new Action.Wait("a long command uses it"), nanos));
        }
        scene.succeed(next(false));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
        assertThat(job().note()).endsWith("a long command uses it");
    }

    @Test
    void theMoveOfALostReplicaCancelsTheSplitAtOnce() {
        scene.silent.add("c");
        scene.request(new Wish.Move(1, "c", "d"));
        assertThat(scene.catalogue.runningJobs()).map(Job::kind).containsExactly(Job.Kind.MOVE);
    }

    @Test
    void eachShardOfAWrittenSplitIsRepairedWhileTheOtherHasNoLeader() {
        Catalogue linking = scene.catalogue.with(List.of(job().linking()));
        for (int sound : List.of(1, 2)) {
            scene.catalogue = linking;
            scene.group(FIRST.split(bytes("m"), 2, THREE), THREE);
            scene.group(Scene.child(FIRST.split(bytes("m"), 2, THREE)), THREE);
            scene.replica("a", 3 - sound).leads = false;
            scene.on("c").remove(sound);
            scene.succeed(JobSteps.next(job(), scene.catalogue, scene.picture(), JobSteps.Target.LIVELY));
            scene.succeed(Upkeep.next(sound, scene.catalogue, scene.picture()));
            assertThat(scene.catalogue.runningJobs()).map(Job::kind).containsExactly(Job.Kind.SPLIT, Job.Kind.REFILL);

            scene.replica("a", sound).leads = false;
            Catalogue.Listed row = Objects.requireNonNull(scene.catalogue.listed(sound));
            scene.request(new Wish.Recover(new Catalogue.Listed(row.descriptor(), List.of("a:2"), 1)));
            assertThat(scene.catalogue.moveOf(sound))
                    .as("a recovery cancels the repair")
                    .isNull();
        }
    }

    @Test
    void aMissingReplicaIsRefilledFirst() {
        scene.write(job().at(Step.WRITE));
        assertThat(next(false)).isNull();
        scene.on("c").remove(1);

        scene.succeed(next(false));
        assertThat(job().note()).contains("node 'c' is missing");
        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        assertThat(scene.catalogue.runningJobs()).map(Job::kind).containsExactly(Job.Kind.REFILL);
    }

    @Test
    @Tag("proof")
    @Timeout(180)
    void aSplitBehindAPreparedRowGivesWayToAnOperatorAndToARepair() throws Exception {
        try (SimulatedCluster cluster = new SimulatedCluster(3).begin()) {
            cluster.enable();
            cluster.putEverywhere("before");
            AttemptId attempt = new AttemptId(1, Long.MAX_VALUE, 1); // Its home never reaches that term.
            cluster.until(
                    "a row is prepared",
                    () -> call(
                                            cluster,
                                            new ShardRequest.Lock(
                                                    attempt, Tenant.SYSTEM, List.of(bytes("~")), List.of(), true))
                                    instanceof ShardReply.Locked locked
                            && call(cluster, new ShardRequest.Prepare(attempt, locked.lock(), Slice.EMPTY))
                                    instanceof ShardReply.Done);

            // The next leader of the root does not know which orders are under way.
            Job first = stuckSplit(cluster);
            Sender operator = new Sender(User.ADMIN_SECRET, 0, 0);
            Tasks.future(done -> cluster.node("a").change(MemberChange.TRANSFER, null, operator, soon(), done))
                    .join();
            cluster.admin("b").cancel(first.number(), SYSTEM, soon()).join();
            assertThat(cluster.admin("b").await(first.number(), soon()).join().step())
                    .isEqualTo(Step.CANCELLED);

            Job second = stuckSplit(cluster);
            cluster.stop(List.of("c"));
            cluster.wipe("c");
            cluster.start(List.of("c"));
            cluster.until("c has its replica", () -> cluster.node("c").unready() == null);
            assertThat(cluster.admin("c").await(second.number(), soon()).join().note())
                    .contains("node 'c'");

            cluster.until(
                    "the row is finished",
                    () -> call(cluster, new ShardRequest.Finish(attempt, ShardRequest.Finish.ABORTED))
                            instanceof ShardReply.Done);
            for (Job job : List.of(first, second)) {
                cluster.until(
                        "a late order is refused",
                        () -> String.valueOf(refusal(sendLate(cluster, job)).getMessage())
                                .contains("out of date"));
            }
            assertThat(cluster.run("a", admin -> admin.splitAt(bytes("m"), SYSTEM, soon()))
                            .child())
                    .isEqualTo(4);
            cluster.verify();
        }
    }

    private static ShardReply call(SimulatedCluster cluster, ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        Shards.of(cluster.node("a")).calls().call(1, request, reply::complete);
        return reply.join();
    }

    private static Job stuckSplit(SimulatedCluster cluster) {
        Job begun = cluster.admin("a").splitAt(bytes("m"), SYSTEM, soon()).join();
        cluster.until(
                "the split waits",
                () -> cluster.catalogue().runningJobs().stream().anyMatch(job -> job.step() == Step.WRITE));
        return begun;
    }

    private static CompletableFuture<byte[]> sendLate(SimulatedCluster cluster, Job job) {
        String leader = cluster.awaitLeader(1).transport().identity().node();
        Order order = new Order.Split(leader, 1, 1, job.key(), job.child());
        Peers peers = ShardHost.of(cluster.node(leader.equals("a") ? "b" : "a")).peers();
        return peers.tasks().start(() -> peers.call(leader, 0, order.message(), order, peers.in(10_000)));
    }

    @Test
    void aSilentNodeEndsTheSplitAfterAMinuteUnlessTheShardHasNoLeader() {
        scene.silent.add("c");
        assertThat(next(false)).isNull();
        incomplete = JobSteps.PATIENCE;
        scene.replica("a", 1).leads = false;
        assertThat(next(false)).isNull();

        scene.replica("a", 1).leads = true;
        scene.succeed(next(false));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
    }
}
