package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Entries of 2.5 MiB, on nodes whose clients hold all that they can. So Raft has room for one entry at a time. */
@Tag("proof")
@Timeout(120)
class LargeEntriesTest {

    private static final int VALUE_BYTES = 5 << 19;
    private static final long RESERVE_BYTES = Allocator.sizeOf(VALUE_BYTES);

    private static Cluster cluster(String name, int electionMillis) {
        Cluster cluster = new Cluster(name, electionMillis);
        for (Cluster.Member member : cluster.members()) {
            member.allocator = new Allocator(64 << 20, RESERVE_BYTES, Runnable::run);
            member.allocator.open(Purpose.WORK).charge(member.allocator.clientBytes());
        }
        return cluster;
    }

    private static CompletableFuture<Long> put(Cluster.Member leader, int key) {
        byte[] value = new byte[VALUE_BYTES];
        new Random(key).nextBytes(value);
        return Cluster.put(leader.node(), new byte[] {(byte) key}, value);
    }

    private static List<Cluster.Member> followers(Cluster cluster, Cluster.Member leader) {
        return cluster.members().stream().filter(each -> !each.equals(leader)).toList();
    }

    private static long held(Cluster.Member member) {
        return member.allocator.usedBytes(Purpose.NODE);
    }

    private static void assertSameAndNothingHeld(Cluster cluster) throws Exception {
        cluster.awaitSame();
        cluster.assertLogsAreTheSame();
        for (Cluster.Member member : cluster.members()) {
            Eventually.until(member.name() + " holds nothing", () -> held(member) == 0);
        }
    }

    @Test
    void aLeaderHoldsAnEntryOnceForAllFollowersAndJRaftHoldsNone() throws Exception {
        try (Cluster cluster = cluster("once", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.put(leader.node(), new byte[1], new byte[1]).get();
            cluster.awaitSame();
            List<CountDownLatch> disks =
                    cluster.members().stream().map(Cluster.Member::holdSyncs).toList();
            Future<Long> write = put(leader, 1);
            try {
                for (Cluster.Member member : cluster.members()) {
                    Eventually.until(member.name() + " holds one copy", () -> held(member) == RESERVE_BYTES);
                    assertThat(cluster.raftNode(member).unappliedBytes()).isLessThan(1 << 10);
                }
            } finally {
                disks.forEach(CountDownLatch::countDown);
            }
            write.get();
            assertSameAndNothingHeld(cluster);
        }
    }

    @Test
    void aFollowerCatchesUpFromTheLogAndAllReplayItAfterACrash() throws Exception {
        try (Cluster cluster = cluster("catching-up", 1000)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.Member absent = followers(cluster, leader).getFirst();
            cluster.crash(absent, SimulatedFileSystem::killed);
            for (int key = 1; key <= 4; key++) {
                var _ = Cluster.put(leader.node(), new byte[] {0, (byte) key}, new byte[100]);
                put(leader, key).get();
            }
            cluster.start(absent);
            assertSameAndNothingHeld(cluster);

            for (Cluster.Member member : cluster.members()) {
                cluster.crash(member, SimulatedFileSystem::killed);
                assertThat(held(member)).isZero();
            }
            for (Cluster.Member member : cluster.members()) {
                cluster.start(member);
            }
            put(cluster.leader(), 5).get();
            assertSameAndNothingHeld(cluster);
            assertThat(Cluster.contents(absent)).hasSize(9).isEqualTo(Cluster.contents(leader));
        }
    }

    /** The new leader commits nothing before the follower has all entries, which together exceed its memory. */
    @Test
    void entriesThatWaitForTheirCommitHoldNoMemory() throws Exception {
        try (Cluster cluster = cluster("uncommitted", 1000)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.put(leader.node(), new byte[1], new byte[1]).get();
            cluster.awaitSame();
            long before = leader.state().log().lastIndex();
            List<Cluster.Member> followers = followers(cluster, leader);
            followers.forEach(member -> cluster.crash(member, SimulatedFileSystem::killed));
            for (int key = 1; key <= 3; key++) {
                var _ = put(leader, key);
            }
            Eventually.until("it has the entries", () -> leader.state().log().durableIndex() == before + 3);
            Eventually.until("it holds nothing", () -> held(leader) == 0);

            cluster.start(followers.getFirst());
            // The leader has had no majority for a while, so it may step down at this moment.
            Eventually.until(
                    "a leader commits",
                    () -> put(cluster.leader(), 4)
                            .handle((_, failure) -> failure == null)
                            .join());
            cluster.start(followers.getLast());

            assertSameAndNothingHeld(cluster);
            assertThat(Cluster.contents(followers.getFirst())).hasSize(5);
        }
    }

    /** The same for small entries, which JRaft usually keeps itself. They exceed its limit of 16 MiB. */
    @Test
    void aFollowerTakesMoreUncommittedEntriesThanFitIntoItsMemory() throws Exception {
        try (Cluster cluster = cluster("many", 1000)) {
            cluster.members().forEach(member -> member.heapBytes = 192 << 20);
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.Member behind = followers(cluster, leader).getFirst();
            RaftNode node = cluster.raftNode(behind);
            Cluster.put(leader.node(), new byte[1], new byte[1]).get();
            cluster.awaitSame();
            String leaderId = leader.memberId();
            followers(cluster, behind).forEach(member -> cluster.crash(member, SimulatedFileSystem::killed));

            long last = node.log.lastIndex() + 25;
            Eventually.until("it has all entries", () -> {
                offer(node, leaderId, 900 << 10);
                return node.log.durableIndex() >= last;
            });

            assertThat(node.unappliedBytes()).isLessThan(14 << 20);
            Eventually.until("it holds nothing", () -> held(behind) == 0);
        }
    }

    @Test
    void aLeaderThatStepsDownStillWritesTheEntriesThatWaitForItsDisk() throws Exception {
        try (Cluster cluster = cluster("deposed", 1000)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.put(leader.node(), new byte[1], new byte[1]).get();
            cluster.awaitSame();
            long before = leader.state().log().lastIndex();
            followers(cluster, leader).forEach(member -> cluster.crash(member, SimulatedFileSystem::killed));
            CountDownLatch disk = leader.holdSyncs();
            try {
                List<Future<Long>> writes = new ArrayList<>();
                for (int key = 1; key <= 3; key++) {
                    writes.add(put(leader, key));
                }
                for (Future<Long> write : writes) {
                    assertThat(write).failsWithin(Duration.ofMinutes(1)).withThrowableOfType(ExecutionException.class);
                }
                assertThat(held(leader)).isEqualTo(3 * RESERVE_BYTES);
            } finally {
                disk.countDown();
            }
            Eventually.until("it has the entries", () -> leader.state().log().durableIndex() == before + 3);
            Eventually.until("it holds nothing", () -> held(leader) == 0);
            assertThat(leader.node().failure()).isNull();
        }
    }

    @Test
    void aFollowerWithoutMemoryRefusesAnEntryAndGetsItLater() throws Exception {
        try (Cluster cluster = cluster("refusing", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            Cluster.Member full = followers(cluster, leader).getFirst();
            try (Account merge = full.allocator.open(Purpose.NODE)) {
                merge.charge(RESERVE_BYTES);
                long revision = put(leader, 1).get();
                put(leader, 2).get();
                assertThat(full.state().visibleRevision()).isLessThan(revision);
                assertThat(held(full)).isEqualTo(RESERVE_BYTES);
            }
            assertSameAndNothingHeld(cluster);
        }
    }

    /** Such a voter leads, and starts its replicators, before JRaft's start has returned. */
    @Test
    void theOnlyVoterSendsThemToALearnerAfterARestart() throws Exception {
        try (Cluster cluster = cluster("alone", 1000)) {
            Cluster.Member voter = cluster.member("a");
            Cluster.Member learner = cluster.member("b");
            cluster.startFounder(voter);
            cluster.start(learner);
            cluster.takeIn(learner, false);
            cluster.crash(voter, SimulatedFileSystem::killed);
            cluster.start(voter);

            put(cluster.leader(), 1).get();

            cluster.awaitSame();
            assertThat(Cluster.contents(learner)).hasSize(1).isEqualTo(Cluster.contents(voter));
        }
    }

    /** Appends the next entry to a follower as its leader would, without a commit. */
    private static void offer(RaftNode follower, String leaderId, int valueBytes) {
        LogId last = follower.internals.log().getLastLogId(true);
        FrameEncoder frames =
                new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, new byte[1], new byte[valueBytes]);
        ByteString data =
                ByteString.copyFrom(RaftEntries.data(follower.log.state().timeMicros(), List.of(frames.payload())));
        AppendEntriesRequest request = AppendEntriesRequest.newBuilder()
                .setGroupId(follower.getGroupId())
                .setServerId(leaderId)
                .setPeerId(follower.getServerId().toString())
                .setTerm(last.getTerm())
                .setPrevLogIndex(last.getIndex())
                .setPrevLogTerm(last.getTerm())
                .setCommittedIndex(0)
                .addEntries(EntryMeta.newBuilder()
                        .setTerm(last.getTerm())
                        .setType(EntryType.ENTRY_TYPE_DATA)
                        .setDataLen(data.size()))
                .setData(data)
                .build();
        var _ = follower.handleAppendEntriesRequest(request, new RpcRequestClosure(null) {
            @Override
            public void sendResponse(Message response) {}
        });
    }
}
