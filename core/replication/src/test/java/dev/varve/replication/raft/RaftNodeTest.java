package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A majority of voters elects a leader, wherever a change of members was interrupted. A short silence deposes none. A
 * leader that may have a successor confirms no read.
 */
@Tag("proof")
@Timeout(300)
@Execution(ExecutionMode.CONCURRENT)
class RaftNodeTest {

    /** What interrupts an admission. In each case the founder stops hearing from the new member. */
    enum Fault {
        FOUNDER_PAUSES,
        JOINER_PAUSES,
        JOINER_LOSES_POWER
    }

    /** Each step of an admission ends with a sync: the term, the first entries, the joint and the new configuration. */
    @ParameterizedTest
    @EnumSource
    void theFirstAdmissionMayBeInterruptedAtEachSync(Fault fault) throws Exception {
        int sync = 1;
        while (admitInterrupted(fault, sync)) {
            sync++;
        }
        assertThat(sync).as("syncs of an admission").isGreaterThan(1);
    }

    /** Returns false if the admission needed fewer syncs. */
    private static boolean admitInterrupted(Fault fault, int sync) throws Exception {
        try (Cluster cluster = new Cluster(fault.name() + sync, Cluster.QUICK_MILLIS)) {
            if (fault != Fault.JOINER_LOSES_POWER) {
                cluster.allowCuts();
            }
            Cluster.Member founder = found(cluster);
            Cluster.Member joiner = cluster.member("b");
            cluster.start(joiner);

            try (Pause pause = new Pause(fault == Fault.FOUNDER_PAUSES ? founder : joiner, sync, "")) {
                CompletableFuture<Boolean> admitted = Cluster.admit(founder, joiner, true);
                Eventually.until("the sync is reached", () -> pause.isReached() || admitted.isDone());
                if (!pause.isReached()) {
                    return !admitted.get(); // On a busy machine an admission may fail by itself.
                }
                if (fault == Fault.JOINER_LOSES_POWER) {
                    cutPower(cluster, joiner, pause);
                    awaitGivingUp(founder, admitted);
                    cluster.start(joiner);
                } else {
                    cluster.cutOff(joiner);
                    var _ = put(founder); // Now only the founder can win an election.
                    awaitGivingUp(founder, admitted);
                    cluster.reconnect(joiner);
                }
            }

            cluster.takeIn(joiner, true);
            write(cluster);
            cluster.awaitSame();
            return true;
        }
    }

    /** The founder steps down before it has committed anything in its new term, so it has never reported leading. */
    @Test
    void aFounderThatStepsDownAgainRightAfterItsElectionStandsAgain() throws Exception {
        try (Cluster cluster = new Cluster("twice", Cluster.QUICK_MILLIS)) {
            Cluster.Member founder = found(cluster);
            Cluster.Member joiner = cluster.member("b");
            cluster.start(joiner);
            for (int loss = 0; loss < 2; loss++) {
                try (Pause pause = new Pause(joiner, 1, "LogManager")) {
                    Eventually.until("the new member stores entries", () -> {
                        var _ = Cluster.admit(founder, joiner, true);
                        return pause.isReached();
                    });
                    cutPower(cluster, joiner, pause);
                }
                Eventually.until("the founder has stepped down", () -> !leads(founder));
                cluster.start(joiner);
                assertThat(joiner.state().log().lastIndex()).isZero();
            }

            write(cluster);
            cluster.awaitSame();
        }
    }

    @Test
    void aLearnerThatRestartedAndBecameAVoterStandsForElection() throws Exception {
        try (Cluster cluster = new Cluster("promoted", Cluster.QUICK_MILLIS)) {
            found(cluster);
            Cluster.Member promoted = cluster.member("b");
            cluster.start(promoted);
            cluster.start(cluster.member("c"));
            cluster.takeIn(cluster.member("c"), true);
            cluster.takeIn(promoted, false);
            write(cluster);
            cluster.awaitSame();
            cluster.crash(promoted, SimulatedFileSystem::killed);
            cluster.start(promoted);
            cluster.takeIn(promoted, true);

            Cluster.Member leader = cluster.leader();
            Cluster.Member behind = cluster.member(leader.name().equals("c") ? "a" : "c");
            cluster.crash(behind, SimulatedFileSystem::killed);
            write(cluster);
            cluster.crash(cluster.leader(), SimulatedFileSystem::killed);
            cluster.start(behind);

            write(cluster);
        }
    }

    @Test
    void anUnknownCandidateGetsAPreVoteOnlyWithANewerLogAndWhileNobodyLeads() throws Exception {
        try (Cluster cluster = new Cluster("unknown", Cluster.QUICK_MILLIS)) {
            cluster.found();
            write(cluster);
            cluster.awaitSame();
            Cluster.Member asked = cluster.leader();
            Eventually.until("a leader refuses", () -> !grantsPreVote(cluster, cluster.leader(), 1000));

            for (Cluster.Member other : cluster.members()) {
                if (!other.equals(asked)) {
                    cluster.crash(other, SimulatedFileSystem::killed);
                }
            }
            Eventually.until("a node without a leader grants", () -> grantsPreVote(cluster, asked, 1000));
            assertThat(grantsPreVote(cluster, asked, 0)).as("with an older log").isFalse();
        }
    }

    /** The timeout is as long as the test's patience, so no wait for it can pass. */
    @Test
    void aLongTimeoutDelaysNeitherHeartbeatsNorAStartNorTheSuccessorOfAKilledLeader() throws Exception {
        int timeoutMillis = (int) Eventually.USUAL.patience().toMillis();
        try (Cluster cluster = new Cluster("distant", timeoutMillis, 500)) {
            cluster.found();
            write(cluster);
            cluster.awaitSame();
            Cluster.Member first = cluster.leader();
            assertThat(timeoutMillis / cluster.raftNode(first).getRaftOptions().getElectionHeartbeatFactor())
                    .as("milliseconds between two heartbeats")
                    .isEqualTo(50);

            cluster.crash(first, SimulatedFileSystem::killed);

            assertThat(cluster.leader()).isNotSameAs(first);
        }
    }

    /** The clock starts before the last answer of the follower, so a slow machine cannot fail this test. */
    @Test
    void aLeaderWaitsTwoElectionTimeoutsForItsMajority() throws Exception {
        try (Cluster cluster = new Cluster("patient", Cluster.CALM_MILLIS)) {
            Cluster.Member follower = foundPair(cluster);
            RaftNode leader = cluster.raftNode(cluster.leader());
            long begin = System.nanoTime();
            write(cluster);
            cluster.crash(follower, SimulatedFileSystem::killed);

            Eventually.until("the leader has stepped down", () -> !leader.isLeader());
            assertThat(Duration.ofNanos(System.nanoTime() - begin))
                    .isGreaterThan(Duration.ofMillis(2L * Cluster.CALM_MILLIS));
        }
    }

    @Test
    void aSilentFollowerGetsNoPreVoteFromItsLeader() throws Exception {
        try (Cluster cluster = new Cluster("silent", Cluster.CALM_MILLIS)) {
            Cluster.Member follower = foundPair(cluster);
            Cluster.Member leader = cluster.leader();
            String candidate = follower.memberId();
            cluster.crash(follower, SimulatedFileSystem::killed);

            Eventually.until("the pre-vote is granted", () -> grantsPreVote(cluster, leader, candidate, 1000));
            assertThat(cluster.raftNode(leader).isLeader()).isFalse();
        }
    }

    /** The old voters could have elected another leader, without the new ones. */
    @Test
    void theNewVotersAloneConfirmNoReadDuringAChange() throws Exception {
        try (Cluster cluster = new Cluster("joint", Cluster.CALM_MILLIS)) {
            cluster.allowCuts();
            Cluster.Member old = foundPair(cluster);
            Cluster.Member leader = cluster.leader();
            Cluster.Member target = cluster.member("c");
            cluster.start(target);
            cluster.cutOff(old);
            Eventually.until("the change has begun", () -> {
                leader.node()
                        .changes()
                        .setVoters(
                                List.of(leader.memberId(), old.memberId()),
                                List.of(leader.memberId(), target.memberId()),
                                () -> {},
                                _ -> {});
                return target.isVoter();
            });

            assertThat(confirmsRead(leader, false)).isFalse();

            cluster.reconnect(old);
            Eventually.until("a read is confirmed after the change", () -> confirmsRead(cluster.leader(), false));
        }
    }

    /** A node that was elected during its own removal gets here too. It would count itself among the new voters. */
    @Test
    void aLeaderThatIsNoLongerAVoterConfirmsNoRead() throws Exception {
        try (Cluster cluster = new Cluster("removed", Cluster.CALM_MILLIS)) {
            cluster.found();
            write(cluster);
            cluster.awaitSame();
            Cluster.Member leader = cluster.leader();
            List<Cluster.Member> others = cluster.members().stream()
                    .filter(member -> !member.equals(leader))
                    .toList();
            // The first entry of the change has both groups of voters, and the second has only the new one.
            try (Pause one = new Pause(others.getFirst(), 2, "LogManager");
                    Pause other = new Pause(others.getLast(), 2, "LogManager")) {
                leader.node().changes().dismiss(leader.name(), _ -> {});
                Eventually.until("the second entry has arrived", () -> one.isReached() && other.isReached());

                // JRaft itself refuses the leader's own reads, but not those of a follower.
                ReadIndexRequest request = ReadIndexRequest.newBuilder()
                        .setGroupId(cluster.name())
                        .setServerId(others.getFirst().memberId())
                        .setPeerId(leader.memberId())
                        .build();
                CompletableFuture<Status> answer = new CompletableFuture<>();
                cluster.raftNode(leader).handleReadIndexRequest(request, new RpcResponseClosureAdapter<>() {
                    @Override
                    public void run(Status status) {
                        answer.complete(status);
                    }
                });

                assertThat(answer.get().getErrorMsg()).isEqualTo("the voters are being changed");
            }
        }
    }

    @Test
    void theNewVotersAloneCommitNothingDuringAChange() throws Exception {
        try (Cluster cluster = new Cluster("both", Cluster.CALM_MILLIS)) {
            Cluster.Member old = foundPair(cluster);
            Cluster.Member leader = cluster.leader();
            cluster.crash(old, SimulatedFileSystem::killed);
            leader.node().changes().dismiss(old.name(), _ -> {});

            assertThatThrownBy(put(leader)::get).hasCauseInstanceOf(ProposalException.class);
        }
    }

    @Test
    void aNewLeaderConfirmsNoReadBeforeItsFirstCommit() throws Exception {
        try (Cluster cluster = new Cluster("first", Cluster.CALM_MILLIS)) {
            Cluster.Member successor = foundPair(cluster);
            Cluster.Member before = cluster.leader();
            try (Pause firstEntry = new Pause(before, 1, "LogManager")) {
                Eventually.until(
                        "the transfer begins", () -> before.node().changes().transfer(successor.name()) == null);
                Eventually.until("it is elected", () -> firstEntry.isReached() && leads(successor));

                assertThat(refusal(successor, false)).contains("has not committed any log entry at its term");
            }
        }
    }

    @Test
    void aFollowerConfirmsAReadOnlyWhenItHasAppliedTheCommitIndex() throws Exception {
        try (Cluster cluster = new Cluster("behind", Cluster.CALM_MILLIS)) {
            cluster.found();
            write(cluster);
            cluster.awaitSame();
            Cluster.Member leader = cluster.leader();
            Cluster.Member follower = cluster.member(leader.name().equals("a") ? "b" : "a");
            CompletableFuture<Long> seen = new CompletableFuture<>();
            long revision;
            try (Pause _ = new Pause(follower, 1, "LogManager")) {
                revision = put(leader).get();
                follower.node()
                        .readIndex(
                                false,
                                trouble -> seen.complete(
                                        trouble == null ? follower.state().visibleRevision() : -1));
                for (int i = 0; i < 10; i++) { // The follower's round has time to end meanwhile.
                    assertThat(confirmsRead(leader, false)).isTrue();
                }
            }

            assertThat(seen.get()).isEqualTo(revision);
        }
    }

    /** Its predecessor may have acknowledged entries that it has, but does not know as committed. */
    @Test
    void theOnlyVoterConfirmsNoReadBeforeItsFirstCommit() throws Exception {
        try (Cluster cluster = new Cluster("heir", Cluster.CALM_MILLIS)) {
            Cluster.Member heir = foundPair(cluster);
            Cluster.Member before = cluster.leader();
            Pause firstOwnEntry;
            try (Pause newVoters = new Pause(heir, 2, "LogManager")) {
                before.node().changes().dismiss(before.name(), _ -> {});
                Eventually.until("the second entry has arrived", newVoters::isReached);
                cluster.crash(before, SimulatedFileSystem::killed);
                firstOwnEntry = new Pause(heir, 1, "LogManager");
            }
            try (firstOwnEntry) {
                Eventually.until("it is elected", () -> firstOwnEntry.isReached() && leads(heir));

                assertThat(refusal(heir, false)).isEqualTo("the new leader has not committed an entry yet");
            }
            Eventually.until("a read is confirmed after the commit", () -> confirmsRead(heir, false));
        }
    }

    /** The leader sends an entry before its own disk has it. So only the leaving voter has the end of the change. */
    @Test
    void aLeavingVoterVotesForAShorterLogThatHasTheJointConsensus() throws Exception {
        try (Cluster cluster = new Cluster("leaving", Cluster.CALM_MILLIS)) {
            Cluster.Member leaving = foundPair(cluster);
            Cluster.Member leader = cluster.leader();
            write(cluster);
            long joint = leader.state().log().lastIndex() + 1;
            try (Pause newVoters = new Pause(leader, 2, "LogManager")) {
                leader.node().changes().dismiss(leaving.name(), _ -> {});
                Eventually.until(
                        "it has the second entry",
                        () -> newVoters.isReached() && leaving.state().log().durableIndex() > joint);
                cutPower(cluster, leader, newVoters);
            }
            MemberStatus status = leaving.node().status();
            assertThat(cluster.grantsVote(leaving, "x:1", status.term() + 1, status.term()))
                    .as("without the joint consensus")
                    .isFalse();

            cluster.start(leader);

            write(cluster);
        }
    }

    /** A node that took its whole log as committed would ignore the leader's commit index, and apply nothing. */
    @Test
    void aLearnerOfTheOnlyVoterDoesNotTakeItsLogAsCommitted() throws Exception {
        try (Cluster cluster = new Cluster("learner", Cluster.CALM_MILLIS)) {
            Cluster.Member leader = found(cluster);
            Cluster.Member learner = cluster.member("b");
            cluster.start(learner);
            cluster.takeIn(learner, false);
            write(cluster);
            cluster.awaitSame();
            cluster.crash(learner, SimulatedFileSystem::killed);

            cluster.start(learner);

            long committed = leader.node().status().commitIndex();
            Eventually.until(
                    "it has the commit index", () -> learner.node().status().commitIndex() == committed);
        }
    }

    /** The successor may get the request later, and then stands for election without waiting for the lease. */
    @Test
    void aLeaderHasNoLeaseAfterAFailedTransfer() throws Exception {
        try (Cluster cluster = new Cluster("lease", Cluster.CALM_MILLIS)) {
            cluster.allowCuts();
            cluster.found();
            write(cluster);
            cluster.awaitSame();
            Cluster.Member leader = cluster.leader();
            Cluster.Member successor = cluster.member(leader.name().equals("a") ? "b" : "a");
            cluster.cutOff(successor);
            assertThat(leader.node().changes().transfer(successor.name())).isNull();
            Eventually.until("it leads again", () -> leader.node().leadingTerm() != 0 && confirmsRead(leader, false));

            cluster.cutOff(leader);

            assertThat(leader.node().isCurrentByLease()).isFalse();
            assertThat(confirmsRead(leader, true)).isFalse();
        }
    }

    @Test
    void aRefusedTransferLeavesTheLease() throws Exception {
        try (Cluster cluster = new Cluster("refused", Cluster.CALM_MILLIS)) {
            cluster.found();
            write(cluster);
            Cluster.Member leader = cluster.leader();

            assertThat(cluster.raftNode(leader)
                            .transferLeadershipTo(RaftSettings.peer("x:1"))
                            .isOk())
                    .isFalse();

            Eventually.until(
                    "it has a lease",
                    () -> confirmsRead(leader, false) && leader.node().isCurrentByLease());
        }
    }

    private static boolean confirmsRead(Cluster.Member leader, boolean byLease) throws Exception {
        return refusal(leader, byLease).isEmpty();
    }

    private static String refusal(Cluster.Member leader, boolean byLease) throws Exception {
        CompletableFuture<String> refusal = new CompletableFuture<>();
        leader.node().readIndex(byLease, trouble -> refusal.complete(trouble == null ? "" : trouble));
        return refusal.get();
    }

    /** Founds a group of two voters, and returns the follower. */
    private static Cluster.Member foundPair(Cluster cluster) throws Exception {
        found(cluster);
        Cluster.Member follower = cluster.member("b");
        cluster.start(follower);
        cluster.takeIn(follower, true);
        return follower;
    }

    private static boolean grantsPreVote(Cluster cluster, Cluster.Member asked, long lastLogTerm) {
        return grantsPreVote(cluster, asked, "unknown:1", lastLogTerm);
    }

    private static boolean grantsPreVote(Cluster cluster, Cluster.Member asked, String candidate, long lastLogTerm) {
        RequestVoteRequest request = RequestVoteRequest.newBuilder()
                .setPreVote(true)
                .setGroupId(cluster.name())
                .setServerId(candidate)
                .setPeerId(asked.memberId())
                .setTerm(1001)
                .setLastLogIndex(1)
                .setLastLogTerm(lastLogTerm)
                .build();
        return ((RequestVoteResponse) cluster.raftNode(asked).handlePreVoteRequest(request)).getGranted();
    }

    /** Holds the syncs of a machine from a certain one on, until it is closed. */
    private static final class Pause implements AutoCloseable {

        private final AtomicInteger left;
        private final CountDownLatch gate = new CountDownLatch(1);

        /** @param threads only syncs of threads with this in their name count */
        Pause(Cluster.Member member, int sync, String threads) {
            this.left = new AtomicInteger(sync);
            member.beforeSyncs(() -> {
                if (Thread.currentThread().getName().contains(threads) && left.decrementAndGet() <= 0) {
                    Cluster.await(gate);
                }
            });
        }

        boolean isReached() {
            return left.get() <= 0;
        }

        @Override
        public void close() {
            gate.countDown();
        }
    }

    private static void cutPower(Cluster cluster, Cluster.Member member, Pause pause) {
        cluster.crash(member, disk -> {
            SimulatedFileSystem left = disk.afterPowerCut(new Random(1), CrashMode.FORGET_UNSYNCED);
            pause.close();
            return left;
        });
    }

    private static Cluster.Member found(Cluster cluster) throws Exception {
        Cluster.Member founder = cluster.member("a");
        cluster.startFounder(founder);
        write(cluster);
        return founder;
    }

    /** Waits until the founder has stepped down, or has ended the admission and is still the only voter. */
    private static void awaitGivingUp(Cluster.Member founder, CompletableFuture<Boolean> admitted) throws Exception {
        Eventually.until("the founder gives up", () -> {
            var members = founder.node().changes().members();
            return members == null || (admitted.isDone() && members.voters().size() == 1);
        });
    }

    private static boolean leads(Cluster.Member member) {
        return member.node().changes().members() != null;
    }

    private static CompletableFuture<Long> put(Cluster.Member leader) {
        return Cluster.put(leader.node(), "k".getBytes(UTF_8), new byte[1]);
    }

    /** Waits until some leader has committed a write. */
    private static void write(Cluster cluster) throws Exception {
        Eventually.until(
                "a write is committed",
                () -> put(cluster.leader())
                        .handle((revision, failure) -> failure == null)
                        .get());
    }
}
