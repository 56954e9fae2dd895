package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.Scene.child;
import static dev.varve.sharding.jobs.Scene.orders;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.balance.Balancer;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.Places;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.jobs.Order.Merge.Verb;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.protocol.MergeStatus;
import dev.varve.sharding.protocol.MergeStatus.State;
import dev.varve.storage.StoreException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The pure decisions about a merge of the shards 1 and 2, from its request until both are gone. */
class MergeStepsTest {

    private static final List<String> OTHERS = List.of("c:1", "d:1", "e:1");
    private static final Descriptor LOWER = FIRST.split(bytes("m"), 2, THREE);
    private static final Descriptor UPPER = child(LOWER);
    private static final Merge MERGE = LOWER.mergeWith(UPPER, 3);
    private static final Descriptor TARGET = LOWER.retiredAsTarget(MERGE, THREE);
    private static final Descriptor SOURCE = UPPER.retiredAsSource(MERGE.at(77));

    private final Scene scene = Scene.sharded();

    @BeforeEach
    void split() {
        scene.group(LOWER, THREE);
        scene.group(UPPER, OTHERS);
        scene.write(
                new Catalogue.Listed(LOWER, THREE),
                new Catalogue.Listed(UPPER, OTHERS),
                new Catalogue.Pinned(bytes("m"), true));
        scene.ownBytes.put(1, 20L << 20);
        scene.ownBytes.put(2, 10L << 20);
    }

    private Job job() {
        return requireNonNull(scene.catalogue.job(1));
    }

    private Action next(Duration incomplete, Duration stalled) {
        return MergeSteps.next(job(), scene.catalogue, scene.picture(), incomplete, stalled);
    }

    private Action next() {
        return next(Duration.ZERO, Duration.ZERO);
    }

    /** Checks the next order, and gives it an answer. */
    private Action answer(Verb verb, MergeStatus status) {
        Action.Ask ask = (Action.Ask) next();
        assertThat(Order.decode("a", ask.order().encode()))
                .isEqualTo(new Order.Merge("a", 1, verb, requireNonNull(job().merge())));
        Action then = ask.then().apply(status.encode());
        scene.succeed(then);
        return then;
    }

    private void answer(Verb verb, State state) {
        var _ = answer(verb, MergeStatus.of(state));
    }

    private void beginAt(Step step) {
        scene.request(new Wish.Merge(2, 1));
        scene.write(job().at(step));
    }

    private void decide() {
        scene.group(TARGET, THREE);
        scene.group(SOURCE, OTHERS);
        scene.group(MERGE.first(), THREE);
    }

    private void assertRefused(Wish wish, StoreException.Kind kind, String... words) {
        assertThatThrownBy(() -> scene.request(wish))
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(kind))
                .hasMessageContainingAll(words)
                .hasMessageContaining("nothing was changed");
    }

    // ---- Requests ----

    @Test
    void theLargerShardIsTheTarget() {
        scene.ownBytes.put(2, 30L << 20);
        scene.request(new Wish.Merge(1, 2));
        assertThat(List.of(job().shard(), job().partner(), job().child())).containsExactly(2, 1, 3);
        assertThat(job().key()).isEqualTo(bytes("m"));
        assertThat(job().nodes()).containsExactly("c", "d", "e");
        assertThat(job().describe()).isEqualTo("merge the shards 1 and 2 into shard 3");
    }

    @Test
    void onlyIdleNeighboursAreMerged() {
        StoreException.Kind invalid = StoreException.Kind.INVALID_ARGUMENT;
        assertRefused(new Wish.Merge(1, 1), invalid, "with itself");
        assertRefused(new Wish.Merge(1, 7), invalid, "there is no shard 7");
        assertRefused(new Wish.Merge(0, 1), invalid, "there is no shard 0");
        Descriptor middle = UPPER.split(bytes("t"), 3, OTHERS);
        scene.group(middle, OTHERS);
        scene.group(child(middle), OTHERS);
        scene.write(new Catalogue.Listed(middle, OTHERS), new Catalogue.Listed(child(middle), OTHERS));
        assertRefused(new Wish.Merge(1, 3), invalid, "not neighbours", "varve shards list");

        scene.request(new Wish.Merge(1, 2));
        for (Wish wish : List.of(
                new Wish.Merge(2, 3), new Wish.SplitAt(bytes("p")), new Wish.Move(2, "c", "a"), new Wish.Merge(1, 2))) {
            assertRefused(wish, StoreException.Kind.BLOCKED, "job 1 runs", "Wait for its end");
        }
    }

    @Test
    void eachReplicaOfBothShardsMustBeCurrent() {
        scene.replica("e", 2).upToDate = false;
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.OVERLOADED, "shard 2 on node 'e'", "varve doctor");
        scene.replica("e", 2).upToDate = true;
        scene.on("b").remove(1);
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.OVERLOADED, "shard 1 on node 'b'", "varve doctor");
    }

    @Test
    void theNodesOfTheTargetNeedAPlaceAndRoom() {
        scene.replicaLimit = 2;
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.BLOCKED, "node 'c' has 2 replicas", "Move shard 1");
        scene.replicaLimit = 3;
        scene.diskBytes = 5 * scene.roomBytes;
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.DISK_FULL, "beyond 80 %", "or add a node");
        scene.ownBytes.put(2, 1000L);
        scene.request(new Wish.Merge(1, 2));
    }

    @Test
    void aMergeThatTheBalancerWouldUndoIsRefused() {
        Duration time = Duration.ofMinutes(1);
        scene.write(new Catalogue.Balancing(false, 25 << 20, time, time));
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.BLOCKED, "above 25 MiB", "--max-shard-size", "keep");
        scene.ownBytes.remove(2);
        assertRefused(new Wish.Merge(1, 2), StoreException.Kind.OVERLOADED, "not measured yet");
        scene.write(new Catalogue.Balancing(true, 25 << 20, time, time));
        scene.request(new Wish.Merge(1, 2));
    }

    @Test
    void aSplitAtAnExistingBoundaryPinsIt() {
        assertRefused(new Wish.SplitAt(bytes("m")), StoreException.Kind.INVALID_ARGUMENT, "already");
        scene.write(new Catalogue.Pinned(bytes("m"), false));
        Catalogue unpinned = scene.catalogue;
        scene.request(new Wish.SplitAt(bytes("m")));
        assertThat(scene.catalogue.pins()).containsExactly(bytes("m"));
        assertThat(job().step()).isEqualTo(Step.DONE);
        assertThat(job().describe()).isEqualTo("pin the first key of shard 2");
        assertThat(ShardList.of(scene.catalogue, scene.picture()).shards())
                .map(ShardList.Shard::pinned)
                .containsExactly(false, true);

        scene.catalogue = unpinned;
        scene.request(new Wish.Merge(1, 2));
        assertRefused(new Wish.SplitAt(bytes("m")), StoreException.Kind.BLOCKED, "job 1 runs");
    }

    // ---- Steps ----

    @Test
    void aMergeCopiesFlushesDecidesListsAndTrims() {
        scene.request(new Wish.Merge(1, 2));
        assertThat(answer(Verb.OPEN, new MergeStatus(State.COPYING, 5, 0, "why")))
                .isEqualTo(new Action.Wait("why"));
        scene.replica("a", 1).intake = new Intake(requireNonNull(job().merge()), true, Intake.Position.START, 5, 0);
        assertThat(ShardList.of(scene.catalogue, scene.picture()).jobs())
                .containsExactly(new ShardList.Progress(job(), 5, 10 << 20, "w"));
        answer(Verb.OPEN, State.READY);
        assertThat(orders(next()))
                .containsExactly(new Order.Flush("a", 1), new Order.Flush("b", 1), new Order.Flush("c", 1));
        scene.succeed(next());
        answer(Verb.COMMIT, State.READY);
        answer(Verb.COMMIT, State.COPYING);
        answer(Verb.COMMIT, State.MERGED);
        assertThat(next()).isEqualTo(JobSteps.leaderless(3));
        assertListsOnlyTheMergedShard();

        decide();
        assertListsOnlyTheMergedShard();
        scene.succeed(next());
        assertThat(scene.catalogue.listed()).containsExactly(new Catalogue.Listed(MERGE.first(), THREE));
        assertThat(scene.catalogue.retired())
                .containsExactly(new Catalogue.Listed(TARGET, THREE), new Catalogue.Listed(SOURCE, OTHERS));
        assertThat(scene.catalogue.pins()).isEmpty();
        assertListsOnlyTheMergedShard();

        assertThat(orders(next())).containsExactly(new Order.Trim("a", 3, 1));
        scene.succeed(next());
        assertThat(job().step()).isEqualTo(Step.DONE);
        assertRefused(new Wish.Merge(1, 3), StoreException.Kind.INVALID_ARGUMENT, "has been merged into shard 3");
    }

    private void assertListsOnlyTheMergedShard() {
        ShardList list = ShardList.of(scene.catalogue, scene.picture());
        assertThat(list.shards()).map(ShardList.Shard::range).containsExactly(MERGE.range());
        assertThat(list.retired())
                .map(retired -> retired.shard().range())
                .containsExactly(LOWER.range(), UPPER.range());
    }

    @Test
    void aFrozenSourceWithoutALeaderDoesNotHoldUpTheListing() {
        beginAt(Step.LINK);
        scene.group(TARGET, THREE);
        scene.group(MERGE.first(), THREE);
        scene.silent.addAll(List.of("d", "e"));
        Action.Ask ask = (Action.Ask) next();
        assertThat(ask.order()).isEqualTo(new Order.MergeRevision("a", 3));
        scene.succeed(ask.then().apply(new BodyWriter(8).i64(77).bytes()));
        assertThat(scene.catalogue.listed(2)).isEqualTo(new Catalogue.Listed(SOURCE, OTHERS));
        assertThat(Upkeep.next(2, scene.catalogue.with(List.of(job().done(1))), scene.picture()))
                .as("the frozen descriptor is older")
                .isNull();
    }

    @Test
    void aPartnerThatWasLostIsNotListedAgain() {
        beginAt(Step.LINK);
        decide();
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(2)));
        scene.succeed(next());
        assertThat(scene.catalogue.shards()).containsExactly(1, 3);
    }

    @Test
    void aCancelledMergeEndsOnlyWhenTheTargetHasCommittedThat() {
        for (Step step : List.of(Step.COPY, Step.FLUSH, Step.WRITE)) {
            Catalogue before = scene.catalogue;
            beginAt(step);
            scene.request(new Wish.Cancel(1));
            answer(Verb.CANCEL, State.READY);
            assertThat(job().isCancelling()).isTrue();
            answer(Verb.CANCEL, State.CANCELLED);
            assertThat(job().step()).isEqualTo(Step.CANCELLED);
            assertThat(job().note()).contains("an operator");
            assertThat(scene.catalogue.isGone(3)).isTrue();
            assertThat(scene.catalogue.isPinned(bytes("m"))).isTrue();
            scene.catalogue = before;
        }
    }

    @Test
    void aDecisionWinsOverALateCancellation() {
        beginAt(Step.WRITE);
        scene.request(new Wish.Cancel(1));
        answer(Verb.CANCEL, State.MERGED);
        assertThat(job().step()).isEqualTo(Step.LINK);
        assertThat(job().note()).isEmpty();
        assertRefused(new Wish.Cancel(1), StoreException.Kind.INVALID_ARGUMENT, "has written its merge");

        scene.write(job().at(Step.WRITE).cancelling("why"));
        scene.group(SOURCE, OTHERS);
        scene.replica("a", 1).leads = false;
        scene.succeed(next());
        assertThat(job().step()).as("a report shows the decision").isEqualTo(Step.LINK);
    }

    @Test
    void aMergeThatCannotSucceedIsCancelled() {
        beginAt(Step.COPY);
        Job copying = job();
        answer(Verb.OPEN, State.CHANGED);
        assertThat(job().note()).contains("changed or recovered");

        scene.write(copying);
        var _ = answer(Verb.OPEN, new MergeStatus(State.COPYING, 0, MergeSteps.RESTARTS_MAX - 1, ""));
        assertThat(job().isCancelling()).isFalse();
        var _ = answer(Verb.OPEN, new MergeStatus(State.COPYING, 0, MergeSteps.RESTARTS_MAX, ""));
        assertThat(job().note()).contains("restarted 3 times");

        scene.write(copying);
        assertThat(next(Duration.ZERO, Duration.ofMinutes(9))).isInstanceOf(Action.Ask.class);
        scene.succeed(next(Duration.ZERO, Duration.ofMinutes(10)));
        assertThat(job().note()).contains("no progress for ten minutes");
    }

    @Test
    void aDueRepairOfEitherShardCancelsTheMerge() {
        beginAt(Step.WRITE);
        Job writing = job();
        scene.silent.add("b");
        assertThat(next(Duration.ofSeconds(59), Duration.ZERO)).isInstanceOf(Action.Ask.class);
        scene.succeed(next(Duration.ofMinutes(1), Duration.ZERO));
        assertThat(job().note()).contains("shard 1", "node 'b' does not run");

        scene.write(writing);
        scene.silent.clear();
        scene.on("e").remove(2);
        scene.succeed(next());
        assertThat(job().note()).contains("shard 2", "node 'e' is missing");
    }

    @Test
    void aMergeThatGetsNoTurnGivesUpAndSaysWhy() {
        beginAt(Step.WRITE);
        WritePatience patience = new WritePatience();
        long minute = TimeUnit.MINUTES.toNanos(1);
        Action wait = answer(Verb.COMMIT, new MergeStatus(State.READY, 0, 0, "a long command uses shard 1 or 2"));
        assertThat(patience.after(job(), wait, 0)).isEqualTo(wait);
        patience.reset();
        assertThat(patience.after(job(), wait, minute)).isEqualTo(wait);
        assertThat(patience.after(job(), wait, 2 * minute - 1)).isEqualTo(wait);
        assertThat(patience.after(job().at(Step.COPY), wait, 2 * minute)).isEqualTo(wait);
        scene.succeed(patience.after(job(), wait, 2 * minute));
        assertThat(patience.after(job(), wait, 3 * minute)).isEqualTo(wait);
        answer(Verb.CANCEL, State.CANCELLED);
        assertThat(job().note()).isEqualTo("it could not be written for a minute: a long command uses shard 1 or 2");
    }

    // ---- Repairs beside the merge ----

    private ClusterPicture cluster() {
        BalancerMemory memory = new BalancerMemory();
        Picture picture = scene.picture();
        memory.observe(scene.catalogue, picture, 0);
        return memory.picture(scene.catalogue, picture, requireNonNull(picture.leader(0)), false, _ -> false);
    }

    private List<String> plannedMoves() {
        return Balancer.plan(cluster(), Trends.NONE).steps().stream()
                .filter(Plan.Move.class::isInstance)
                .map(Plan.Step::describe)
                .toList();
    }

    private void lose(String node) {
        scene.silent.add(node);
        scene.write(new Catalogue.Drained(node, true));
    }

    private Action nextOfMove(int shard) {
        return JobSteps.next(
                requireNonNull(scene.catalogue.moveOf(shard)),
                scene.catalogue,
                scene.picture(),
                JobSteps.Target.LIVELY);
    }

    /** Takes a move of the source from e to a up to its last action. */
    private void repairSourceOfLeaderlessTarget() {
        beginAt(Step.WRITE);
        scene.replica("a", 1).leads = false;
        lose("e");
        assertThat(plannedMoves()).containsExactly("move shard 2 from e to a");
        scene.request(new Wish.Move(2, "e", "a"));
        assertThat(scene.catalogue.nodes(2)).contains("a");
        assertThat(plannedMoves()).isEmpty();
        assertRefused(new Wish.Move(2, "e", "b"), StoreException.Kind.BLOCKED, "job 2 runs");
        scene.add("a:2", 2);
        scene.succeed(nextOfMove(2));
    }

    @Test
    void theSourceIsRepairedWhileOnlyTheTargetCanEndTheMerge() {
        repairSourceOfLeaderlessTarget();
        assertThat(next()).isEqualTo(JobSteps.leaderless(1));
        scene.group(SOURCE, OTHERS); // The target had decided.
        scene.succeed(nextOfMove(2));
        assertThat(scene.catalogue.listed(2))
                .as("its range stays listed")
                .isEqualTo(new Catalogue.Listed(UPPER, List.of("a:2", "c:1", "d:1")));
        scene.succeed(next());
        assertThat(job().step()).isEqualTo(Step.LINK);
    }

    @Test
    void theRepairOfAFrozenSourceDoesNotUndoTheListing() {
        repairSourceOfLeaderlessTarget();
        scene.write(new Catalogue.Listed(SOURCE, OTHERS), job().done(1));
        scene.succeed(nextOfMove(2));
        assertThat(scene.catalogue.runningJobs()).isEmpty();
        assertThat(scene.catalogue.isRetired(2)).isTrue();
    }

    @Test
    void aRepairEndsWhenItsShardIsGone() {
        repairSourceOfLeaderlessTarget();
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(2)));
        scene.succeed(nextOfMove(2));
        assertThat(requireNonNull(scene.catalogue.job(2)).step()).isEqualTo(Step.CANCELLED);
    }

    @Test
    void theVotersOfTheTargetChangeOnlyAfterTheCancellation() {
        beginAt(Step.WRITE);
        scene.on("b").remove(1);
        assertThat(Upkeep.next(1, scene.catalogue, scene.picture())).isNull();
        scene.request(new Wish.Move(1, "b", "d"));
        assertThat(nextOfMove(1)).isInstanceOf(Action.Wait.class);
        answer(Verb.CANCEL, State.CANCELLED);
        assertThat(job().note()).isEqualTo("shard 1 lacks a replica, and is repaired first");
        assertThat(orders(nextOfMove(1))).containsExactly(new Order.Create("d", 1, "a"));
    }

    // ---- Retired shards ----

    @Test
    void aRetiredShardGivesItsPlaceToARepairIfItsKeysHaveALeader() {
        finishMerge();
        Retirements retirements = new Retirements();
        Catalogue.Listed source = requireNonNull(scene.catalogue.listed(2));
        scene.silent.add("b");
        assertThat(Places.inTheWay(cluster())).isEmpty();
        scene.roomBytes = Scene.SIZE_BYTES;
        assertThat(retirements.giveWay(Places.inTheWay(cluster()), scene.catalogue))
                .isEmpty();
        assertThat(orders(retirements.next(source, scene.catalogue, scene.picture())))
                .isEmpty();
        scene.nowMicros += TimeUnit.SECONDS.toMicros(30);
        assertThat(orders(retirements.next(source, scene.catalogue, scene.picture())))
                .contains(new Order.Release("c", 2, true));
        scene.replica("a", 3).leads = false;
        assertThat(orders(retirements.next(source, scene.catalogue, scene.picture())))
                .isEmpty();
    }

    @Test
    void aRepairTakesThePlaceOfARetiredShardWithoutALeader() {
        finishMerge();
        scene.replicaLimit = 1;
        scene.replica("c", 2).leads = false;
        assertRefused(new Wish.Move(3, "b", "d"), StoreException.Kind.BLOCKED, "has 1 replicas", "the retired shard 2");
        lose("b");
        assertThat(plannedMoves()).containsExactly("move shard 3 from b to d");
        scene.request(new Wish.Move(3, "b", "d"));
        assertThat(scene.catalogue.replicasOn("d")).isEqualTo(2);
        assertRefused(new Wish.Move(1, "b", "e"), StoreException.Kind.BLOCKED, "has 1 replicas");
    }

    @Test
    void aRetiredShardGivesItsTurnToARepair() {
        finishMerge();
        lose("b");
        assertThat(plannedMoves()).containsExactly("move shard 3 from b to d");
        scene.request(new Wish.Move(1, "b", "d"));
        assertThat(plannedMoves()).isEmpty();
        scene.succeed(new Action.Write(new Retirements().giveWay(Places.inTheWay(cluster()), scene.catalogue)));
        scene.succeed(nextOfMove(1));
        assertThat(plannedMoves()).containsExactly("move shard 3 from b to d");
    }

    @Test
    void aRetiredShardIsRefilledLast() {
        finishMerge();
        scene.on("b").keySet().removeAll(List.of(1, 3));
        assertThat(Upkeep.next(1, scene.catalogue, scene.picture())).isNull();
        scene.group(MERGE.first(), THREE);
        assertThat(Upkeep.next(1, scene.catalogue, scene.picture())).isInstanceOf(Action.Write.class);
    }

    @Test
    void aRefusalNamesTheRetiredShardsAndWhenTheyGo() {
        finishMerge();
        Wish split = new Wish.SplitAt(bytes("t"));
        scene.replicaLimit = 4;
        assertRefused(
                split, StoreException.Kind.BLOCKED, "retired shards 1 and 2", "in about 10 minutes", "shards move");
        scene.silent.addAll(List.of("d", "e"));
        assertThatThrownBy(() -> scene.request(split))
                .hasMessageContaining("add a node")
                .hasMessageNotContaining("move");
        scene.roomBytes = 1;
        assertRefused(split, StoreException.Kind.DISK_FULL, "the retired shard 1,");
    }

    @Test
    void mergesBorrowOnePlaceForRepairsAndReturnItSoon() {
        finishMerge();
        Descriptor lower = MERGE.first().split(bytes("t"), 4, THREE);
        for (Descriptor shard : List.of(lower, child(lower))) {
            scene.group(shard, THREE);
            scene.write(new Catalogue.Listed(shard, THREE));
        }
        scene.replicaLimit = 5;
        assertRefused(new Wish.Merge(3, 4), StoreException.Kind.BLOCKED, "places for repairs", "in about 30 seconds");
        Retirements retirements = new Retirements();
        for (int left : List.of(2, 0)) {
            scene.catalogue
                    .retired()
                    .forEach(row -> scene.succeed(retirements.next(row, scene.catalogue, scene.picture())));
            assertThat(scene.catalogue.retired()).hasSize(left);
            scene.nowMicros += TimeUnit.SECONDS.toMicros(30);
        }
        scene.request(new Wish.Merge(3, 4));
    }

    private void finishMerge() {
        beginAt(Step.LINK);
        decide();
        scene.succeed(next());
        scene.succeed(next());
    }

    @Test
    void aRetiredShardIsGoneWhenNothingNeedsIt() {
        finishMerge();
        Retirements retirements = new Retirements();
        Catalogue.Listed source = requireNonNull(scene.catalogue.listed(2));
        assertThat(retirements.next(source, scene.catalogue, scene.picture()))
                .isEqualTo(new Action.Wait("the balancer's rest has not passed"));

        scene.write(new Catalogue.Forgotten(1));
        scene.nowMicros += TimeUnit.MINUTES.toMicros(10);
        scene.silent.add("b");
        assertThat(retirements.next(source, scene.catalogue, scene.picture()))
                .isEqualTo(new Action.Wait("shard 3 lacks a replica"));
        scene.silent.clear();
        scene.replica("c", 2).leads = false;
        assertThat(retirements.next(source, scene.catalogue, scene.picture())).isEqualTo(JobSteps.leaderless(2));

        scene.replica("c", 2).leads = true;
        scene.silent.add("e");
        Action release = retirements.next(source, scene.catalogue, scene.picture());
        assertThat(orders(release)).containsExactly(new Order.Release("c", 2, true), new Order.Release("d", 2, false));
        scene.succeed(release);
        assertThat(scene.catalogue.shards()).containsExactly(1, 3);
        assertThat(orders(Retirements.delete(2, scene.picture())))
                .containsExactly(new Order.Delete("c", 2, "c:1"), new Order.Delete("d", 2, "d:1"));
    }

    @Test
    void aDecisionOnAnEarlierCatalogueBringsNoIdBack() {
        finishMerge();
        List<Catalogue.Change> late = scene.catalogue.markingGone(List.of(1));
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(2)));
        scene.catalogue = scene.catalogue.with(scene.catalogue.keepingGone(late));
        assertThat(scene.catalogue.gone()).hasToString("[1-2]");
        assertThat(scene.catalogue.keepingGone(List.of(new Catalogue.Listed(SOURCE, OTHERS))))
                .isEmpty();
    }

    @Test
    void aRefillWaitsWhileTheTargetMayStillLinkTheMergedShard() {
        finishMerge();
        scene.on("b").remove(3);
        scene.replica("b", 1).descriptor = LOWER;
        assertThat(Upkeep.next(3, scene.catalogue, scene.picture())).isNull();

        scene.replica("b", 1).descriptor = TARGET;
        assertThat(Upkeep.next(3, scene.catalogue, scene.picture())).isInstanceOf(Action.Write.class);

        scene.replica("b", 1).descriptor = LOWER;
        Catalogue withoutTarget = scene.catalogue.with(scene.catalogue.markingGone(List.of(1)));
        assertThat(Upkeep.next(3, withoutTarget, scene.picture())).isInstanceOf(Action.Write.class);
    }

    @Test
    void theLowerShardMayBeTheSourceOfTheMergedOne() {
        Merge upwards = UPPER.mergeWith(LOWER, 3);
        scene.group(UPPER, OTHERS);
        scene.write(new Catalogue.Listed(UPPER.retiredAsTarget(upwards, OTHERS), OTHERS));
        assertThat(Upkeep.isMissing("d:1", upwards.first(), scene.catalogue, scene.picture()))
                .as("shard 2 on that node lacks the first key of shard 3, and has yet to link it")
                .isFalse();
    }
}
