package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.core.Replicator;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.option.ReadOnlyOption;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.util.Endpoint;
import com.alipay.sofa.jraft.util.ThreadId;
import com.google.protobuf.Message;
import dev.varve.replication.transport.Shortcut;
import java.util.List;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Runs the usual case of Raft's work on the thread that has it, where JRaft would wake another thread. That thread is
 * mostly an event loop, so it must never wait: the holder of a lock may be waiting for a disk, or for a message that
 * this loop carries.
 *
 * <p>So each method first <em>tries</em> the locks that JRaft will take, which are reentrant. It then checks that JRaft
 * will need neither the disk nor room in a queue. If anything is unusual, it does nothing and returns false, and the
 * caller takes JRaft's own path. Thread-safe.
 */
final class Shortcuts implements Shortcut {

    /** A queue of JRaft must have so many free places, since other threads may add to it at the same time. */
    private static final int ROOM = 64;

    /** A larger message is worth another thread, since it is copied, and its answer may admit large writes. */
    private static final int MESSAGE_BYTES_MAX = 64 << 10;

    private static final int CANCEL_MILLIS_MIN = 10;

    private final RaftNode node;
    private final NodeInternals internals;
    private final LongPredicate logKnowsTerm;

    /** The end of the log at the start. JRaft does not load those entries into its memory. */
    private final long startIndex;

    /** @param logKnowsTerm returns whether the log knows the term of an entry without its lock or its disk */
    Shortcuts(RaftNode node, LongPredicate logKnowsTerm) {
        this.node = node;
        this.internals = node.internals;
        this.logKnowsTerm = logKnowsTerm;
        this.startIndex = node.log.lastIndex();
    }

    /** Appends a proposal. Only one thread at a time may propose. */
    boolean tryPropose(Task task) {
        return attempt(
                node.lock(true),
                () -> leads() && !internals.hasQueuedProposals() && hasRoom(),
                () -> internals.append(task));
    }

    /** Begins a ReadIndex request of this node. The read may run within this call. */
    boolean tryRead(ReadOnlyOption option, ReadIndexClosure read) {
        return tryRound(() -> {
            ReadIndexRequest request = ReadIndexRequest.newBuilder()
                    .setGroupId(node.getGroupId())
                    .setServerId(node.getServerId().toString())
                    .setReadOnlyOptions(ReadOnlyOption.convertMsgType(option))
                    .build();
            node.handleReadIndexRequest(request, internals.whenApplied(request, read));
        });
    }

    @Override
    public boolean tryRequest(Message request, Runnable handling) {
        return switch (request) {
            case AppendEntriesRequest append -> attempt(node.lock(true), () -> continuesLog(append), handling);
            case ReadIndexRequest _ -> tryRound(handling);
            default -> false;
        };
    }

    /** Returns whether a heartbeat or some plain entries of the known leader follow the end of the log. */
    private boolean continuesLog(AppendEntriesRequest request) {
        if (node.getNodeState() != State.STATE_FOLLOWER
                || request.getTerm() != internals.term()
                || request.getTerm() != node.vote.term()
                || request.getData().size() > MESSAGE_BYTES_MAX
                || !internals.leader().toString().equals(request.getServerId())) {
            return false;
        }
        for (int i = 0; i < request.getEntriesCount(); i++) {
            if (request.getEntries(i).getType() != EntryType.ENTRY_TYPE_DATA) {
                return false;
            }
        }
        return hasRoom()
                && knowsTerm(request.getPrevLogIndex())
                && request.getPrevLogIndex() == internals.log().getLastLogIndex();
    }

    @Override
    public boolean tryAnswer(Endpoint from, Message request, Message answer, Runnable handling) {
        if (answer instanceof ReadIndexResponse read) {
            return attempt(node.lock(false), read::getSuccess, handling);
        }
        return answer instanceof AppendEntriesResponse response
                && request instanceof AppendEntriesRequest append
                && response.getSuccess()
                && append.getData().size() <= MESSAGE_BYTES_MAX
                && holding(node.lock(false), () -> tryAcknowledgement(from, append, response, handling));
    }

    /** Handles a success after which JRaft has nothing more to send. The node's lock keeps new entries out. */
    private boolean tryAcknowledgement(
            Endpoint from, AppendEntriesRequest request, AppendEntriesResponse response, Runnable handling) {
        if (!leads() || request.getTerm() != internals.term() || response.getTerm() != internals.term()) {
            return false;
        }
        ThreadId replicator = internals.replicators().getReplicator(new PeerId(from, 0));
        long last = request.getPrevLogIndex() + request.getEntriesCount();
        return replicator != null
                && attempt(
                        NodeInternals.lock(replicator),
                        () -> hasRoom()
                                && knowsTerm(last)
                                && last == internals.log().getLastLogIndex(),
                        handling);
    }

    /** Handles a ReadIndex request. A leader may send a heartbeat to each follower for it. */
    private boolean tryRound(Runnable handling) {
        return holding(node.lock(false), () -> {
            if (node.getNodeState() == State.STATE_FOLLOWER) {
                handling.run();
                return true;
            }
            return leads()
                    && hasRoom()
                    && knowsTerm(internals.commitIndex())
                    && withReplicators(internals.replicators().listReplicators(), handling);
        });
    }

    private boolean withReplicators(List<ThreadId> replicators, Runnable task) {
        if (replicators.isEmpty()) {
            task.run();
            return true;
        }
        return holding(
                NodeInternals.lock(replicators.getFirst()),
                () -> knowsTerm(NodeInternals.nextIndex(replicators.getFirst()) - 1)
                        && withReplicators(replicators.subList(1, replicators.size()), task));
    }

    /** Sends the heartbeats whose timers are pending, and cancels these. Any others are left to their timers. */
    void sendHeartbeats() {
        for (ThreadId replicator : internals.replicators().listReplicators()) {
            var _ = attempt(
                    NodeInternals.lock(replicator),
                    () -> hasRoom()
                            && knowsTerm(NodeInternals.nextIndex(replicator) - 1)
                            && cancel(NodeInternals.heartbeatTimer(replicator)),
                    () -> internals.sendHeartbeat(replicator));
        }
    }

    /** A timer that has begun to run could be cancelled too. The follower would then get two series of heartbeats. */
    private static boolean cancel(@Nullable ScheduledFuture<?> timer) {
        return timer != null && timer.getDelay(TimeUnit.MILLISECONDS) >= CANCEL_MILLIS_MIN && timer.cancel(false);
    }

    /** Returns the end of the log, with the entries that wait for the disk. If many wait, it returns a later index. */
    long lastIndex() {
        return hasRoom() ? internals.log().getLastLogIndex() : Long.MAX_VALUE;
    }

    /** Returns the other voters and the learners. The list is empty unless this node leads. */
    List<CommitNotices.Follower> followers() {
        return internals.replicators().listReplicators().stream()
                .<CommitNotices.Follower>map(replicator -> index -> tryNotice(replicator, index))
                .toList();
    }

    private boolean tryNotice(ThreadId replicator, long index) {
        return attempt(
                NodeInternals.lock(replicator),
                () -> Replicator.getNextIndex(replicator) > index && hasRoom() && knowsTerm(index),
                // Without a closure, JRaft would take the answer as that of its timer, and start a second timer.
                () -> Replicator.sendHeartbeat(replicator, new RpcResponseClosureAdapter<>() {
                    @Override
                    public void run(Status status) {}
                }));
    }

    private boolean leads() {
        return node.getNodeState() == State.STATE_LEADER;
    }

    /** A thread that finds a queue full waits. It may hold the lock of JRaft's log meanwhile, or while it reads. */
    private boolean hasRoom() {
        return internals.log().hasAvailableCapacityToAppendEntries(ROOM)
                && internals.applier().hasAvailableCapacity(ROOM)
                && holding(internals.logLock(), () -> true);
    }

    /** JRaft keeps an entry that it has appended in memory at least until it is applied. */
    private boolean knowsTerm(long index) {
        return index > Math.max(startIndex, internals.applier().getLastAppliedIndex()) || logKnowsTerm.test(index);
    }

    private static boolean attempt(Lock lock, BooleanSupplier isUsual, Runnable task) {
        return holding(lock, () -> {
            if (!isUsual.getAsBoolean()) {
                return false;
            }
            task.run();
            return true;
        });
    }

    private static boolean holding(Lock lock, BooleanSupplier attempt) {
        if (!lock.tryLock()) {
            return false;
        }
        try {
            return attempt.getAsBoolean();
        } finally {
            // JRaft may release a replicator's lock once more than it has taken it.
            if (!(lock instanceof ReentrantLock own) || own.isHeldByCurrentThread()) {
                lock.unlock();
            }
        }
    }
}
