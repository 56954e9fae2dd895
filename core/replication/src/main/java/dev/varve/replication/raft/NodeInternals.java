package dev.varve.replication.raft;

import com.alipay.sofa.jraft.FSMCaller;
import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.closure.ReadIndexClosure;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.ReadOnlyServiceImpl;
import com.alipay.sofa.jraft.core.Replicator;
import com.alipay.sofa.jraft.core.ReplicatorGroupImpl;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.ReadIndexState;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.option.ReplicatorOptions;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.impl.LogManagerImpl;
import com.alipay.sofa.jraft.util.Bytes;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.alipay.sofa.jraft.util.SegmentList;
import com.alipay.sofa.jraft.util.ThreadId;
import com.alipay.sofa.jraft.util.Utils;
import com.lmax.disruptor.RingBuffer;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * The private parts of JRaft's node that our corrections and {@link Shortcuts} need. All reflection on JRaft is here,
 * so a version of JRaft that lacks a part fails when this class is loaded. The parts exist once the node has been
 * initialized.
 */
final class NodeInternals {

    private static final Method STEP_DOWN = method(NodeImpl.class, "increaseTermTo", long.class, Status.class);
    private static final Method PRE_VOTE = method(NodeImpl.class, "preVote");
    private static final Field REPLICATORS = field(NodeImpl.class, "replicatorGroup");
    private static final Field REPLICATOR_OPTIONS = field(ReplicatorGroupImpl.class, "commonOptions");
    private static final Field LOG = field(NodeImpl.class, "logManager");
    private static final Field ENTRIES = field(LogManagerImpl.class, "logsInMemory");
    private static final Field LOG_LOCK = field(LogManagerImpl.class, "readLock");
    private static final Field CHANGE = field(NodeImpl.class, "confCtx");
    private static final Field CHANGE_STAGE = field(CHANGE.getType(), "stage");
    private static final Field MEMBERS = field(NodeImpl.class, "conf");
    private static final Field VOTE_TIMER = field(NodeImpl.class, "voteTimer");
    private static final Field VOTES = field(NodeImpl.class, "metaStorage");
    private static final Field VOTED_FOR = field(NodeImpl.class, "votedId");
    private static final Field TERM = field(NodeImpl.class, "currTerm");
    private static final Field BALLOT_BOX = field(NodeImpl.class, "ballotBox");
    private static final Field COMMIT_INDEX = field(BallotBox.class, "lastCommittedIndex");
    private static final Field APPLIER = field(NodeImpl.class, "fsmCaller");
    private static final Field LEADER = field(NodeImpl.class, "leaderId");
    private static final Field PROPOSALS = field(NodeImpl.class, "applyQueue");
    private static final Method APPEND = method(NodeImpl.class, "executeApplyingTasks", List.class);
    private static final Constructor<?> PROPOSAL = constructor(NodeImpl.class, "LogEntryAndClosure");
    private static final Field PROPOSAL_ENTRY = field(PROPOSAL.getDeclaringClass(), "entry");
    private static final Field PROPOSAL_DONE = field(PROPOSAL.getDeclaringClass(), "done");
    private static final Field PROPOSAL_TERM = field(PROPOSAL.getDeclaringClass(), "expectedTerm");
    private static final Field READS = field(NodeImpl.class, "readOnlyService");
    private static final Constructor<?> READ_ANSWER = constructor(
            ReadOnlyServiceImpl.class,
            "ReadIndexResponseClosure",
            ReadOnlyServiceImpl.class,
            List.class,
            ReadIndexRequest.class);
    private static final Field REPLICATOR_LOCK = field(ThreadId.class, "lock");
    private static final Field NEXT_INDEX = field(Replicator.class, "nextIndex");
    private static final Field REPLICATOR_STATE = field(Replicator.class, "state");
    private static final Field HEARTBEAT_TIMER = field(Replicator.class, "heartbeatTimer");
    private static final Method HEARTBEAT = method(Replicator.class, "sendHeartbeat", ThreadId.class);
    private static final Field READ_SCANNER = field(ReadOnlyServiceImpl.class, "scheduledExecutorService");

    private final NodeImpl node;

    NodeInternals(NodeImpl node) {
        this.node = node;
    }

    /** Makes the node a follower in a term, and restarts its election timer. The term may be the current one. */
    void stepDown(long term, Status reason) {
        invoke(STEP_DOWN, term, reason);
    }

    /** Begins an election as the timer would. Needs the lock of the node, and releases it. */
    void preVote() {
        invoke(PRE_VOTE);
    }

    ReplicatorGroup replicators() {
        return (ReplicatorGroup) read(REPLICATORS, node);
    }

    LogManager log() {
        return (LogManager) read(LOG, node);
    }

    /** Replaces the log of the replicators that start from now on. */
    void setReplicatedLog(LogManager view) {
        ((ReplicatorOptions) read(REPLICATOR_OPTIONS, replicators())).setLogManager(view);
    }

    /** Returns the lock that a reader of the log takes. */
    Lock logLock() {
        return (Lock) read(LOG_LOCK, log());
    }

    /** Returns the size of the entries that JRaft holds until they are durable and applied. */
    long entryBytes() {
        return ((SegmentList<?>) read(ENTRIES, log())).estimatedBytes();
    }

    /** Needs the lock of the node. */
    boolean isChangingMembers() {
        return !read(CHANGE_STAGE, read(CHANGE, node)).toString().equals("STAGE_NONE");
    }

    /** Returns the newest members in the log, with the old ones of a joint consensus. Needs the lock of the node. */
    ConfigurationEntry members() {
        return (ConfigurationEntry) read(MEMBERS, node);
    }

    /** Returns the timer that ends a candidate's wait for votes. */
    RepeatedTimer voteTimer() {
        return (RepeatedTimer) read(VOTE_TIMER, node);
    }

    RaftMetaStorage votes() {
        return (RaftMetaStorage) read(VOTES, node);
    }

    /** Needs the lock of the node. */
    void setVotedFor(PeerId candidate) {
        write(VOTED_FOR, node, candidate);
    }

    /** Returns the node's term, which a candidate enters some time before it saves it. Needs the lock of the node. */
    long term() {
        return (long) read(TERM, node);
    }

    /** Sets the commit index, also to a lower one. Only for a node that has just been initialized. */
    void setCommitIndex(long index) {
        write(COMMIT_INDEX, read(BALLOT_BOX, node), index);
    }

    /** Never blocks, unlike the node's own method. */
    long commitIndex() {
        return ((BallotBox) read(BALLOT_BOX, node)).getLastCommittedIndex();
    }

    FSMCaller applier() {
        return (FSMCaller) read(APPLIER, node);
    }

    /** Returns the leader, or an empty id. Needs the lock of the node. */
    PeerId leader() {
        return (PeerId) read(LEADER, node);
    }

    /** Returns whether a proposal waits in the node's queue, or is being appended from there. */
    boolean hasQueuedProposals() {
        RingBuffer<?> queue = (RingBuffer<?>) read(PROPOSALS, node);
        return queue.remainingCapacity() < queue.getBufferSize();
    }

    /** Appends a proposal on this thread, as the thread of the queue would. */
    void append(Task task) {
        LogEntry entry = new LogEntry();
        entry.setData(task.getData());
        Object proposal = create(PROPOSAL);
        write(PROPOSAL_ENTRY, proposal, entry);
        write(PROPOSAL_DONE, proposal, task.getDone());
        write(PROPOSAL_TERM, proposal, task.getExpectedTerm());
        invoke(APPEND, List.of(proposal));
    }

    /** Returns the receiver of the answer to a request. It runs the read once the answer's index is applied. */
    @SuppressWarnings("unchecked") // The class is such a closure.
    RpcResponseClosure<ReadIndexResponse> whenApplied(ReadIndexRequest request, ReadIndexClosure read) {
        List<ReadIndexState> reads = List.of(new ReadIndexState(new Bytes(null), read, Utils.monotonicMs()));
        return (RpcResponseClosure<ReadIndexResponse>) create(READ_ANSWER, read(READS, node), reads, request);
    }

    /** Ends the thread that looks ten times a second for reads whose index is applied. Applying finds them too. */
    void stopReadScanner() {
        ((ExecutorService) read(READ_SCANNER, read(READS, node))).shutdown();
    }

    /** Returns the timer of a replicator's next heartbeat, which the answer to the last one has set. Needs its lock. */
    static @Nullable ScheduledFuture<?> heartbeatTimer(ThreadId replicator) {
        return (ScheduledFuture<?>) read(HEARTBEAT_TIMER, replicator.getData());
    }

    /** Sends a heartbeat as that timer would. */
    void sendHeartbeat(ThreadId replicator) {
        invoke(HEARTBEAT, replicator);
    }

    static ReentrantLock lock(ThreadId replicator) {
        return (ReentrantLock) read(REPLICATOR_LOCK, replicator);
    }

    /** Returns the index after the last one that a replicator believes its follower to have. Its lock keeps it. */
    static long nextIndex(ThreadId replicator) {
        return (long) read(NEXT_INDEX, replicator.getData());
    }

    /**
     * Returns the last index that all connected followers have, or {@link Long#MAX_VALUE} if there is none. A follower
     * that has failed to answer, or has refused entries, counts again after its next success. Takes no lock: both
     * fields of a replicator are volatile.
     */
    long replicatedIndex() {
        long index = Long.MAX_VALUE;
        for (ThreadId replicator : replicators().listReplicators()) {
            if (read(REPLICATOR_STATE, replicator.getData()) == Replicator.State.Replicate) {
                index = Math.min(index, nextIndex(replicator) - 1);
            }
        }
        return index;
    }

    private static Object create(Constructor<?> constructor, Object... arguments) {
        try {
            return constructor.newInstance(arguments);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }

    private static Constructor<?> constructor(Class<?> outer, String name, Class<?>... parameters) {
        try {
            Constructor<?> constructor =
                    Class.forName(outer.getName() + '$' + name).getDeclaredConstructor(parameters);
            constructor.setAccessible(true);
            return constructor;
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }

    private void invoke(Method method, Object... arguments) {
        try {
            method.invoke(node, arguments);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("JRaft has failed in " + method.getName(), e);
        }
    }

    private static Object read(Field field, Object owner) {
        try {
            return field.get(owner);
        } catch (IllegalAccessException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }

    private static void write(Field field, Object owner, Object value) {
        try {
            field.set(owner, value);
        } catch (IllegalAccessException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }

    private static Method method(Class<?> type, String name, Class<?>... parameters) {
        try {
            Method method = type.getDeclaredMethod(name, parameters);
            method.setAccessible(true);
            return method;
        } catch (NoSuchMethodException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }

    private static Field field(Class<?> type, String name) {
        try {
            Field field = type.getDeclaredField(name);
            field.setAccessible(true);
            return field;
        } catch (NoSuchFieldException e) {
            throw new LinkageError("this version of JRaft is not supported", e);
        }
    }
}
