package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.google.protobuf.Message;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedFileSystem;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A node votes once in a term, durably, and only for a log that is as new as its own. Slow disks elect a leader. */
@Tag("proof")
@Timeout(300)
class VotingTest {

    private static final long TERM = 100;
    private static final long NEWER_LOG = TERM - 1;

    @Test
    void aVoteTakesTwoSyncsAndSurvivesAPowerCut() throws Exception {
        try (Cluster cluster = new Cluster("durable", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = alone(cluster);
            AtomicInteger syncs = new AtomicInteger();
            Thread test = Thread.currentThread();
            voter.beforeSyncs(() -> syncs.addAndGet(Thread.currentThread().equals(test) ? 1 : 0));

            assertThat(cluster.grantsVote(voter, "x:1", TERM, NEWER_LOG)).isTrue();
            assertThat(cluster.grantsVote(voter, "y:1", TERM, NEWER_LOG)).isFalse();
            assertThat(cluster.grantsVote(voter, "x:1", TERM, NEWER_LOG)).isTrue();
            assertThat(syncs).hasValue(2);

            cutPowerAndRestart(cluster, voter);
            assertThat(cluster.grantsVote(voter, "y:1", TERM, NEWER_LOG)).isFalse();
            assertThat(cluster.grantsVote(voter, "y:1", TERM - 1, NEWER_LOG)).isFalse();
            assertThat(cluster.grantsVote(voter, "x:1", TERM, NEWER_LOG)).isTrue();
        }
    }

    @Test
    void aCandidateWithAnOlderLogRaisesTheTermAndGetsNoVote() throws Exception {
        try (Cluster cluster = new Cluster("older", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = alone(cluster);

            assertThat(cluster.grantsVote(voter, "x:1", TERM, 0)).isFalse();

            cutPowerAndRestart(cluster, voter);
            assertThat(voter.node().status().term()).isEqualTo(TERM);
            assertThat(cluster.grantsVote(voter, "x:1", TERM, 0)).isFalse();
            assertThat(cluster.grantsVote(voter, "y:1", TERM, NEWER_LOG)).isTrue();
        }
    }

    @Test
    void aCandidateThatHasYetToSaveItsOwnVoteGivesNoOther() throws Exception {
        try (Cluster cluster = new Cluster("twice", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = pair(cluster);
            CountDownLatch synced = new CountDownLatch(1);
            Future<Boolean> granted;
            try {
                long term = standUnsaved(cluster, voter, synced);
                granted = untilItWaitsForTheLog(() -> cluster.grantsVote(voter, "x:1", term, NEWER_LOG));
            } finally {
                synced.countDown();
            }

            assertThat(granted.get()).isFalse();
        }
    }

    @Test
    void aCandidateThatHasYetToSaveItsTermSavesItBeforeItFollows() throws Exception {
        try (Cluster cluster = new Cluster("gap", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = pair(cluster);
            CountDownLatch synced = new CountDownLatch(1);
            try {
                long term = standUnsaved(cluster, voter, synced);
                assertThat(voter.node().status().term()).as("the saved term").isLessThan(term);

                Message answer =
                        cluster.raftNode(voter).handleAppendEntriesRequest(heartbeat(cluster, voter, term), null);

                assertThat(answer)
                        .isInstanceOfSatisfying(
                                AppendEntriesResponse.class,
                                response -> assertThat(response.getSuccess()).isTrue());
                assertThat(voter.node().status().term()).as("the saved term").isEqualTo(term);
            } finally {
                synced.countDown();
            }
        }
    }

    /** Makes a voter a candidate that waits for its log until the latch opens. Returns its term, which is not saved. */
    private static long standUnsaved(Cluster cluster, Cluster.Member voter, CountDownLatch synced) throws Exception {
        CountDownLatch syncing = new CountDownLatch(1);
        voter.beforeSyncs(() -> {
            if (Thread.currentThread().getName().contains("LogManager")) {
                syncing.countDown();
                Cluster.await(synced);
            }
        });
        var _ = Cluster.put(cluster.leader().node(), "k".getBytes(UTF_8), new byte[1]);
        syncing.await();
        cluster.crash(cluster.member("a"), SimulatedFileSystem::killed);
        long term = voter.node().status().term();
        TimeoutNowRequest stand = TimeoutNowRequest.newBuilder()
                .setGroupId(cluster.name())
                .setServerId("a:1")
                .setPeerId(voter.memberId())
                .setTerm(term)
                .build();
        RpcRequestClosure unanswered = new RpcRequestClosure(null) {
            @Override
            public void sendResponse(Message answer) {}
        };
        var _ = untilItWaitsForTheLog(() -> cluster.raftNode(voter).handleTimeoutNowRequest(stand, unanswered));
        return term + 1;
    }

    private static AppendEntriesRequest heartbeat(Cluster cluster, Cluster.Member voter, long term) {
        return AppendEntriesRequest.newBuilder()
                .setGroupId(cluster.name())
                .setServerId("x:1")
                .setPeerId(voter.memberId())
                .setTerm(term)
                .setPrevLogIndex(0)
                .setPrevLogTerm(0)
                .setCommittedIndex(0)
                .build();
    }

    private static <T> Future<T> untilItWaitsForTheLog(Callable<T> call) throws Exception {
        FutureTask<T> task = new FutureTask<>(call);
        Thread thread = Thread.ofPlatform().start(task);
        Eventually.until(
                "the call waits for the log",
                () -> Stream.of(thread.getStackTrace())
                        .anyMatch(frame -> frame.getClassName().endsWith("LastLogIdClosure")));
        return task;
    }

    @Test
    void aVoteThatCannotBeSavedIsNotGiven() throws Exception {
        try (Cluster cluster = new Cluster("unsaved", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = alone(cluster);
            failSyncs(voter);

            assertThat(cluster.grantsVote(voter, "x:1", TERM, NEWER_LOG)).isFalse();

            Eventually.until("the node has failed", () -> voter.node().failure() != null);
        }
    }

    @Test
    void aLeaderWhoseTermCannotBeSavedIsNotFollowed() throws Exception {
        try (Cluster cluster = new Cluster("unfollowed", Cluster.CALM_MILLIS)) {
            Cluster.Member voter = alone(cluster);
            RaftNode raft = cluster.raftNode(voter);
            AppendEntriesRequest heartbeat = heartbeat(cluster, voter, TERM);
            failSyncs(voter);

            assertThatThrownBy(() -> raft.handleAppendEntriesRequest(heartbeat, null))
                    .hasMessage("term 100 cannot be saved");

            Eventually.until("the node has failed", () -> voter.node().failure() != null);
        }
    }

    @Test
    void aPreVoteThatArrivesAfterTheLeaderWasHeardBeginsNoElection() throws Exception {
        try (Cluster cluster = new Cluster("late", Cluster.CALM_MILLIS)) {
            Cluster.Member follower = pair(cluster);
            long term = follower.node().status().term();
            RequestVoteResponse grant = RequestVoteResponse.newBuilder()
                    .setTerm(term)
                    .setGranted(true)
                    .build();

            cluster.raftNode(follower)
                    .handlePreVoteResponse(RaftSettings.peer(cluster.member("a").memberId()), term, grant);

            assertThat(follower.node().status().term()).isEqualTo(term);
        }
    }

    /** The request was sent before the lease began, and arrives during it. */
    @RepeatedTest(3) // The first vote of a process is too slow to meet the lease.
    void aVoteIsGivenOnlyWhenTheLeaseHasEnded() throws Exception {
        try (Cluster cluster = new Cluster("promise", Cluster.CALM_MILLIS)) {
            cluster.allowCuts();
            Cluster.Member voter = pair(cluster);
            ReplicaNode leader = leaseAndCutOff(cluster);

            assertThat(cluster.grantsVote(voter, "x:1", TERM, NEWER_LOG)).isTrue();

            assertThat(leader.isCurrentByLease()).isFalse();
        }
    }

    @Test
    void aCandidateAsksForVotesOnlyWhenTheLeaseHasEnded() throws Exception {
        try (Cluster cluster = new Cluster("candidate", Cluster.CALM_MILLIS)) {
            cluster.allowCuts();
            Cluster.Member voter = pair(cluster);
            RaftNode raft = cluster.raftNode(voter);
            long term = voter.node().status().term();
            PeerId founder = RaftSettings.peer(cluster.member("a").memberId());
            RequestVoteResponse grant = RequestVoteResponse.newBuilder()
                    .setTerm(term)
                    .setGranted(true)
                    .build();
            ReplicaNode leader = leaseAndCutOff(cluster);

            Eventually.until(
                    "it stands",
                    () -> { // A last heartbeat may still be on its way.
                        raft.internals.stepDown(term, Status.OK());
                        raft.stand();
                        raft.handlePreVoteResponse(founder, term, grant);
                        return voter.node().status().term() > term;
                    });

            assertThat(leader.isCurrentByLease()).isFalse();
        }
    }

    private static ReplicaNode leaseAndCutOff(Cluster cluster) throws Exception {
        ReplicaNode leader = cluster.member("a").node();
        Eventually.until("the leader has a lease", () -> {
            CompletableFuture<Boolean> ended = new CompletableFuture<>();
            leader.readIndex(false, _ -> ended.complete(true));
            return ended.get() && leader.isCurrentByLease();
        });
        cluster.cutOff(cluster.member("a"));
        return leader;
    }

    /** An election takes four syncs, which is sixteen election timeouts here. */
    @Test
    void aGroupWhoseSyncsTakeMuchLongerThanTheElectionTimeoutElects() throws Exception {
        int electionMillis = 50;
        try (Cluster cluster = new Cluster("slow", electionMillis)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            for (Cluster.Member member : cluster.members()) {
                member.beforeSyncs(() -> LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(4L * electionMillis)));
            }

            cluster.crash(leader, SimulatedFileSystem::killed);

            assertThat(cluster.leader()).isNotEqualTo(leader);
        }
    }

    /** Returns one of two voters. The other one is down, so the term changes only as the test asks. */
    private static Cluster.Member alone(Cluster cluster) throws Exception {
        Cluster.Member voter = pair(cluster);
        cluster.crash(cluster.member("a"), SimulatedFileSystem::killed);
        return voter;
    }

    /** Founds a group of two voters, and returns the follower. */
    private static Cluster.Member pair(Cluster cluster) throws Exception {
        Cluster.Member founder = cluster.member("a");
        Cluster.Member voter = cluster.member("b");
        cluster.startFounder(founder);
        cluster.start(voter);
        cluster.takeIn(voter, true);
        Cluster.put(founder.node(), "k".getBytes(UTF_8), new byte[1]).get();
        return voter;
    }

    private static void failSyncs(Cluster.Member member) {
        member.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.SYNC)), 1, FaultPlan::inputOutputError);
    }

    private static void cutPowerAndRestart(Cluster cluster, Cluster.Member member) throws Exception {
        cluster.crash(member, disk -> disk.afterPowerCut(new Random(1), CrashMode.FORGET_UNSYNCED));
        cluster.start(member);
    }
}
