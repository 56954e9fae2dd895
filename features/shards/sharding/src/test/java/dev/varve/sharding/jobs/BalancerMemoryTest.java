package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.balance.Balancer;
import dev.varve.sharding.balance.ClusterPicture;
import dev.varve.sharding.balance.Plan;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Rule;
import dev.varve.sharding.balance.Trends;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.ReplicaReport.State;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** From the reports of the nodes to the rows of the balancer's jobs. */
class BalancerMemoryTest {

    private final Scene scene = Scene.sharded();
    private BalancerMemory memory = new BalancerMemory();
    private final Set<String> wantedLearners = new HashSet<>();
    private long nanos;

    private Plan plan() {
        return Balancer.plan(picture(), Trends.NONE);
    }

    private ClusterPicture picture() {
        Picture picture = scene.picture();
        memory.observe(scene.catalogue, picture, nanos);
        return memory.picture(
                scene.catalogue, picture, Objects.requireNonNull(picture.leader(0)), false, wantedLearners::contains);
    }

    private Plan after(int minutes) {
        nanos += TimeUnit.MINUTES.toNanos(minutes);
        scene.nowMicros += TimeUnit.MINUTES.toMicros(minutes);
        return plan();
    }

    private Job begin(Plan.Step step, Wish wish) {
        scene.catalogue = scene.catalogue.with(RequestCheck.ofBalancer(step, wish, scene.catalogue, scene.picture())
                .changes());
        return scene.catalogue.runningJobs().getLast();
    }

    @Test
    void aNodeIsReplacedAfterTenMinutesOfSilenceThatOneLeaderHasSeen() {
        scene.silent.add("c");
        assertThat(plan().steps()).isEmpty();
        assertThat(after(9).steps()).isEmpty();
        scene.silent.clear();
        assertThat(plan().steps()).isEmpty();
        scene.silent.add("c");
        assertThat(after(9).steps()).isEmpty();
        memory = new BalancerMemory();
        assertThat(after(9).steps()).isEmpty();
        scene.nowMicros += TimeUnit.DAYS.toMicros(1);
        assertThat(after(9).steps()).as("a jump of the time does not count").isEmpty();

        Plan.Move move = new Plan.Move(Rule.REPLACE, 1, "c", "d");
        assertThat(after(1).steps()).containsExactly(new Plan.Vote(Rule.REPLACE, "c", false), move);
        Job job = begin(move, new Wish.Move(1, "c", "d"));
        assertThat(job.rule() + " " + job.user() + job.describe()).isEqualTo("replace move shard 1 from c to d");
        assertThat(plan().steps()).hasSize(1);
    }

    @Test
    void aReplicaThatHasFailedForTenMinutesIsReplacedEvenInAWorseZone() {
        scene.zones.putAll(Map.of("a", "1", "b", "2", "c", "3", "d", "1", "e", "2"));
        scene.replica("c", 1).state = State.FAILED;
        assertThat(plan().steps()).isEmpty();
        scene.replica("c", 1).state = State.RUNNING;
        assertThat(after(9).steps()).isEmpty();
        scene.replica("c", 1).state = State.FAILED;
        assertThat(plan().steps()).isEmpty();
        assertThat(after(9).steps()).isEmpty();

        Plan.Move move = new Plan.Move(Rule.REPLACE, 1, "c", "d");
        assertThat(after(1).steps()).containsExactly(move);
        assertThat(begin(move, new Wish.Move(1, "c", "d")).from()).isEqualTo("c");
    }

    @Test
    void aNodeWhoseRootHasFailedGetsNoReplicaAndIsReplaced() {
        scene.replica("d", 0).state = State.FAILED;
        scene.request(new Wish.Drain("c", true));
        assertThat(plan().steps()).containsExactly(new Plan.Move(Rule.DRAIN, 1, "c", "e"));
        assertThat(after(10).steps()).contains(new Plan.Vote(Rule.REPLACE, "d", false));
    }

    @Test
    void aDrainDoesNotWaitForARefillOnItsNode() {
        scene.on("c").remove(1);
        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        assertThat(scene.catalogue.runningJobs()).map(Job::kind).containsExactly(Job.Kind.REFILL);
        scene.request(new Wish.Drain("c", true));

        Plan.Move move = new Plan.Move(Rule.DRAIN, 1, "c", "d");
        assertThat(plan().steps()).contains(move);
        begin(move, new Wish.Move(1, "c", "d"));
        assertThat(scene.catalogue.runningJobs()).map(Job::describe).containsExactly("move shard 1 from c to d");
    }

    @Test
    void aSilentNodeKeepsItsZoneAndACancelledTargetIsAvoided() {
        scene.zones.putAll(Map.of("a", "1", "b", "2", "c", "3", "d", "1", "e", "3"));
        assertThat(plan().steps()).isEmpty();
        scene.silent.add("c");
        scene.request(new Wish.Drain("c", true));
        Plan.Move move = new Plan.Move(Rule.DRAIN, 1, "c", "e");
        assertThat(plan().steps()).contains(move);

        scene.write(begin(move, new Wish.Move(1, "c", "e")).cancelled(scene.nowMicros, "why"));
        assertThat(plan().steps()).contains(new Plan.Move(Rule.DRAIN, 1, "c", "d"));
        scene.silent.clear();
        assertThat(plan().obstacles())
                .map(Plan.Obstacle::text)
                .containsExactly(
                        "No node can take the replica of shard 1 from 'c': 'e' was the target of a cancelled move,"
                                + " 'd' is in the zone of another replica. Add a node, or choose one with 'varve shards move'.");
        assertThat(after(10).steps()).contains(move);
    }

    @Test
    void aRepairTakesTheTargetOfACancelledMoveIfThereIsNoOther() {
        scene.silent.add("c");
        scene.request(new Wish.Drain("d", true));
        assertThat(plan().steps()).noneMatch(step -> step instanceof Plan.Move);
        Plan.Move move = new Plan.Move(Rule.REPLACE, 1, "c", "e");
        assertThat(after(10).steps()).contains(move);

        scene.write(begin(move, new Wish.Move(1, "c", "e")).cancelled(scene.nowMicros, "why"));
        assertThat(plan().steps()).contains(move);
    }

    @Test
    void aNodeWithReplicasCanBeDrainedAlthoughTheRootLacksIt() {
        scene.silent.add("c");
        scene.group(Scene.ROOT, List.of("a:1", "b:1", "d:1", "e:1"));
        scene.outsiders.add("c");
        assertThat(ShardList.of(scene.catalogue, scene.picture()).nodes())
                .map(ShardList.Node::name)
                .contains("c");

        scene.request(new Wish.Drain("c", true));
        assertThat(plan().steps()).contains(new Plan.Move(Rule.DRAIN, 1, "c", "d"));
    }

    @Test
    void whatAnOperatorHasDoneRestsAlsoUnderTheNextLeader() {
        scene.request(new Wish.SplitAt(bytes("m")));
        Descriptor parent = FIRST.split(bytes("m"), 2, THREE);
        for (Descriptor each : List.of(parent, Scene.child(parent))) {
            scene.group(each, THREE);
            scene.write(new Catalogue.Listed(each, THREE));
        }
        assertThat(plan().steps()).isEmpty();
        scene.write(scene.catalogue.runningJobs().getFirst().done(scene.nowMicros));
        memory = new BalancerMemory();

        assertThat(after(9).steps()).isEmpty();
        assertThat(passedOver("d")).contains("rests after its last job");
        assertThat(after(1).steps()).map(Plan.Step::rule).containsExactly(Rule.SPREAD, Rule.LEADERS);
    }

    /** Gives a, b and c a second shard, so that each has two replicas more than d and e. */
    private void addSecondShard() {
        Descriptor parent = FIRST.split(bytes("m"), 2, THREE);
        for (Descriptor each : List.of(parent, Scene.child(parent))) {
            scene.group(each, THREE);
            scene.write(new Catalogue.Listed(each, THREE));
        }
    }

    private String passedOver(String node) {
        return plan().obstacles().stream()
                .filter(obstacle -> obstacle.rule() == Rule.SPREAD && node.equals(obstacle.node()))
                .peek(obstacle -> assertThat(obstacle.cause()).isEqualTo(Cause.NO_TARGET))
                .map(Plan.Obstacle::text)
                .collect(Collectors.joining());
    }

    @Test
    void eachNodeThatGetsNoReplicaHasAReason() {
        assertThat(plan().obstacles()).as("no node lacks its share").isEmpty();
        addSecondShard();
        assertThat(plan().obstacles()).as("e waits for its turn").isEmpty();

        scene.diskBytes = scene.roomBytes * 100 / 37;
        assertThat(passedOver("d"))
                .startsWith("'d' has fewer replicas than other nodes, and gets no more, because its disk is 63 % full")
                .contains("varve shards move");
        assertThat(passedOver("e")).contains("63 % full");
        scene.diskBytes = scene.roomBytes * 100 / 42;
        assertThat(passedOver("d")).contains("would fill its disk beyond 60 %");
        scene.diskBytes = 0;

        scene.replicaLimit = 2;
        assertThat(passedOver("d")).contains("--memory");
        scene.replicaLimit = 8;

        scene.zones.putAll(Map.of("a", "1", "b", "2", "c", "3", "d", "1", "e", "1"));
        scene.request(new Wish.Balance(BalancerChange.pausing(true)));
        assertThat(passedOver("d")).as("a can give it one").isEmpty();
        scene.silent.add("c");
        assertThat(passedOver("d")).contains("lacks a leader or a replica");
        scene.replica("a", 0).leads = false;
        scene.replica("b", 0).leads = true;
        scene.silent.add("a");
        assertThat(passedOver("d")).contains("has a replica in its zone");
    }

    @Test
    void aNodeThatIsTooFullToLeadHasAReason() {
        addSecondShard();
        scene.diskBytes = 10 * scene.roomBytes;
        assertThat(plan().obstacles())
                .filteredOn(obstacle -> obstacle.rule() == Rule.LEADERS)
                .map(Plan.Obstacle::node)
                .containsExactly("b", "c");
    }

    @Test
    void aRepairWithoutATargetHasAReasonForEachNode() {
        scene.diskBytes = 10 * scene.roomBytes;
        scene.request(new Wish.Drain("c", true));
        assertThat(plan().obstacles().getFirst().text()).contains("each of 'd', 'e' would be over 80 % full");
    }

    @Test
    void shardsFromALowerSizeLimitAreNotEmpty() {
        addSecondShard();
        scene.roomBytes = 1L << 40; // So the default limit is in force.
        scene.ownBytes.putAll(Map.of(1, 4L << 20, 2, 1L << 20));
        assertThat(picture().emptyShards()).isEmpty();
        scene.ownBytes.put(2, 100L);
        assertThat(picture().emptyShards()).map(ClusterPicture.Shard::id).containsExactly(2);
        scene.ownBytes.putAll(Map.of(1, 0L, 2, 0L));
        assertThat(picture().emptyShards()).hasSize(2);
    }

    @Test
    void aMoveKeepsItsTargetBusyWhileItsShardElects() {
        Descriptor parent = FIRST.split(bytes("m"), 2, THREE);
        for (Descriptor each : List.of(parent, Scene.child(parent))) {
            scene.group(each, THREE);
            scene.write(new Catalogue.Listed(each, THREE));
        }
        scene.request(new Wish.Drain("c", true));
        scene.request(new Wish.Move(1, "c", "d"));
        scene.replica("a", 1).leads = false;

        assertThat(plan().steps()).contains(new Plan.Move(Rule.DRAIN, 2, "c", "e"));
        scene.silent.add("e");
        assertThat(plan().steps()).noneMatch(step -> step instanceof Plan.Move);
    }

    @Test
    void onlyTheOwnKeysOfAShardMakeItLarge() {
        scene.request(new Wish.Balance(new BalancerChange(null, 10L << 20, null, null)));
        assertThat(plan().steps()).as("unknown").isEmpty();
        scene.ownBytes.put(1, 10L << 20);
        assertThat(plan().steps()).isEmpty();
        scene.ownBytes.put(1, 12L << 20);
        assertThat(plan().steps())
                .containsExactly(
                        new Plan.Split(Rule.SIZE, 1, 2, 6 << 20, null, "it has 12.0 MiB, and the limit is 10.0 MiB"));

        scene.ownBytes.put(1, Scene.SIZE_BYTES);
        scene.roomBytes = 40 << 20; // Too little for half of the shard.
        Plan.Split split = new Plan.Split(Rule.SIZE, 1, 20, 5 << 20, null, "it has 100 MiB, and the limit is 10.0 MiB");
        assertThat(plan().steps()).containsExactly(split);
        Order order = RequestCheck.ofBalancer(split, new Wish.Split(1), scene.catalogue, scene.picture())
                .chooseKey(1);
        assertThat(Order.decode("a", order.encode())).isEqualTo(new Order.ChooseKey("a", 1, 20, List.of()));

        memory.foundNoKey(1, scene.nowMicros);
        assertThat(plan().obstacles()).map(Plan.Obstacle::cause).containsExactly(Cause.NO_KEY);
        assertThat(after(10).steps()).containsExactly(split);
        assertThat(begin(split, new Wish.SplitAt(bytes("m"))).rule()).isEqualTo("size");

        scene.request(new Wish.Cancel(1));
        assertThat(after(9).steps()).as("a cancelled split rests").isEmpty();
        assertThat(after(1).steps()).containsExactly(split);
    }

    @Test
    void aPausedBalancerSaysWhatItWouldDo() {
        scene.request(new Wish.Balance(new BalancerChange(null, null, Duration.ofSeconds(7), null)));
        scene.request(new Wish.Balance(BalancerChange.pausing(true)));
        assertThat(scene.catalogue.balancing())
                .isEqualTo(new Catalogue.Balancing(true, 16L << 30, Duration.ofSeconds(7), Duration.ofMinutes(10)));
        assertThat(plan()).isEqualTo(new Plan(List.of(), List.of()));

        scene.request(new Wish.Drain("a", true));
        assertThat(plan().steps()).isEmpty();
        assertThat(plan().obstacles())
                .map(Plan.Obstacle::text)
                .containsExactly(
                        "The balancer would let b lead the root, but it is paused. Run 'varve shards resume'.");

        BalancerReport report = new BalancerReport(
                1, 2, plan().obstacles(), Map.of("c", new BalancerReport.Silent(Duration.ofSeconds(3), "z")));
        BodyWriter out = new BodyWriter(16);
        report.write(out);
        assertThat(BalancerReport.read(new BodyReader(out.bytes()))).isEqualTo(report);
    }

    @Test
    void aPausedBalancerGivesTheRootItsVoteBack() {
        scene.request(new Wish.Balance(BalancerChange.pausing(true)));
        scene.replica("a", 0).voters = Scene.ALL.subList(0, 4);
        scene.replica("a", 0).learners = List.of("e:1");
        assertThat(plan()).isEqualTo(new Plan(List.of(new Plan.Vote(Rule.COUNT, "e", true)), List.of()));

        wantedLearners.add("e");
        assertThat(plan().steps()).isEmpty();
        wantedLearners.clear();
        scene.request(new Wish.Drain("e", true));
        assertThat(plan().steps()).isEmpty();
    }

    @Test
    void aDrainLeavesEnoughNodesAndTakesNoReplica() {
        scene.request(new Wish.Drain("d", true));
        scene.request(new Wish.Drain("e", true));
        scene.request(new Wish.Drain("e", true));
        assertThatThrownBy(() -> scene.request(new Wish.Drain("a", true))).hasMessageContaining("only 2 would remain");
        assertThatThrownBy(() -> scene.request(new Wish.Drain("x", true))).hasMessageContaining("'x' is not a node");
        assertThatThrownBy(() -> scene.request(new Wish.Move(1, "a", "d"))).hasMessageContaining("drain --stop d");

        scene.request(new Wish.Drain("d", false));
        scene.request(new Wish.Move(1, "a", "d"));
        assertThat(scene.catalogue.drained()).containsExactly("e");
    }

    @Test
    void aLearnerThatAnOperatorHasAddedIsNotPromoted() {
        scene.replica("a", 0).voters = THREE;
        scene.replica("a", 0).learners = List.of("d:1", "e:1");
        wantedLearners.add("d");
        assertThat(plan().steps()).containsExactly(new Plan.Vote(Rule.COUNT, "e", true));

        wantedLearners.add("e");
        scene.request(new Wish.Drain("c", true));
        assertThat(plan().steps()).containsExactly(new Plan.Move(Rule.DRAIN, 1, "c", "d"));
        assertThat(plan().obstacles()).singleElement().asString().contains("promote a learner");
    }

    @Test
    void aShardWithOneReplicaGetsTheOthersOneByOne() {
        scene.group(FIRST, List.of("a:1"));
        scene.write(new Catalogue.Listed(FIRST, List.of("a:1")));
        scene.silent.addAll(List.of("c", "d", "e"));
        scene.group(Scene.ROOT, List.of("a:1", "b:1"));
        assertThat(plan()).as("b has yet to delete its old replica").isEqualTo(new Plan(List.of(), List.of()));

        scene.on("b").remove(1);
        Plan.Move move = new Plan.Move(Rule.COUNT, 1, null, "b");
        assertThat(plan().steps()).containsExactly(move);
        assertThat(begin(move, new Wish.Move(1, null, "b")).to()).isEqualTo("b");
    }
}
