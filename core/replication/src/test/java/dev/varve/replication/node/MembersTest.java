package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.messages.Commands;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Who belongs to a cluster, and as what. */
@Tag("proof")
public class MembersTest {

    private static long soon() {
        return System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
    }

    /** Puts a key and gives the revision. */
    static long put(ServedStore node, String key, String value) throws Exception {
        return InProcessCluster.write(node, Commands.put(key.getBytes(UTF_8), value.getBytes(UTF_8)));
    }

    /** Asks for a change, again if the leader has changed meanwhile, and gives why it is refused, or nothing. */
    public static String change(ServedStore through, MemberChange change, @Nullable String node) throws Exception {
        long end = soon();
        while (true) {
            CompletableFuture<StoreException> ended = new CompletableFuture<>();
            through.change(change, node, Sender.ANONYMOUS, soon(), ended::complete);
            StoreException trouble = ended.get(90, TimeUnit.SECONDS);
            if (trouble == null) {
                return "";
            }
            boolean refused = trouble.kind() == StoreException.Kind.INVALID_ARGUMENT
                    && !String.valueOf(trouble.getMessage()).contains("stepped down");
            if (refused || System.nanoTime() - end > 0) {
                return String.valueOf(trouble.getMessage());
            }
        }
    }

    public static ClusterView.@Nullable MemberView seen(ServedStore by, String name) {
        return by.view().members().stream()
                .filter(member -> member.name().equals(name))
                .findFirst()
                .orElse(null);
    }

    private static String unready(InProcessCluster cluster, String node) {
        return String.valueOf(cluster.node(node).unready());
    }

    @Test
    void aNewNodeThatAnswersSlowlyIsTakenInByTheFirstAttempt() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            assertThat(change(cluster.node(leader), MemberChange.ADD, "n4")).isEmpty();
            // Longer than an election timeout, by which JRaft measures whether a new member answers.
            cluster.setSyncMillis("n4", ClusterOptions.ELECTION_MILLIS_DEFAULT + 100);

            cluster.startStranger("n4");

            Set<String> told = new TreeSet<>();
            InProcessCluster.until("n4 is ready", () -> {
                String unready = cluster.node("n4").unready();
                told.add(String.valueOf(unready));
                return unready == null;
            });
            assertThat(told).noneMatch(each -> each.contains("failed to catch up"));
        }
    }

    /** Slow syncs stretch the joint consensus, in which the leader refuses each round. */
    @Test
    void readsAndFailedConditionsWaitWhileTheVotersChange() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            String follower = cluster.other(leader);
            byte[] absent = "absent".getBytes(UTF_8);
            Command delete = Commands.of(new Write().ifExists(absent).delete(absent));
            InProcessCluster.NAMES.forEach(name -> cluster.setSyncMillis(name, 200));
            CompletableFuture<StoreException> removed = new CompletableFuture<>();
            cluster.node(leader)
                    .change(
                            MemberChange.REMOVE,
                            cluster.other(leader, follower),
                            Sender.ANONYMOUS,
                            soon(),
                            removed::complete);

            while (!removed.isDone()) {
                List<CompletableFuture<StoreException>> reads = new ArrayList<>();
                List<CompletableFuture<Outcome>> deletes = new ArrayList<>();
                for (String name : List.of(leader, follower)) {
                    Replica replica = cluster.node(name).replica();
                    reads.add(new CompletableFuture<>());
                    replica.awaitCurrent(Consistency.LINEARIZABLE, soon(), reads.getLast()::complete);
                    deletes.add(new CompletableFuture<>());
                    replica.submit(delete, Durability.MAJORITY, soon(), deletes.getLast()::complete);
                }
                assertThat(reads).allSatisfy(read -> assertThat(read.get()).isNull());
                assertThat(deletes)
                        .allSatisfy(each -> assertThat(each.get()).isInstanceOf(Outcome.ConditionFailed.class));
            }
            assertThat(removed.get()).isNull();
        }
    }

    @Test
    void aSingleNodeWithDataGrowsIntoAClusterInPlace() throws Exception {
        int keys = 300;
        try (InProcessCluster cluster = new InProcessCluster(environment -> {
            try (Store alone = Store.open(InProcessCluster.DATA, InProcessCluster.SIZES, environment)) {
                for (int i = 0; i < keys; i++) {
                    assertThat(alone.put(("old " + i).getBytes(UTF_8), ("value " + i).getBytes(UTF_8)))
                            .isEqualTo(i + 1);
                }
            }
        })) {
            cluster.awaitLeader(null);
            long revision = put(cluster.node("n3"), "new", "value");
            assertThat(revision).isGreaterThan(keys);
            for (String name : InProcessCluster.NAMES) {
                Store store = cluster.node(name).replica().store();
                InProcessCluster.until(name + " has everything", () -> store.revision() >= revision);
                for (int i = 0; i < keys; i++) {
                    assertThat(store.get(("old " + i).getBytes(UTF_8)))
                            .as("%s at %s", i, name)
                            .isEqualTo(("value " + i).getBytes(UTF_8));
                }
            }
            cluster.stopAll();
            cluster.startAll();
            cluster.stop("n1");
            String leader = cluster.awaitLeader("n1");
            assertThat(put(cluster.node(leader), "newer", "value")).isGreaterThan(revision);
        }
    }

    @Test
    void aLearnerHasTheDataAndVotesWhenItIsPromoted() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            ServedStore leader = cluster.node(cluster.awaitLeader(null));
            startLearner(cluster, "n4", leader);
            assertThat(seen(cluster.node("n4"), "n4")).matches(view -> view.learner() && !view.voter());
            long revision = put(cluster.node("n4"), "k", "through the learner");
            InProcessCluster.until(
                    "it has everything",
                    () -> cluster.node("n4").replica().store().revision() >= revision);
            assertThat(change(leader, MemberChange.TRANSFER, "n4")).contains("'n4' is not a voting member");
            assertThat(change(leader, MemberChange.ADD, "n4")).contains("is a learner");
            assertThat(change(leader, MemberChange.ADD_LEARNER, "n2")).contains("'n2' is a voting member");
            assertThat(change(leader, MemberChange.PROMOTE, "n2")).contains("'n2' is not a learner");

            // A change of voters does not forget the learner.
            String other = cluster.other(cluster.awaitLeader(null));
            assertThat(change(leader, MemberChange.REMOVE, other)).isEmpty();
            assertThat(change(leader, MemberChange.REMOVE, other))
                    .as("asked for again, as when the answer was lost")
                    .isEmpty();
            assertThat(change(leader, MemberChange.REMOVE, "n9")).contains("'n9' is not a member");
            assertThat(seen(leader, "n4")).matches(view -> view.learner());

            assertThat(change(leader, MemberChange.PROMOTE, "n4")).isEmpty();

            InProcessCluster.until("it votes, and says so", () -> {
                ClusterView.MemberView view = seen(cluster.node("n4"), "n4");
                return cluster.node("n4").unready() == null && view != null && view.voter() && !view.learner();
            });
            // What it acknowledges counts: without it two of three are no majority.
            cluster.stop(other);
            String silent = InProcessCluster.NAMES.stream()
                    .filter(name -> !name.equals(other)
                            && !name.equals(cluster.node("n4").view().leader()))
                    .findFirst()
                    .orElseThrow();
            cluster.stop(silent);
            assertThat(put(cluster.node("n4"), "k", "through the voter")).isGreaterThan(revision);
        }
    }

    @Test
    void aRemovedNodeStaysOutWhoeverLeadsUntilItIsAdded() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String first = cluster.awaitLeader(null);
            String removed = cluster.other(first);
            String next = cluster.other(first, removed);
            assertThat(change(cluster.node(first), MemberChange.REMOVE, removed))
                    .isEmpty();
            cluster.stop(removed);
            assertThat(change(cluster.node(first), MemberChange.TRANSFER, next)).isEmpty();
            cluster.awaitLeader(first);
            // It comes back as a stranger, which is among the peers of the new leader.
            cluster.wipe(removed);
            cluster.startUnready(removed);
            InProcessCluster.until(
                    "it says that it was removed",
                    () -> unready(cluster, removed).contains("was removed"));
            assertThat(seen(cluster.node(first), removed))
                    .as("a node that was removed")
                    .isNull();
            assertThat(seen(cluster.node(next), removed))
                    .as("a node that was removed")
                    .isNull();

            assertThat(change(cluster.node(first), MemberChange.ADD, removed)).isEmpty();

            InProcessCluster.until("it is a member, and others see it", () -> {
                ClusterView.MemberView view = seen(cluster.node(first), removed);
                return cluster.node(removed).unready() == null && view != null && view.voter();
            });
        }
    }

    @Test
    void aLearnerWhoseAdditionIsLostWithTheLeaderIsAddedAgain() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String first = cluster.awaitLeader(null);
            List<String> followers = List.of(cluster.other(first), cluster.other(first, cluster.other(first)));
            assertThat(change(cluster.node(first), MemberChange.ADD_LEARNER, "n4"))
                    .isEmpty();
            followers.forEach(cluster::stop);
            cluster.startStranger("n4");
            InProcessCluster.until("n4 has the entry that adds it, or has come too late", () -> {
                ClusterView.MemberView view = seen(cluster.node("n4"), "n4");
                return (view != null && view.learner())
                        || cluster.node(first).view().leader() == null;
            });
            cluster.stop(first);
            for (String follower : followers) {
                cluster.startUnready(follower);
            }

            long revision = put(cluster.node(cluster.awaitLeader(first)), "k", "v");
            InProcessCluster.until(
                    "n4 has the write",
                    () -> cluster.node("n4").replica().store().revision() >= revision);
        }
    }

    /** Nobody writes after its restart. */
    @Test
    void theLearnerOfALoneVoterHasAllDataAfterARestart() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String name = cluster.awaitLeader(null);
            ServedStore leader = cluster.node(name);
            startLearner(cluster, "n4", leader);
            for (String other : List.of(cluster.other(name), cluster.other(name, cluster.other(name)))) {
                assertThat(change(leader, MemberChange.REMOVE, other)).isEmpty();
                cluster.stop(other);
            }
            long revision = put(leader, "k", "value");
            InProcessCluster.until(
                    "it has everything",
                    () -> cluster.node("n4").replica().store().revision() >= revision);
            cluster.stop("n4");
            cluster.startUnready("n4");
            InProcessCluster.until(
                    "it has everything again",
                    () -> cluster.node("n4").replica().store().revision() >= revision);
        }
    }

    @Test
    void aMemberThatWasDownDuringAFailedTransferGetsEntriesAgain() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String first = cluster.awaitLeader(null);
            startLearner(cluster, "n4", cluster.node(first));
            cluster.stop("n4");
            cluster.node(first).stepAside(); // Its successor never reaches n4.
            String leader = cluster.awaitLeader(first);
            cluster.stop(first);

            assertThat(change(cluster.node(leader), MemberChange.TRANSFER, first))
                    .isEmpty();
            assertThat(change(cluster.node(leader), MemberChange.TRANSFER, leader))
                    .as("waits for the end of the first transfer")
                    .isEmpty();
            long revision = put(cluster.node(leader), "k", "v");

            cluster.startUnready("n4");
            InProcessCluster.until(
                    "n4 has the write",
                    () -> cluster.node("n4").replica().store().revision() >= revision);
        }
    }

    private static void startLearner(InProcessCluster cluster, String node, ServedStore leader) throws Exception {
        cluster.startStranger(node);
        assertThat(change(leader, MemberChange.ADD_LEARNER, node)).isEmpty();
        InProcessCluster.until(node + " is a learner", () -> {
            ClusterView.MemberView view = seen(leader, node);
            return cluster.node(node).unready() == null && view != null && view.learner();
        });
    }

    private static void awaitVoter(InProcessCluster cluster, String node) {
        InProcessCluster.until(node + " votes", () -> {
            ClusterView.MemberView view = seen(cluster.node(node), node);
            return cluster.node(node).unready() == null && view != null && view.voter();
        });
    }

    /** Nobody writes, so that the node that has died has as much of the log as the others. */
    @Test
    void aLeaderIsRemovedAlthoughTheOneThatRaftWouldHaveLeadIsDown() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leader = cluster.awaitLeader(null);
            cluster.startStranger("n4");
            assertThat(change(cluster.node(leader), MemberChange.ADD, "n4")).isEmpty();
            awaitVoter(cluster, "n4");
            assertThat(change(cluster.node(leader), MemberChange.TRANSFER, null))
                    .isEmpty();
            String successor = cluster.awaitLeader(leader);
            assertThat(change(cluster.node(successor), MemberChange.TRANSFER, leader))
                    .isEmpty();
            cluster.awaitLeader(successor);
            cluster.stop(successor);

            String asked = cluster.other(leader, successor);
            assertThat(change(cluster.node(asked), MemberChange.REMOVE, leader)).isEmpty();

            cluster.stop(leader);
            assertThat(cluster.awaitLeader(leader)).isNotEqualTo(successor);
        }
    }

    @Test
    void aLearnerThatIsDownWhenItIsPromotedVotesOnceItIsBack() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            String leads = cluster.awaitLeader(null);
            ServedStore leader = cluster.node(leads);
            startLearner(cluster, "n4", leader);
            cluster.stop("n4");
            // The others commit each change before it is in the leader's own log.
            cluster.setSyncMillis(leads, 300);
            CompletableFuture<StoreException> ended = new CompletableFuture<>();

            leader.change(MemberChange.PROMOTE, "n4", Sender.ANONYMOUS, soon(), ended::complete);

            assertThat(ended.get(90, TimeUnit.SECONDS)).isNull();
            assertThat(change(leader, MemberChange.PROMOTE, "n4"))
                    .as("asked for again")
                    .isEmpty();
            cluster.setSyncMillis(leads, 0);
            cluster.startUnready("n4");
            awaitVoter(cluster, "n4");
        }
    }

    /** As when the answer was lost, and the repetition comes much later. */
    @Test
    void aRemovalIsAnsweredAgainWhenWhatIsRememberedMustBeReadFromTheDisk() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leads = cluster.awaitLeader(null);
            ServedStore leader = cluster.node(leads);
            String removed = cluster.other(leads);
            assertThat(change(leader, MemberChange.REMOVE, removed)).isEmpty();
            leader.replica().store().state().flush();
            cluster.disk(leads).setResidentReads(false);

            assertThat(change(leader, MemberChange.REMOVE, removed)).isEmpty();
        }
    }

    /** What the cluster remembers of a node: see docs/formats/requests.md. */
    private static byte @Nullable [] remembered(ServedStore by, String node) throws Exception {
        StateMachine.Found row =
                by.replica().store().state().get(Frames.SYSTEM, ("\2" + node).getBytes(UTF_8), Long.MAX_VALUE, false);
        return row == null ? null : row.value();
    }

    @Test
    void whoseRemovalFailedIsNotRememberedAsRemoved() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String last = cluster.awaitLeader(null);
            for (String each : InProcessCluster.NAMES) {
                if (!each.equals(last)) {
                    assertThat(change(cluster.node(last), MemberChange.REMOVE, each))
                            .isEmpty();
                    assertThat(remembered(cluster.node(last), each)).containsExactly(3);
                }
            }

            assertThat(change(cluster.node(last), MemberChange.REMOVE, last)).contains("cannot remove the last");

            assertThat(remembered(cluster.node(last), last)).containsExactly(1);
        }
    }
}
