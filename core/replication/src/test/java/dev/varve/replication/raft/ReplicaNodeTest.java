package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.Node;
import com.alipay.sofa.jraft.NodeManager;
import com.alipay.sofa.jraft.entity.NodeId;
import com.alipay.sofa.jraft.util.ByteBufferCollector;
import com.alipay.sofa.jraft.util.RecyclableByteBufferList;
import com.alipay.sofa.jraft.util.ThreadPoolMetricRegistry;
import com.codahale.metrics.MetricRegistry;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.Frames;
import dev.varve.storage.log.VoteFile;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;

/** Three members with disks of their own and our transport between them. */
@Timeout(300)
@Tag("proof")
class ReplicaNodeTest {

    private static final int KILLS = Integer.getInteger("varve.test.kills", 20);

    /** The threads on which nodes vote. */
    private static final String VOTERS = "JRaft-Group-Default-Executor";

    private Cluster cluster;
    private Writers writers;

    @BeforeEach
    void prepare(TestInfo test) {
        boolean kills = test.getTags().contains("kills");
        cluster = new Cluster(
                test.getTestMethod().orElseThrow().getName().substring(0, 20),
                kills ? Cluster.QUICK_MILLIS : Cluster.CALM_MILLIS);
        writers = new Writers(cluster);
    }

    @AfterEach
    void close() {
        writers.close();
        cluster.close();
    }

    /** Founds the group, puts a key, and waits until all members have it. Returns the leader. */
    private Cluster.Member foundWith(String key) throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        put(leader, key, "v");
        cluster.awaitSame();
        return leader;
    }

    @Test
    void aFoundedGroupElectsALeaderAndReplicatesPutsIntoAllStores() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        List<Long> revisions = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            revisions.add(put(leader, "k" + i, "v" + i));
        }

        for (int i = 1; i < revisions.size(); i++) {
            assertThat(revisions.get(i)).as("revisions are dense").isEqualTo(revisions.get(i - 1) + 1);
        }
        cluster.awaitSame();
        Map<String, String> expected = Cluster.contents(leader);
        assertThat(expected).hasSize(50).containsEntry("k7", revisions.get(7) + "=v7");
        for (Cluster.Member member : cluster.members()) {
            assertThat(Cluster.contents(member)).isEqualTo(expected);
            assertThat(member.node().leader()).isEqualTo(leader.name());
        }
        cluster.assertLogsAreTheSame();
    }

    /**
     * In a cluster of five, whose leader brings others up to date, those that JRaft keeps were more than a small heap
     * holds.
     */
    @Test
    void buffersOfMessagesAreNotKept() throws Exception {
        cluster.found();
        put(cluster.leader(), "k", "v");
        ByteBufferCollector buffer = ByteBufferCollector.allocateByRecyclers(512 << 10);

        assertThat(buffer.recycle()).as("kept by JRaft").isFalse();
        assertThat(RecyclableByteBufferList.newInstance().recycle())
                .as("a list that refers to its thread is kept by JRaft")
                .isFalse();
    }

    @Test
    void aFollowerTakesNoProposalsAndNamesTheLeader() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        Cluster.Member follower = followers(leader).getFirst();
        Eventually.until("the follower knows the leader", () -> follower.node().leader() != null);

        assertThatThrownBy(() -> put(follower, "k", "v")).cause().isInstanceOfSatisfying(ProposalException.class, e -> {
            assertThat(e.outcome()).isEqualTo(ProposalException.Outcome.NOT_LEADER);
            assertThat(e.leader()).isEqualTo(leader.name());
        });
    }

    @Test
    void aLeaderWhoseSuccessorDoesNotTakeOverKeepsItsClock() throws Exception {
        cluster.found();
        Cluster.Member leader = cluster.leader();
        Cluster.Member dead = followers(leader).getFirst();
        long term = leader.node().leadingTerm();
        put(leader, "k", "v");
        cluster.crash(dead, SimulatedFileSystem::killed);
        long before = leader.state().log().state().timeMicros() + 500_000;
        Eventually.until("time has gone by", () -> leader.state().log().clock().micros() > before);

        assertThat(leader.node().changes().transfer(dead.name())).isNull();
        Eventually.until("it leads no longer", () -> leader.node().leadingTerm() == 0);
        Eventually.until("it leads again", () -> leader.node().leadingTerm() == term);

        assertThat(leader.state().log().clock().micros()).isGreaterThan(before);
    }

    /** Only the successor has the write when the transfer begins, so it is not committed yet. */
    @Test
    void aWriteInFlightIsAnsweredBeforeItsLeaderHandsOver() throws Exception {
        Cluster.Member leader = foundWith("before");
        Cluster.Member successor = followers(leader).getFirst();
        long durable = successor.state().log().durableIndex();
        List<CountDownLatch> gates =
                List.of(leader.holdSyncs(), followers(leader).getLast().holdSyncs());
        CompletableFuture<Long> pending = Cluster.put(leader.node(), "k".getBytes(UTF_8), "v".getBytes(UTF_8));
        try {
            Eventually.until(
                    "the successor has it", () -> successor.state().log().durableIndex() > durable);
            Thread transfer = Thread.ofPlatform().start(() -> {
                var _ = leader.node().changes().transfer(successor.name());
            });
            Eventually.until("the transfer waits or has begun", () -> transfer.getState() != Thread.State.RUNNABLE);
            assertThatThrownBy(() -> pending.get(200, TimeUnit.MILLISECONDS)).isInstanceOf(TimeoutException.class);
        } finally {
            gates.forEach(CountDownLatch::countDown);
        }

        assertThat(pending.get()).isEqualTo(2);
        Eventually.until("the successor leads", () -> successor.node().leadingTerm() > 0);
    }

    @Test
    void aLeaderWhoseDiskHangsStillHandsOver() throws Exception {
        Cluster.Member leader = foundWith("before");
        Cluster.Member successor = followers(leader).getFirst();
        CountDownLatch gate = leader.holdSyncs();
        try {
            var _ = Cluster.put(leader.node(), "k".getBytes(UTF_8), "v".getBytes(UTF_8));
            Eventually.until("the successor has applied it", () -> value(successor, "k") != null);

            assertThat(leader.node().changes().transfer(successor.name())).isNull();
            Eventually.until("the successor leads", () -> successor.node().leadingTerm() > 0);
        } finally {
            gate.countDown();
        }
    }

    @Test
    void aLeaderThatIsCutOffAnswersNoReadByItsLeaseOnceAnotherOneLeads() throws Exception {
        cluster.allowCuts();
        cluster.found();
        Cluster.Member before = cluster.leader();
        put(before, "k", "old");
        assertThat(readByLease(before)).isEqualTo("old");

        cluster.cutOff(before);
        List<Cluster.Member> others = followers(before);
        Eventually.until(
                "another one leads",
                () -> others.stream().anyMatch(each -> each.node().leadingTerm() > 0));
        for (Cluster.Member each : others) {
            if (each.node().leadingTerm() > 0) {
                put(each, "k", "new");
            }
        }

        assertThat(readByLease(before)).startsWith("no answer: ");
    }

    private static String readByLease(Cluster.Member member) throws Exception {
        CompletableFuture<String> read = new CompletableFuture<>();
        member.node().readIndex(true, trouble -> read.complete(trouble == null ? "" : "no answer: " + trouble));
        String trouble = read.get(60, TimeUnit.SECONDS);
        return trouble.isEmpty() ? String.valueOf(value(member, "k")) : trouble;
    }

    @Test
    void nothingIsAppliedBeforeThisNodesOwnDiskHasIt() throws Exception {
        Cluster.Member leader = foundWith("before");
        long durable = leader.state().log().durableIndex();

        CountDownLatch gate = leader.holdSyncs();
        CompletableFuture<Long> pending = Cluster.put(leader.node(), "k".getBytes(UTF_8), "v".getBytes(UTF_8));
        for (Cluster.Member follower : followers(leader)) {
            // It applies only what is committed: the two followers are a majority.
            Eventually.until("a follower has applied it", () -> value(follower, "k") != null);
        }
        // The leader knows it as well: a follower learns from it alone what is committed.
        assertThat(leader.state().log().durableIndex()).isEqualTo(durable);
        assertThat(leader.state().appliedIndex()).isEqualTo(durable);
        assertThat(value(leader, "k")).isNull();
        assertThat(pending).isNotDone();
        assertThat(leader.node().failure()).isNull();

        gate.countDown();
        assertThat(pending.get(60, TimeUnit.SECONDS)).isEqualTo(2);
        assertThat(value(leader, "k")).isEqualTo("v");
    }

    @Test
    void aNodeThatStopsWhileACommittedEntryWaitsForItsDiskDoesNotFail() throws Exception {
        Cluster.Member leader = foundWith("before");
        ReplicaNode stopping = leader.node();
        Node raft = NodeManager.getInstance().get(cluster.name(), RaftSettings.peer(leader.memberId()));
        CountDownLatch gate = leader.holdSyncs();
        CompletableFuture<Long> pending = Cluster.put(stopping, "k".getBytes(UTF_8), "v".getBytes(UTF_8));
        Eventually.until("it is committed", () -> value(followers(leader).getFirst(), "k") != null);

        Thread closing = Thread.ofPlatform().start(stopping::close);
        Eventually.until("JRaft stops", () -> !raft.getNodeState().isActive());
        gate.countDown();
        closing.join();

        assertThat(stopping.failure()).isNull();
        assertThat(pending.get(60, TimeUnit.SECONDS)).isEqualTo(2);
    }

    /** Each split, merge and move starts and stops replicas. */
    @Test
    void aStoppedNodeLeavesNoTimersInJRaft() throws Exception {
        Cluster.Member follower = followers(foundWith("before")).getFirst();
        String id = new NodeId(cluster.name(), RaftSettings.peer(follower.memberId())).toString();
        MetricRegistry registry = ThreadPoolMetricRegistry.metricRegistry();
        Eventually.until("it has a timer", () -> registry.getNames().stream().anyMatch(name -> name.endsWith(id)));

        follower.node().close();

        assertThat(registry.getNames()).noneMatch(name -> name.endsWith(id));
    }

    @Test
    void aVoteThatWaitsForTheEndOfALogThatFailsEndsWithItsNode() throws Exception {
        Cluster.Member leader = foundWith("before");
        Cluster.Member asked = followers(leader).getFirst();
        CountDownLatch gate = asked.holdSyncs();
        put(leader, "k", "v");
        cluster.crash(leader, SimulatedFileSystem::killed);
        Eventually.until("a vote waits", ReplicaNodeTest::aVoteWaits);

        asked.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.SYNC)), 1, FaultPlan::inputOutputError);
        gate.countDown();
        cluster.crash(asked, SimulatedFileSystem::killed);

        Eventually.until("none does", () -> !aVoteWaits());
    }

    /** A request for a vote may arrive after the winner's first message. JRaft then forgets the leader. */
    @Test
    void aNodeThatVotesLateDoesNotForgetTheLeader() throws Exception {
        Cluster.Member before = foundWith("before");
        Cluster.Member late = followers(before).getFirst();
        Cluster.Member next = followers(before).getLast();
        cluster.crash(late, SimulatedFileSystem::killed);
        assertThat(before.node().changes().transfer(next.name())).isNull();
        Eventually.until("the next one leads", () -> next.node().leadingTerm() != 0);
        cluster.start(late);
        Eventually.until("it is heard", () -> next.name().equals(late.node().leader()));
        CountDownLatch votes = new CountDownLatch(1);
        CountDownLatch checked = new CountDownLatch(1);
        Thread voter = new Thread(
                () -> cluster.grantsVote(late, next.memberId(), next.node().leadingTerm(), 1000));
        late.beforeSyncs(() -> {
            if (Thread.currentThread().equals(voter)) {
                votes.countDown();
                Cluster.await(checked);
            }
        });

        voter.start();
        try {
            assertThat(votes.await(30, TimeUnit.SECONDS)).isTrue();
            Eventually.until(
                    "the late node knows the leader",
                    () -> next.name().equals(late.node().leader()));
        } finally {
            checked.countDown();
            voter.join();
        }
    }

    private static boolean aVoteWaits() {
        return waitsForLog(VOTERS);
    }

    /** Returns whether a thread waits for the end of a log. */
    private static boolean waitsForLog(String threads) {
        return Thread.getAllStackTraces().entrySet().stream()
                .filter(each -> each.getKey().getName().startsWith(threads))
                .flatMap(each -> Arrays.stream(each.getValue()))
                .anyMatch(frame -> frame.getMethodName().equals("getLastLogId"));
    }

    /** Otherwise no node of this process could stand for election after a few of them. */
    @Test
    void aNodeThatIsClosedWhileItStandsForElectionLeavesNoThread() throws Exception {
        Cluster.Member leader = foundWith("before");
        Cluster.Member stands = followers(leader).getFirst();
        String timer = "JRaft-ElectionTimer-<" + cluster.name() + "/" + stands.memberId();
        Cluster.Member rival = followers(leader).getLast();
        CountDownLatch syncing = new CountDownLatch(1);
        CountDownLatch gate = new CountDownLatch(1);
        stands.beforeSyncs(() -> {
            syncing.countDown();
            Cluster.await(gate);
        });
        put(leader, "k", "v");
        syncing.await();
        cluster.crash(rival, SimulatedFileSystem::killed); // A vote for it would wait for the disk first.
        cluster.crash(leader, SimulatedFileSystem::killed);
        Eventually.until("it waits for its log", () -> waitsForLog(timer));

        stands.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.SYNC)), 1, FaultPlan::inputOutputError);
        gate.countDown();
        cluster.crash(stands, SimulatedFileSystem::killed);

        Eventually.until("it does not", () -> !waitsForLog(timer));
    }

    /** All replicas of a process share these threads. */
    @Test
    void aNodeWhoseDiskStandsStillTakesOneThreadForItsElectionTimer() throws Exception {
        Cluster.Member leader = foundWith("before");
        Cluster.Member stalled = followers(leader).getFirst();
        Cluster.Member rival = followers(leader).getLast();
        String candidate = rival.memberId();
        long term = leader.node().leadingTerm();
        cluster.crash(rival, SimulatedFileSystem::killed);
        cluster.crash(leader, SimulatedFileSystem::killed);
        Eventually.until("it knows no leader", () -> stalled.node().leader() == null);
        CountDownLatch gate = stalled.holdSyncs();
        Thread voter = Thread.ofPlatform().start(() -> cluster.grantsVote(stalled, candidate, term + 1, 1000));
        try {
            Eventually.until("a restart of the timer waits", () -> restartsWaitingFor(voter) > 0);
            CountDownLatch looks = new CountDownLatch(4);
            cluster.transport(stalled).repeat(() -> looks.getCount() == 0, ReplicaNode.LOOK_MILLIS, looks::countDown);
            looks.await();
            assertThat(restartsWaitingFor(voter)).isOne();
        } finally {
            gate.countDown();
            voter.join();
        }
    }

    /** Counts only those that wait for a lock of one thread, since other tests run beside this one. */
    private static long restartsWaitingFor(Thread owner) {
        return Arrays.stream(ManagementFactory.getThreadMXBean().dumpAllThreads(false, false))
                .filter(thread -> thread.getLockOwnerId() == owner.threadId())
                .filter(thread -> Arrays.stream(thread.getStackTrace())
                        .anyMatch(frame -> frame.getMethodName().equals("restartElectionTimer")))
                .count();
    }

    @Test
    @Tag("kills")
    void acknowledgedWritesSurviveManyKillsOfTheLeader() throws Exception {
        cluster.found();
        writers.start(8);
        Random random = new Random(5);
        List<CrashMode> modes = List.of(CrashMode.values());
        long terms = 0;
        for (int kill = 0; kill < KILLS; kill++) {
            long goal = writers.writes() + 100;
            Eventually.until("writes are acknowledged", () -> writers.writes() >= goal);
            Cluster.Member leader = cluster.leader();
            if (kill % 5 == 4) {
                leader.node().flush().get(60, TimeUnit.SECONDS);
            }
            terms = leader.node().leadingTerm();
            CrashMode mode = modes.get(random.nextInt(modes.size()));
            cluster.crash(
                    leader,
                    kill % 2 == 0 ? SimulatedFileSystem::killed : crashed -> crashed.afterPowerCut(random, mode));
            Cluster.Member successor = cluster.leader();
            assertThat(successor.node().leadingTerm()).isGreaterThan(terms);

            cluster.start(leader);
            Cluster.assertCheckpointIsBehindTheLog(leader);
            long revision = successor.state().visibleRevision();
            Eventually.until(
                    "the killed node has caught up", () -> leader.state().visibleRevision() >= revision);
        }
        writers.stop();
        cluster.awaitSame();

        Map<String, String> contents = Cluster.contents(cluster.leader());
        assertThat(writers.acknowledged).hasSizeGreaterThan(KILLS * 10);
        writers.acknowledged.forEach((key, value) -> {
            if (!writers.unknown.containsKey(key)) {
                assertThat(contents).as("acknowledged").containsEntry(key, value);
            }
        });
        for (Cluster.Member member : cluster.members()) {
            assertThat(Cluster.contents(member))
                    .as("store of %s", member.name())
                    .isEqualTo(contents);
            assertThat(member.node().failure()).isNull();
            Cluster.assertCheckpointIsBehindTheLog(member);
            assertThat(member.state().lastCheckpoint().appliedIndex())
                    .as("the checkpoint of %s", member.name())
                    .isPositive();
        }
        cluster.assertLogsAreTheSame();
    }

    @Test
    @Tag("kills")
    void aWholeGroupThatLostPowerGoesOnWithAllItAcknowledged() throws Exception {
        cluster.found();
        writers.start(8);
        Eventually.until("writes are acknowledged", () -> writers.writes() >= 2000);
        Random random = new Random(6);
        for (Cluster.Member member : cluster.members()) {
            cluster.crash(member, crashed -> crashed.afterPowerCut(random, CrashMode.FORGET_UNSYNCED));
        }
        writers.stop();

        for (Cluster.Member member : cluster.members()) {
            cluster.start(member);
        }
        putThroughWhoLeads("after", "v");
        cluster.awaitSame();

        Map<String, String> contents = Cluster.contents(cluster.leader());
        writers.acknowledged.forEach((key, value) -> {
            if (!writers.unknown.containsKey(key)) {
                assertThat(contents).containsEntry(key, value);
            }
        });
        for (Cluster.Member member : cluster.members()) {
            assertThat(Cluster.contents(member)).isEqualTo(contents);
        }
        cluster.assertLogsAreTheSame();
    }

    @Test
    void aFollowerThatLacksWhatTheLogNoLongerHasSaysSoAndIsLeftAsItIs() throws Exception {
        Cluster.Member leader = foundWith("first");
        Cluster.Member lagging = followers(leader).getFirst();
        Cluster.Member other = followers(leader).getLast();
        long lastIndex = lagging.state().log().lastIndex();
        cluster.crash(lagging, SimulatedFileSystem::killed);
        for (int round = 0; round < 2; round++) {
            for (int i = 0; i < 20; i++) {
                put(leader, "k" + round + "-" + i, "v");
            }
            leader.node().flush().get(60, TimeUnit.SECONDS);
            other.node().flush().get(60, TimeUnit.SECONDS);
        }
        Eventually.until("the log is truncated", () -> leader.state().log().firstIndex() > lastIndex + 1);

        cluster.start(lagging);
        Eventually.until("the follower says that it is behind", lagging::isBehind);

        for (int i = 0; i < 20; i++) {
            put(cluster.leader(), "later" + i, "v");
        }
        assertThat(lagging.state().log().lastIndex()).isEqualTo(lastIndex);
        assertThat(value(lagging, "later0")).isNull();
        Cluster.assertCheckpointIsBehindTheLog(lagging);
    }

    @Test
    void aMemberWithoutItsVoteDoesNotStart() throws Exception {
        Cluster.Member leader = foundWith("k");
        Cluster.Member follower = followers(leader).getFirst();
        cluster.crash(follower, SimulatedFileSystem::killed);
        deleteVote(follower);

        assertThatThrownBy(() -> cluster.start(follower)).isInstanceOf(NoSuchFileException.class);
        put(cluster.leader(), "k2", "v");
    }

    @Test
    void nodesThatAreTakenInCatchUpAndThenVote() throws Exception {
        Cluster.Member founder = cluster.member("a");
        cluster.startFounder(founder);
        put(cluster.leader(), "k", "v");
        for (String name : List.of("b", "c")) {
            Cluster.Member joining = cluster.member(name);
            cluster.start(joining);
            assertThat(joining.node().status())
                    .as("it waits")
                    .isEqualTo(new MemberStatus(MemberStatus.Role.FOLLOWER, 0, 0, 0));
            takeIn(joining);
            Eventually.until(name + " has caught up", () -> "v".equals(value(joining, "k")));
        }

        cluster.crash(founder, SimulatedFileSystem::killed);
        Cluster.Member successor = cluster.leader();
        put(successor, "k2", "v2");
        assertThat(value(successor, "k")).isEqualTo("v");
    }

    @Test
    void aFounderThatLosesItsSecondMemberWhileTakingItInLeadsAgain() throws Exception {
        cluster.allowCuts();
        Cluster.Member founder = cluster.member("a");
        cluster.startFounder(founder);
        put(cluster.leader(), "k", "v");
        Cluster.Member joining = cluster.member("b");
        cluster.start(joining);

        CountDownLatch syncs = founder.holdSyncs(); // So the change of members is logged, but not committed.
        CompletableFuture<String> answer = admit(founder, joining);
        Eventually.until("the new member knows that it has a vote", () -> joining.isVoter());
        cluster.cutOff(joining);
        var _ = Cluster.put(
                founder.node(), "lost".getBytes(UTF_8), new byte[1]); // So only the founder can win an election.
        Eventually.until("the founder has stepped down", () -> founder.node().leadingTerm() == 0);
        cluster.reconnect(joining);
        syncs.countDown();

        assertThat(answer.get(60, TimeUnit.SECONDS)).contains("the leader changed");
        putThroughWhoLeads("k2", "v2");
        Eventually.until("both have the new value", () -> "v2".equals(value(joining, "k2")));
    }

    private void takeIn(Cluster.Member joining) throws Exception {
        Eventually.until(
                joining.name() + " is taken in",
                () -> admit(cluster.leader(), joining).get(60, TimeUnit.SECONDS).equals("null"));
    }

    /** Lets the leader take a node in. The future returns why it did not, or {@code "null"}. */
    private static CompletableFuture<String> admit(Cluster.Member leader, Cluster.Member joining) {
        CompletableFuture<String> answer = new CompletableFuture<>();
        leader.node()
                .changes()
                .admit(
                        joining.memberId(),
                        true,
                        () -> true,
                        () -> {},
                        trouble -> answer.complete(String.valueOf(trouble)));
        return answer;
    }

    private static void deleteVote(Cluster.Member member) throws IOException {
        member.files().delete(Cluster.DIRECTORY.resolve(new FileName(FileKind.VOTE, VoteFile.ID).toString()));
    }

    private List<Cluster.Member> followers(Cluster.Member leader) {
        return cluster.members().stream().filter(each -> !each.equals(leader)).toList();
    }

    /** Leaders may still change soon after a start. */
    private void putThroughWhoLeads(String key, String value) throws Exception {
        Eventually.until("a leader takes " + key, () -> {
            try {
                put(cluster.leader(), key, value);
                return true;
            } catch (ExecutionException e) {
                return false;
            }
        });
    }

    private static long put(Cluster.Member member, String key, String value)
            throws InterruptedException, ExecutionException {
        return Cluster.put(member.node(), key.getBytes(UTF_8), value.getBytes(UTF_8))
                .get();
    }

    private static @Nullable String value(Cluster.Member member, String key) throws IOException {
        StateMachine.Found found = member.state().get(Frames.USER, key.getBytes(UTF_8), Long.MAX_VALUE, false);
        return found == null ? null : new String(found.value(), UTF_8);
    }
}
