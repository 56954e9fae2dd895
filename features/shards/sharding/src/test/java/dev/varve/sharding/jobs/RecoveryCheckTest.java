package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.format.Epochs;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The pure decisions of a recovery. Shard 1 is on a, b and c. */
class RecoveryCheckTest {

    private static final Descriptor SPLIT = FIRST.split(bytes("m"), 2, THREE);

    private final Scene scene = Scene.sharded();
    private final Map<String, Survivor> survivors = new HashMap<>();
    private final List<Integer> children = new ArrayList<>();
    private List<String> voters = THREE;
    private List<String> oldVoters = List.of();
    private List<Integer> unapplied = List.of();
    private Descriptor descriptor = FIRST;
    private boolean runs = true;
    private boolean leads;

    private void survive(String member, long term, long index) {
        Survivor survivor = new Survivor(
                member,
                Epochs.of(term),
                runs,
                leads,
                term,
                index,
                5,
                voters,
                oldVoters,
                descriptor,
                unapplied,
                0,
                descriptor,
                5);
        survivors.put(survivor.node(), Survivor.decode(survivor.encode()));
    }

    private RecoveryPlan plan(String from) {
        return RecoveryCheck.plan(1, from, survivors, children, null, scene.catalogue);
    }

    private void refused(String from, String... words) {
        refused(from, null, List.of(words));
    }

    private void refused(String from, @Nullable FailureReason reason, List<String> words) {
        assertThatThrownBy(() -> plan(from))
                .hasMessageContainingAll(words.toArray(String[]::new))
                .hasMessageContaining("nothing was changed")
                .extracting(FailureReason::of)
                .isEqualTo(reason);
    }

    private static Wish recover(String member, int epoch) {
        return new Wish.Recover(new Catalogue.Listed(FIRST, List.of(member), epoch));
    }

    @Test
    void badInputIsRefused() {
        assertThatThrownBy(() -> RecoveryCheck.checkBasics(0, "a", Catalogue.EMPTY, Scene.NODES))
                .hasMessageContainingAll("no shards", "--force-new-cluster");
        assertThatThrownBy(() -> RecoveryCheck.checkBasics(2, "a", scene.catalogue, Scene.NODES))
                .hasMessageContaining("there is no shard 2");
        assertThatThrownBy(() -> RecoveryCheck.checkBasics(1, "x", scene.catalogue, Scene.NODES))
                .hasMessageContaining("a, b, c, d, e");
        refused("c", FailureReason.NEEDS_BACKUP, List.of("no node that answers", "backup"));
    }

    @Test
    void theBestSurvivorHasTheMostCompleteLog() {
        survive("a:1", 2, 99);
        survive("b:1", 3, 10);
        survive("c:1", 3, 10);
        assertThat(RecoveryCheck.best(survivors, "a")).isIn("b", "c");
        assertThat(RecoveryCheck.best(survivors, "b")).isEqualTo("b");
        assertThat(RecoveryCheck.best(survivors, "c")).isEqualTo("c");
    }

    @Test
    void aGroupWithAMajorityOrALeaderIsNotRecovered() {
        survive("c:1", 2, 10);
        survive("b:3", 2, 10); // Another member than the voter.
        assertThat(plan("c").lostNodes()).containsExactly("a", "b");
        assertThat(plan("c").epoch()).isEqualTo(1);

        survive("b:1", 2, 10);
        refused("c", FailureReason.HAS_MAJORITY, List.of("needs no recovery"));

        oldVoters = List.of("c:1", "d:1", "e:1");
        survive("c:1", 2, 11);
        assertThat(plan("c").lostNodes()).as("a joint consensus").containsExactly("a", "d", "e");

        leads = true;
        survive("c:1", 2, 11);
        refused("c", "still has a leader");
    }

    @Test
    void onlyTheLatestLogIsAccepted() {
        voters = Scene.ALL;
        survive("c:1", 2, 20);
        survive("d:1", 3, 10);
        refused("c", "later entries", "Recover from node 'd'");
        refused("a", "does not answer", "Recover from node 'd'");

        survive("c:1", 3, 10);
        assertThat(List.of(plan("c"), plan("d")))
                .map(plan -> plan.survivor().node())
                .containsExactly("c", "d");
    }

    @Test
    void aSurvivorMustHaveEachKnownSplit() {
        children.add(2);
        survive("c:1", 2, 10);
        refused("c", FailureReason.NEEDS_BACKUP, List.of("before the split that created shard 2"));

        unapplied = List.of(2);
        survive("c:1", 2, 11);
        assertThat(plan("c").epoch()).isEqualTo(1);

        unapplied = List.of();
        descriptor = SPLIT;
        survive("c:1", 2, 11);
        assertThat(plan("c").epoch()).isEqualTo(1);
    }

    @Test
    void aSecondRecoveryReplacesTheFirstOnlyIfItsNodeIsGone() {
        scene.silent.add("a");
        scene.request(recover("c:7", 1));
        scene.request(recover("c:7", 1));
        assertThatThrownBy(() -> scene.request(recover("b:7", 1))).hasMessageContaining("from node 'c'");

        runs = false;
        survive("b:1", 2, 10);
        survive("c:1", 2, 10);
        refused("b", FailureReason.RECOVERY_RUNNING, List.of("another request"));
        survivors.remove("c");
        assertThat(plan("b").epoch()).isEqualTo(2);
    }

    @Test
    void theLeaderOfTheRootCancelsAMoveAndOrdersTheSurvivorUntilItIsTheNewMember() {
        scene.request(new Wish.Move(1, "a", "d"));
        assertThatThrownBy(() -> scene.request(recover("c:7", 1))).hasMessageContaining("needs no recovery");
        scene.silent.addAll(List.of("a", "b"));
        assertThat(RecoverySteps.orders(scene.catalogue, scene.picture())).isEmpty();

        scene.request(recover("c:7", 1));

        assertThat(scene.catalogue.jobs()).map(Job::step).containsExactly(Job.Step.CANCELLED);
        assertThat(RecoverySteps.orders(scene.catalogue, scene.picture()))
                .map(order -> Order.decode(order.node(), order.encode()))
                .containsExactly(new Order.Recover("c", 1, 1, "c:1", "c:7"));
        scene.replica("c", 1).member = "c:7";
        assertThat(RecoverySteps.orders(scene.catalogue, scene.picture())).isEmpty();
    }

    @Test
    void aLeaderOfAnOldEpochCountsAsFailed() {
        Picture listed = scene.picture();
        assertThat(RecoverySteps.markOutdated(listed, 1, 0)).isZero();
        assertThat(listed.leader(1)).isNotNull();
        assertThat(RecoverySteps.markOutdated(listed, 1, 1)).isEqualTo(1);
        assertThat(listed.leader(1)).isNull();

        scene.replica("c", 1).term = Epochs.firstTerm(2);
        Picture seen = scene.picture();
        assertThat(RecoverySteps.markOutdated(seen, 1, 0)).isEqualTo(2);
        assertThat(seen.replicas(1))
                .map(replica -> replica.report().state())
                .containsExactly(ReplicaReport.State.FAILED, ReplicaReport.State.FAILED, ReplicaReport.State.RUNNING);
    }

    @Test
    void aRecoveredRootCompletesALostSplitAndDoesNotGiveItsIdAgain() {
        scene.replica("a", 0).term = Epochs.firstTerm(1);
        RecoveryCheck.requireAllIds(scene.catalogue, scene.picture());
        assertThat(RecoverySteps.lostSplit(scene.catalogue, 1)).isNull();

        scene.group(SPLIT, THREE);
        assertThatThrownBy(() -> scene.request(new Wish.SplitAt(bytes("c"))))
                .hasMessageContaining("root was recovered");

        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        Job job = Objects.requireNonNull(RecoverySteps.lostSplit(scene.catalogue, 1));
        assertThat(List.of(job.step(), job.shard(), job.child())).containsExactly(Job.Step.LINK, 1, 2);
        scene.write(job);
        assertThat(RecoverySteps.lostSplit(scene.catalogue, 1)).isNull();
    }
}
