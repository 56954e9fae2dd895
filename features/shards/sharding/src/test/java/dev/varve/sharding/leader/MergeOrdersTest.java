package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Commands;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SweptTime;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.MergeOrders;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.MergeStatus.State;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Single steps of a merge. Shard 1 ends at d, and copies shard 2, which ends at h. */
class MergeOrdersTest {

    private static final int TARGET = 1;
    private static final int SOURCE = 2;
    private static final int MERGED = 9;

    private final SimulatedShards cluster = new SimulatedShards(1, null).splitAt("d", "h");
    private final SimulatedPages pages = new SimulatedPages(cluster, null);
    private final MergePlan plan = plan(5, SOURCE);

    @BeforeEach
    void fill() {
        cluster.mergeHost = pages;
        cluster.groups.values().forEach(group -> group.replicas.forEach(SimulatedReplica::equip));
        assertThat(submit(put("e"))).isInstanceOf(Outcome.Committed.class);
    }

    private MergePlan plan(long job, int source) {
        return new MergePlan(job, MERGED, 2, leader(source).store.descriptor(), 0);
    }

    private SimulatedReplica leader(int shard) {
        cluster.runUntil(() -> cluster.group(shard).leader != null);
        return Objects.requireNonNull(cluster.group(shard).leader);
    }

    private MergeOrders orders(int shard) {
        return leader(shard).leader.merges();
    }

    private <T> T await(CompletableFuture<T> result) {
        return cluster.catalogue.await(result);
    }

    private Outcome outcome(Consumer<Consumer<Outcome>> order) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        order.accept(outcome::complete);
        return await(outcome);
    }

    private static Command put(String key) {
        return Commands.put(bytes(key), bytes(key));
    }

    private Outcome submit(Command command) {
        return outcome(done -> cluster.submit(cluster.new Node(), command, done));
    }

    private Outcome decide(int shard, Command command) {
        return outcome(done -> leader(shard).decide(command, WriteSequencer.NO_DEADLINE, done));
    }

    private static StoreException failure(Outcome outcome) {
        return ((Outcome.Failed) outcome).failure();
    }

    private MergeStatus copy() {
        var _ = await(orders(TARGET).open(plan));
        cluster.runFor(200);
        return await(orders(TARGET).open(plan));
    }

    private MergeStatus commit() {
        return await(orders(TARGET).commit(plan, List.of()));
    }

    private boolean hasCopy() {
        return leader(TARGET).store.values.containsKey(bytes("e"));
    }

    @Test
    void anOpenIntakeStopsSplitsTrimsAndTheSweptTime() {
        Command sweptTime = new Write().add(new SweptTime(5)).command(Sender.SYSTEM);
        ShardLeader target = leader(TARGET).leader;
        assertThat(copy().state()).isEqualTo(State.READY);

        assertThat(failure(outcome(done -> target.split(2, bytes("b"), 7, List.of(), done))))
                .hasMessageContaining("copies a neighbour");
        assertThat(failure(outcome(done -> target.trim(2, done)))).hasMessageContaining("copies a neighbour");
        assertThatThrownBy(() -> await(orders(TARGET).open(plan(6, SOURCE))))
                .hasMessageContaining("copies a neighbour");
        var _ = decide(TARGET, sweptTime);
        assertThat(leader(TARGET).store.count(SweptTime.KEY[0])).isZero();

        assertThat(await(orders(TARGET).cancel(plan)).state()).isEqualTo(State.CANCELLED);
        var _ = decide(TARGET, sweptTime);
        assertThat(leader(TARGET).store.count(SweptTime.KEY[0])).isOne();
        assertThat(outcome(done -> target.trim(2, done))).isInstanceOf(Outcome.Committed.class);
    }

    @Test
    void aCancelOutlastsItsLeaderAndStopsTheOrdersOfEarlierJobs() {
        assertThat(await(orders(TARGET).cancel(plan(6, SOURCE))).state()).isEqualTo(State.CANCELLED);
        cluster.group(TARGET).cutPower();

        assertThat(copy().state()).isEqualTo(State.CANCELLED);
        assertThat(commit().state()).isEqualTo(State.CANCELLED);
        assertThat(hasCopy()).isFalse();
        assertThat(await(orders(TARGET).open(plan(7, SOURCE))).state()).isEqualTo(State.COPYING);
    }

    @Test
    void aPlanWithoutANeighbourDeletesNothing() {
        for (int source : List.of(TARGET, 3)) {
            assertThatThrownBy(() -> await(orders(TARGET).open(plan(5, source))))
                    .hasMessageContaining("not neighbours");
        }
        assertThat(leader(TARGET).store.count(Intake.KIND)).isZero();
    }

    @Test
    void aRecoveredSourceIsNotFrozen() {
        assertThat(copy().state()).isEqualTo(State.READY);
        cluster.group(SOURCE).term += 1L << Integer.SIZE;
        cluster.group(SOURCE).cutPower();
        var _ = leader(SOURCE);

        assertThat(commit().state()).isEqualTo(State.CHANGED);
        assertThat(submit(put("e"))).isInstanceOf(Outcome.Committed.class);
    }

    @Test
    void theCopyWaitsForSpaceAndRestartsWithoutItsLog() {
        cluster.group(TARGET).isFull = true;
        assertThat(copy().trouble()).contains("is full");
        cluster.group(TARGET).isFull = false;
        cluster.runFor(300);
        assertThat(hasCopy()).isTrue();

        pages.compactedToNanos = cluster.nanos + 1_000_000_000;
        assertThat(submit(Commands.delete(bytes("e")))).isInstanceOf(Outcome.Committed.class);
        cluster.runFor(1500);

        assertThat(copy()).returns(State.READY, MergeStatus::state).returns(1, MergeStatus::restarts);
        assertThat(hasCopy()).isFalse();
    }

    @Test
    void anAttemptGivesWayToALongCommandAndBacksOff() {
        AttemptId other = new AttemptId(3, Long.MAX_VALUE, 1);
        Runnable lock = () -> leader(SOURCE)
                .leader
                .handle(new ShardRequest.Lock(other, Tenant.SYSTEM, List.of(bytes("e")), List.of(), false), _ -> {});
        var _ = copy();
        lock.run();
        cluster.after(1000, lock);

        assertThat(commit().trouble()).contains("a long command uses");
        assertThat(submit(put("a"))).isInstanceOf(Outcome.Committed.class);
        cluster.runFor(9000);
        assertThat(commit().state()).isEqualTo(State.READY);
        cluster.runFor(1000);
        assertThat(commit().state()).isEqualTo(State.MERGED);
    }

    @Test
    void aSourceWhoseExpiryTimeIsFarAheadIsNotFrozen() {
        cluster.group(SOURCE).clockSkewMicros += 5_000_000;
        var _ = decide(SOURCE, Command.logTime(Long.MAX_VALUE));
        var _ = copy();

        assertThat(commit().trouble()).contains("the clock of shard 2");
        cluster.runFor(4500);
        assertThat(commit().state()).isEqualTo(State.MERGED);
        assertThat(leader(MERGED).store.loggedMicros())
                .isGreaterThanOrEqualTo(leader(SOURCE).store.loggedMicros());
    }

    @Test
    void theNextRequestOfASlotDoesNotHoldBackTheLastPage() {
        var _ = copy();
        assertThat(submit(inSlot(put("e"), 1))).isInstanceOf(Outcome.Committed.class);

        CompletableFuture<MergeStatus> attempt = orders(TARGET).commit(plan, List.of());
        Outcome next = submit(inSlot(put("a"), 2));

        assertThat(await(attempt).state()).isEqualTo(State.MERGED);
        assertThat(next).isInstanceOf(Outcome.Committed.class);
    }

    private static Command inSlot(Command command, int number) {
        return command.named(RequestId.ofClient(bytes("@" + "s".repeat(22) + "/0/" + number), command));
    }

    @Test
    void aFrozenSourceWaitsForItsTargetUntilTheRootFinishesIt() {
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        var _ = copy();
        assertThatThrownBy(() -> await(orders(SOURCE).finish(MERGED, 1))).hasMessageContaining("has not prepared");
        assertThat(commit().state()).isEqualTo(State.MERGED);
        long revision = cluster.group(TARGET).revision();
        cluster.group(SOURCE).cutPower();

        assertThat(failure(decide(SOURCE, Command.logTime(Long.MAX_VALUE)))).hasMessageContaining("has not reported");
        assertThat(await(orders(TARGET).cancel(plan)).state()).isEqualTo(State.MERGED);
        assertThat(await(orders(TARGET).mayBeDeleted())).isFalse();
        assertThat(await(orders(SOURCE).mayBeDeleted())).isFalse();

        await(orders(SOURCE).finish(MERGED, revision));
        await(orders(SOURCE).finish(MERGED, revision));

        assertThat(WrongShard.of(failure(decide(SOURCE, put("e")))))
                .returns(true, Descriptor::isRetired)
                .returns(
                        revision,
                        retired -> Objects.requireNonNull(retired.mergedInto()).revision());
        assertThat(decide(SOURCE, Command.logTime(Long.MAX_VALUE))).isInstanceOf(Outcome.Committed.class);
        assertThat(failure(outcome(done -> leader(SOURCE).leader.trim(3, done))))
                .hasMessageContaining("merged");
        assertThat(await(orders(SOURCE).mayBeDeleted())).isTrue();
    }
}
