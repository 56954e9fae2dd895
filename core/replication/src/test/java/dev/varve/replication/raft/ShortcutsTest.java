package dev.varve.replication.raft;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.ThreadId;
import com.google.protobuf.ByteString;
import dev.varve.storage.log.LogState;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Lock;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The event loop does the usual work of Raft itself, but never waits for one of its locks. */
@Tag("proof")
@Timeout(300)
class ShortcutsTest {

    @Test
    void theEventLoopEndsARound() throws Exception {
        try (Cluster cluster = new Cluster("short", Cluster.CALM_MILLIS)) {
            cluster.found();
            put(cluster.leader(), 0).get();
            for (Cluster.Member member : cluster.members()) {
                Eventually.until(
                        "the loop ends a round", () -> read(member).get().startsWith("varve-raft-io"));
            }
        }
    }

    @Test
    void theEventLoopGoesOnWhileALockIsHeldAndTheEntriesKeepTheirOrder() throws Exception {
        try (Cluster cluster = new Cluster("held", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            put(leader, 0).get();
            List<Lock> locks = new ArrayList<>();
            cluster.members()
                    .forEach(member -> locks.add(cluster.raftNode(member).lock(true)));
            for (ThreadId replicator :
                    cluster.raftNode(leader).internals.replicators().listReplicators()) {
                locks.add(NodeInternals.lock(replicator));
            }

            List<CompletableFuture<Long>> revisions = new ArrayList<>();
            for (Lock lock : locks) {
                revisions.add(onOtherThread(leader, revisions.size()));
                lock.lock();
                try {
                    for (int i = 0; i < 10; i++) {
                        revisions.add(onOtherThread(leader, revisions.size()));
                        for (Cluster.Member member : cluster.members()) {
                            CompletableFuture<Boolean> ran = new CompletableFuture<>();
                            Runnable onLoop = () -> {
                                var _ = read(member);
                                ran.complete(true);
                            };
                            cluster.transport(member).schedule(onLoop, 2);
                            ran.get();
                        }
                    }
                } finally {
                    lock.unlock();
                }
                revisions.add(put(leader, revisions.size()));
                revisions.getLast().get();
            }

            assertThat(revisions.stream().map(CompletableFuture::join)).isSorted();
            cluster.awaitSame();
            cluster.assertLogsAreTheSame();
        }
    }

    /** The answer may admit further large writes, which are then encoded. */
    @Test
    void theEventLoopLeavesTheAnswerToALargeMessageToAnotherThread() throws Exception {
        try (Cluster cluster = new Cluster("large", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member leader = cluster.leader();
            put(leader, 0).get();
            RaftNode node = cluster.raftNode(leader);
            Shortcuts shortcuts = new Shortcuts(node, _ -> true);
            Endpoint follower = RaftSettings.peer(cluster.member(leader.name().equals("a") ? "b" : "a")
                            .memberId())
                    .getEndpoint();
            AppendEntriesResponse success = AppendEntriesResponse.newBuilder()
                    .setTerm(node.vote.term())
                    .setSuccess(true)
                    .build();
            IntPredicate takes = bytes -> shortcuts.tryAnswer(
                    follower,
                    AppendEntriesRequest.newBuilder()
                            .setTerm(node.vote.term())
                            .setPrevLogIndex(node.log.lastIndex())
                            .setData(ByteString.copyFrom(new byte[bytes]))
                            .buildPartial(),
                    success,
                    () -> {});

            for (int i = 0; i < 10; i++) {
                Eventually.until("the answer to a small message is taken", () -> takes.test(64 << 10));
                assertThat(takes.test((64 << 10) + 1)).isFalse();
            }
        }
    }

    /** JRaft reads the term of such an entry from the log, and that of a configuration from the disk. */
    @Test
    void anUnappliedEntryFromBeforeTheStartIsNotInMemory() throws Exception {
        try (Cluster cluster = new Cluster("restarted", Cluster.CALM_MILLIS)) {
            cluster.found();
            Cluster.Member restarted = cluster.leader();
            String leaderId =
                    cluster.member(restarted.name().equals("a") ? "b" : "a").memberId();
            cluster.members().stream()
                    .filter(member -> !member.equals(restarted))
                    .forEach(member -> cluster.crash(member, SimulatedFileSystem::killed));
            long committed = restarted.state().log().lastIndex();
            var _ = put(restarted, 0);
            Eventually.until("it has the entry", () -> restarted.state().log().durableIndex() > committed);
            cluster.crash(restarted, SimulatedFileSystem::killed);
            cluster.start(restarted);
            RaftNode node = cluster.raftNode(restarted);
            LogState end = node.log.state();
            AppendEntriesRequest heartbeat = AppendEntriesRequest.newBuilder()
                    .setGroupId(cluster.name())
                    .setServerId(leaderId)
                    .setPeerId(restarted.memberId())
                    .setTerm(node.vote.term() + 1)
                    .setPrevLogIndex(end.lastIndex())
                    .setPrevLogTerm(end.lastTerm())
                    .setCommittedIndex(0)
                    .build();
            var _ = node.handleAppendEntriesRequest(heartbeat, new RpcRequestClosure(null));
            assertThat(node.getLastAppliedLogIndex()).isLessThan(end.lastIndex());

            assertThat(new Shortcuts(node, _ -> false).tryRequest(heartbeat, () -> {}))
                    .isFalse();
        }
    }

    /** The thread of the test would pass the lock that it holds. */
    private static CompletableFuture<Long> onOtherThread(Cluster.Member leader, int number) throws Exception {
        return CompletableFuture.supplyAsync(() -> List.of(put(leader, number)))
                .get()
                .getFirst();
    }

    private static CompletableFuture<Long> put(Cluster.Member leader, int number) {
        return Cluster.put(leader.node(), ("k" + number).getBytes(UTF_8), new byte[1]);
    }

    /** Returns the name of the thread that has ended the round. */
    private static CompletableFuture<String> read(Cluster.Member member) {
        CompletableFuture<String> thread = new CompletableFuture<>();
        member.node()
                .readIndex(false, _ -> thread.complete(Thread.currentThread().getName()));
        return thread;
    }
}
