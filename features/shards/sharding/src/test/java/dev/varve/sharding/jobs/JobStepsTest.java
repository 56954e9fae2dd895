package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.ALL;
import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.ROOT;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.Scene.child;
import static dev.varve.sharding.jobs.Scene.orders;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.Job.Step;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.ReplicaReport.State;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class JobStepsTest {

    private static final List<String> MOVED = List.of("a:1", "b:1", "d:7");
    private static final JobSteps.Target GONE = new JobSteps.Target(JobSteps.PATIENCE, JobSteps.PATIENCE);

    private Scene scene = Scene.sharded();

    private Job job() {
        return Objects.requireNonNull(scene.catalogue.job(1));
    }

    private Action next(JobSteps.Target target) {
        return JobSteps.next(job(), scene.catalogue, scene.picture(), target);
    }

    private Action next() {
        return next(JobSteps.Target.LIVELY);
    }

    /** Does the next action, checks the step after it, and returns its orders. */
    private List<Order> advanceTo(Step step) {
        Action action = next();
        scene.succeed(action);
        assertThat(job().step()).isEqualTo(step);
        return orders(action);
    }

    @Test
    void aSplitListsItsChildOnlyWithALeaderAndTrimsOnlyThen() {
        scene.request(new Wish.SplitAt(bytes("m")));
        scene.silent.add("c");
        assertThat(advanceTo(Step.WRITE)).containsExactly(new Order.Flush("a", 1), new Order.Flush("b", 1));
        assertThat(advanceTo(Step.LINK))
                .usingRecursiveFieldByFieldElementComparator()
                .containsExactly(new Order.Split("a", 1, 1, bytes("m"), 2));

        Descriptor parent = FIRST.split(bytes("m"), 2, THREE);
        scene.group(child(parent), THREE);
        assertThat(advanceTo(Step.LINK)).as("the report of the parent is older").isEmpty();
        scene.group(parent, THREE);
        scene.replica("a", 2).leads = false;
        assertThat(next()).isEqualTo(new Action.Wait("waiting for a leader of shard 2"));
        assertThat(scene.catalogue.listed(2)).isNull();
        assertThat(scene.catalogue.nodes(2)).containsExactly("a", "b", "c");

        scene.replica("b", 2).leads = true;
        advanceTo(Step.TRIM);
        assertThat(scene.catalogue.listed())
                .containsExactly(new Catalogue.Listed(parent, THREE), new Catalogue.Listed(child(parent), THREE));
        assertThat(advanceTo(Step.DONE)).containsExactly(new Order.Trim("a", 1, 2), new Order.Trim("b", 2, 1));
    }

    @Test
    void ordersGoToTheLeaderOfTheHighestTerm() {
        scene.request(new Wish.SplitAt(bytes("m")));
        advanceTo(Step.WRITE);
        scene.replica("c", 1).leads = true;
        scene.replica("c", 1).term = 3;
        assertThat(orders(next())).map(Order::node).containsExactly("c");
    }

    private void enableUntilMembers(int replicas, List<String> voters) {
        scene = Scene.unsharded();
        scene.request(new Wish.Enable(replicas));
        advanceTo(Step.WRITE);
        advanceTo(Step.LINK);
        assertThat(scene.catalogue.holdsJoins()).isTrue();
        scene.group(ROOT, ALL);
        scene.group(FIRST, voters);
        advanceTo(Step.MEMBERS);
        assertThat(scene.catalogue.holdsJoins()).isFalse();
    }

    @Test
    void enablingKeepsTheLeaderAndVotersThatRun() {
        enableUntilMembers(3, List.of("e:1", "a:1", "b:1", "c:1", "d:1"));
        scene.silent.add("a");
        assertThat(advanceTo(Step.TRIM))
                .containsExactly(new Order.SetVoters("e", 1, ALL, List.of("b:1", "c:1", "e:1")));
        assertThat(scene.catalogue.nodes(1)).containsExactly("b", "c", "e");
        scene.silent.clear();
        assertThat(advanceTo(Step.DONE)).containsExactly(new Order.Trim("a", 0, 1), new Order.Trim("e", 1, 1));
    }

    @Test
    void enablingWaitsAMinuteForTheLearnersThatItNeeds() {
        enableUntilMembers(5, THREE);
        scene.add("d:1", 1);
        assertThat(next()).isEqualTo(new Action.Wait("only 4 of 5 nodes have linked shard 1"));
        scene.nowMicros += TimeUnit.MICROSECONDS.convert(JobSteps.PATIENCE);
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, THREE, ALL.subList(0, 4)));
        scene.add("e:1", 1);
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, THREE, ALL));
    }

    private void moveUntilSwap() {
        scene.request(new Wish.Move(1, "c", "d"));
        assertThat(advanceTo(Step.FETCH)).containsExactly(new Order.Create("d", 1, "a"));
        scene.add("d:7", 1).state = State.FETCHING;
        assertThat(advanceTo(Step.FETCH)).containsExactly(new Order.Create("d", 1, "a"));
        scene.replica("d", 1).state = State.RUNNING;
        advanceTo(Step.SWAP);
    }

    @Test
    void aMoveSwapsTheMembersOnceTheTargetHasItsData() {
        moveUntilSwap();
        assertThat(scene.catalogue.nodes(1)).containsExactly("a", "b", "c", "d");
        assertThat(advanceTo(Step.DONE)).containsExactly(new Order.SetVoters("a", 1, THREE, MOVED));
        assertThat(scene.catalogue.nodes(1)).containsExactly("a", "b", "d");
    }

    @Test
    void aMoveIsCancelledAfterAMinuteOfSilenceIfTheLeaderConfirmsTheOldVoters() {
        moveUntilSwap();
        scene.silent.add("d");
        assertThat(next(new JobSteps.Target(Duration.ofSeconds(59), Duration.ZERO)))
                .isEqualTo(new Action.Wait("node 'd' does not answer"));
        assertThat(orders(next(GONE))).containsExactly(new Order.SetVoters("a", 1, THREE, THREE));
        scene.succeed(next(GONE));
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
        assertThat(job().note()).isEqualTo("node 'd' was silent for a minute");
    }

    @Test
    void anOperatorCancelsAMoveUnlessItsSwapHasHappened() {
        moveUntilSwap();
        scene.request(new Wish.Cancel(1));
        assertThat(job().at(Step.FETCH).isCancelling()).isTrue();
        scene.replica("a", 1).voters = MOVED;
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, MOVED, MOVED));
        assertThat(job().done(1).note()).isEmpty();

        scene.replica("a", 1).voters = THREE;
        assertThat(advanceTo(Step.CANCELLED)).containsExactly(new Order.SetVoters("a", 1, THREE, THREE));
        assertThat(job().note()).isEqualTo("an operator asked for that");
    }

    @Test
    void aCancelledRemovalKeepsTheVoter() {
        List<String> four = Scene.ALL.subList(0, 4);
        scene.group(Scene.FIRST, four);
        scene.write(new Catalogue.Listed(Scene.FIRST, four));
        scene.request(new Wish.Move(1, "d", null));
        scene.request(new Wish.Cancel(1));
        assertThat(advanceTo(Step.CANCELLED)).containsExactly(new Order.SetVoters("a", 1, four, four));
    }

    @Test
    void aMoveWhoseSwapHasHappenedIsDoneAlthoughItsTargetIsSilent() {
        moveUntilSwap();
        scene.silent.add("d");
        scene.replica("a", 1).voters = MOVED;
        assertThat(orders(next(GONE))).containsExactly(new Order.SetVoters("a", 1, MOVED, MOVED));
        scene.succeed(next(GONE));
        assertThat(job().step()).isEqualTo(Step.DONE);
    }

    @Test
    void aTargetThatLosesItsReplicaFetchesAgainButNotForEver() {
        moveUntilSwap();
        scene.on("d").remove(1);
        advanceTo(Step.FETCH);
        scene.succeed(next(new JobSteps.Target(Duration.ZERO, JobSteps.FETCH_PATIENCE)));
        assertThat(job().note()).contains("no progress for ten minutes");
    }

    @Test
    void noChangeLeavesAGroupWithoutARunningMajority() {
        scene.group(FIRST, ALL);
        scene.write(new Catalogue.Listed(FIRST, ALL));
        scene.request(new Wish.Move(1, "e", null));
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, ALL, ALL.subList(0, 4)));
        scene.silent.addAll(List.of("b", "c"));
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, ALL, ALL));
        scene.succeed(next());
        assertThat(job().step()).isEqualTo(Step.CANCELLED);
    }

    @Test
    void aRefillReplacesTheMemberOnItsNodeUnlessThatOneIsBack() {
        scene.on("c").remove(1);
        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        assertThat(advanceTo(Step.FETCH)).containsExactly(new Order.Create("c", 1, "a"));
        scene.add("c:1", 1);
        assertThat(orders(next())).containsExactly(new Order.SetVoters("a", 1, THREE, THREE));
        scene.add("c:9", 1);
        advanceTo(Step.SWAP);
        assertThat(advanceTo(Step.DONE))
                .containsExactly(new Order.SetVoters("a", 1, THREE, List.of("a:1", "b:1", "c:9")));
    }

    @Test
    void aReplicaOutsideItsShardIsListedAsLeavingInEveryState() {
        for (State state : State.values()) {
            scene.add("d:1", 1).state = state;
            ShardList list = ShardList.of(scene.catalogue, scene.picture());
            assertThat(list.shards().getFirst().replicas())
                    .as("%s", state)
                    .map(replica -> replica.node() + " " + replica.state())
                    .containsExactly("a LEADER", "b FOLLOWER", "c FOLLOWER", "d LEAVING");
        }
    }

    @Test
    void theListShowsTheProgressOfAMoveAndTheStateOfEachReplica() {
        scene.request(new Wish.Move(1, "c", "d"));
        scene.add("d:7", 1).state = State.FETCHING;
        scene.replica("d", 1).fetchedBytes = 5;
        scene.replica("b", 1).upToDate = false;
        scene.add("e:1", 1);
        scene.silent.add("c");
        ShardList list = ShardList.of(scene.catalogue, scene.picture());
        assertThat(list.jobs()).containsExactly(new ShardList.Progress(job(), 5, Scene.SIZE_BYTES, "w"));
        assertThat(list.shards().getFirst().replicas())
                .map(replica -> replica.node() + " " + replica.state() + " " + replica.lag())
                .containsExactly("a LEADER 0", "b BEHIND 6", "c SILENT -1", "d FETCHING -1", "e LEAVING 0");
        assertThat(list.nodes()).map(ShardList.Node::replicas).containsExactly(1, 1, 1, 1, 0);
    }
}
