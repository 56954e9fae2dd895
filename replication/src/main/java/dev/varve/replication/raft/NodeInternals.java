package dev.varve.replication.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.impl.LogManagerImpl;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.alipay.sofa.jraft.util.SegmentList;
import java.lang.reflect.Field;
import java.lang.reflect.Method;

/**
 * The private parts of JRaft's node that our corrections need. All reflection on JRaft is here, so a new version of
 * JRaft that lacks a part fails when this class is loaded. The parts exist once the node has been initialized.
 */
final class NodeInternals {

    private static final Method STEP_DOWN = method("increaseTermTo", long.class, Status.class);
    private static final Method PRE_VOTE = method("preVote");
    private static final Field REPLICATORS = field(NodeImpl.class, "replicatorGroup");
    private static final Field LOG = field(NodeImpl.class, "logManager");
    private static final Field ENTRIES = field(LogManagerImpl.class, "logsInMemory");
    private static final Field CHANGE = field(NodeImpl.class, "confCtx");
    private static final Field CHANGE_STAGE = field(CHANGE.getType(), "stage");
    private static final Field MEMBERS = field(NodeImpl.class, "conf");
    private static final Field VOTE_TIMER = field(NodeImpl.class, "voteTimer");
    private static final Field VOTES = field(NodeImpl.class, "metaStorage");
    private static final Field VOTED_FOR = field(NodeImpl.class, "votedId");
    private static final Field TERM = field(NodeImpl.class, "currTerm");
    private static final Field BALLOT_BOX = field(NodeImpl.class, "ballotBox");
    private static final Field COMMIT_INDEX = field(BallotBox.class, "lastCommittedIndex");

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

    private static Method method(String name, Class<?>... parameters) {
        try {
            Method method = NodeImpl.class.getDeclaredMethod(name, parameters);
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
