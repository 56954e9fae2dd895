package dev.varve.replication.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.BallotBox;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.Replicator;
import com.alipay.sofa.jraft.core.ReplicatorType;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.rpc.RpcResponseClosureAdapter;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.storage.RaftMetaStorage;
import com.alipay.sofa.jraft.storage.impl.LogManagerImpl;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.alipay.sofa.jraft.util.RpcFactoryHelper;
import com.alipay.sofa.jraft.util.SegmentList;
import com.alipay.sofa.jraft.util.ThreadId;
import com.google.protobuf.Message;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.VoteFile;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * JRaft's node, corrected so that a majority of voters always elects a leader. JRaft 1.4.1 stays without one in four
 * cases:
 *
 * <ol>
 * <li>A leader that was the only voter steps down while it admits the second one. JRaft then computes its lease from
 *     the other old voters, of which there are none ({@code checkDeadNodes0}). The lease never ends, so the node never
 *     stands for election.
 * <li>A learner starts without an election timer, and does not get one when it becomes a voter.
 * <li>A node refuses the pre-vote of a candidate that is missing from its own configuration. But a new member counts as
 *     caught up while it lacks some entries, so its vote may be needed before it knows any member.
 * <li>A leader dies when only the voter that it removes has the last entry of the change. That voter refuses the
 *     shorter logs of the others, who still need its vote, and it cannot stand itself.
 * </ol>
 *
 * <p>{@link #watchElectionTimer} cures the first two cases, {@link #handlePreVoteRequest} the third, and
 * {@link #excuseShorterLog} the fourth. None skips the pre-vote, so a node that is cut off still cannot depose a
 * leader. The other corrections are described at their methods. Thread-safe.
 */
final class RaftNode extends NodeImpl {

    /** JRaft has no public method that restarts the election timer. This one does it, if it gets the current term. */
    private static final Method STEP_DOWN = method("increaseTermTo", long.class, Status.class);

    /** Begins an election as its timer would. It is called with the lock of the node, and releases it. */
    private static final Method PRE_VOTE = method("preVote");

    /** JRaft has no public method that returns a leader's replicators either. */
    private static final Field REPLICATORS = field(NodeImpl.class, "replicatorGroup");

    /** Nor does it report how much memory its entries take. */
    private static final Field LOG_MANAGER = field(NodeImpl.class, "logManager");

    private static final Field ENTRIES = field(LogManagerImpl.class, "logsInMemory");

    /** Nor whether a change of members is in progress. */
    private static final Field CHANGE = field(NodeImpl.class, "confCtx");

    private static final Field CHANGE_STAGE = field(CHANGE.getType(), "stage");

    /** Nor the newest members in its log, with the old ones of a joint consensus. */
    private static final Field MEMBERS = field(NodeImpl.class, "conf");

    /** Nor can the time be changed that a candidate waits for votes. */
    private static final Field VOTE_TIMER = field(NodeImpl.class, "voteTimer");

    /** Nor can a node enter a term and vote in one step. */
    private static final Field VOTE_STORAGE = field(NodeImpl.class, "metaStorage");

    private static final Field VOTED_FOR = field(NodeImpl.class, "votedId");

    /** A candidate enters its term some time before it saves it. */
    private static final Field TERM = field(NodeImpl.class, "currTerm");

    /** Nor can the commit index be lowered. */
    private static final Field BALLOT_BOX = field(NodeImpl.class, "ballotBox");

    private static final Field COMMIT_INDEX = field(BallotBox.class, "lastCommittedIndex");

    private final EntryMemory.Part memory;
    private final ReadLease lease;
    private final ElectionHaste haste;
    private final ReplicaOptions usual;
    private final Log log;
    private final VoteFile vote;
    private final Ticker ticker;

    /** When a leader's message last arrived, or the election timer was last restarted by this class. */
    private volatile long quietSinceNanos;

    RaftNode(
            String group,
            PeerId self,
            Log log,
            VoteFile vote,
            Ticker ticker,
            EntryMemory.Part memory,
            ReadLease lease,
            ElectionHaste haste,
            ReplicaOptions usual) {
        super(group, self);
        this.haste = haste;
        this.usual = usual;
        this.lease = lease;
        this.memory = memory;
        this.log = log;
        this.vote = vote;
        this.ticker = ticker;
        this.quietSinceNanos = ticker.nanos();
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

    /**
     * Starts the node. If its newest configuration has one voter, JRaft takes the whole log as committed. That is true
     * only for that voter, outside a joint consensus, and it leads by now. Any other node may have entries that will be
     * replaced, and would announce them as committed if it became the leader.
     */
    @Override
    public boolean init(NodeOptions options) {
        if (!super.init(options)) {
            return false;
        }
        writeLock.lock();
        try {
            if (getNodeState() == State.STATE_FOLLOWER) {
                write(COMMIT_INDEX, read(BALLOT_BOX, this), getLastAppliedLogIndex());
            }
            return true;
        } finally {
            writeLock.unlock();
        }
    }

    /** Returns the other voters and the learners. The list is empty unless this node leads. */
    List<CommitNotices.Follower> followers() {
        return ((ReplicatorGroup) read(REPLICATORS, this))
                .listReplicators().stream()
                        .<CommitNotices.Follower>map(Replicated::new)
                        .toList();
    }

    /**
     * Lets a leader whose transfer has failed send entries to all members again. When a transfer begins, JRaft forgets
     * the members that it has not reached in this term ({@code clearFailureReplicators}). They would get nothing until
     * the next election. May wait for the lock of the node, but not for a connection.
     */
    void restoreReplicators() {
        ReplicatorGroup replicators = (ReplicatorGroup) read(REPLICATORS, this);
        writeLock.lock();
        try {
            if (getNodeState() == State.STATE_LEADER) {
                for (PeerId voter : listPeers()) {
                    if (!voter.equals(getServerId())) {
                        replicators.addReplicator(voter, ReplicatorType.Follower, false);
                    }
                }
                listLearners().forEach(learner -> replicators.addReplicator(learner, ReplicatorType.Learner, false));
            }
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Lets the entries in flight be applied before the transfer begins. JRaft waits only until the successor has them,
     * and may then report their outcome as unknown. The write lock blocks new entries. A disk may hang, so the wait
     * ends after half an election timeout.
     *
     * <p>The successor stands for election when it gets the request, however late that is. So the lease ends.
     */
    @Override
    public Status transferLeadershipTo(PeerId successor) {
        writeLock.lock();
        try {
            long end =
                    ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(getOptions().getElectionTimeoutMs() / 2);
            while (mayTransfer() && hasEntriesInFlight() && end - ticker.nanos() > 0) {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
            Status status = super.transferLeadershipTo(successor);
            if (getNodeState() == State.STATE_TRANSFERRING) {
                lease.forfeit(vote.term());
            }
            return status;
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Refuses a round that JRaft would count wrongly ({@code readLeader}); the caller tries again. JRaft asks only the
     * new voters of a joint consensus, although the old ones may have elected another leader. It also counts a leader
     * that is no longer among the voters. And the only voter answers with its commit index at once, although it may
     * not know yet what its predecessor has committed. Each state lasts for one commit.
     */
    @Override
    public void handleReadIndexRequest(ReadIndexRequest request, RpcResponseClosure<ReadIndexResponse> done) {
        readLock.lock();
        try {
            ConfigurationEntry members = members();
            boolean leads = getNodeState() == State.STATE_LEADER;
            if (leads && !(members.isStable() && members.getConf().contains(getServerId()))) {
                done.run(new Status(RaftError.EAGAIN, "the voters are being changed"));
            } else if (leads && members.getConf().size() == 1 && hasOlderUncommittedEntries()) {
                done.run(new Status(RaftError.EAGAIN, "the new leader has not committed an entry yet"));
            } else {
                super.handleReadIndexRequest(request, done);
            }
        } finally {
            readLock.unlock();
        }
    }

    private boolean hasOlderUncommittedEntries() {
        long term = logManager().getTerm(getLastCommittedIndex() + 1); // 0 if there is no such entry.
        return term != 0 && term != vote.term();
    }

    /** Needs the lock of the node. */
    private ConfigurationEntry members() {
        return (ConfigurationEntry) read(MEMBERS, this);
    }

    /** JRaft refuses a transfer during a change of members. Applying that change also needs the write lock. */
    private boolean mayTransfer() {
        return getNodeState() == State.STATE_LEADER
                && read(CHANGE_STAGE, read(CHANGE, this)).toString().equals("STAGE_NONE");
    }

    private boolean hasEntriesInFlight() {
        return getLastAppliedLogIndex() < logManager().getLastLogIndex();
    }

    private record Replicated(ThreadId replicator) implements CommitNotices.Follower {

        @Override
        public boolean has(long index) {
            return Replicator.getNextIndex(replicator) > index;
        }

        @Override
        public void sendHeartbeat() {
            // Without a closure, JRaft would take the answer as that of its timer, and start a second timer.
            Replicator.sendHeartbeat(replicator, new RpcResponseClosureAdapter<>() {
                @Override
                public void run(Status status) {}
            });
        }
    }

    @Override
    public @Nullable Message handleAppendEntriesRequest(AppendEntriesRequest request, RpcRequestClosure done) {
        quietSinceNanos = ticker.nanos();
        if (request.getEntriesCount() > 0 && memory.exceeds(getRaftOptions().getMaxLogsInMemoryBytes()) && drains()) {
            // JRaft answers the same at its own limit. The leader sends the entries again.
            return RpcFactoryHelper.responseFactory()
                    .newResponse(
                            AppendEntriesResponse.getDefaultInstance(),
                            RaftError.EBUSY,
                            "the node's memory for entries is full");
        }
        enterDurably(request.getTerm());
        return super.handleAppendEntriesRequest(request, done);
    }

    @Override
    public @Nullable Message handleInstallSnapshot(InstallSnapshotRequest request, RpcRequestClosure done) {
        enterDurably(request.getTerm());
        return super.handleInstallSnapshot(request, done);
    }

    /**
     * Saves and enters the term of a leader. JRaft saves it only if it is above the node's term. But a candidate enters
     * its term, waits for its log without the lock, and saves the term afterwards. It has asked for no vote by then.
     */
    private void enterDurably(long term) {
        if (term <= vote.term()) {
            return;
        }
        writeLock.lock();
        try {
            if (getNodeState().isActive()
                    && term >= (long) read(TERM, this)
                    && ((RaftMetaStorage) read(VOTE_STORAGE, this)).setTermAndVotedFor(term, PeerId.emptyPeer())) {
                STEP_DOWN.invoke(this, term, new Status(RaftError.ENEWLEADER, "A leader of a newer term is heard."));
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot enter term " + term, e);
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Returns whether entries in memory wait for this node's disk, or are committed and wait to be applied. Any others
     * may need further entries before they can be committed, so these must not be refused.
     */
    private boolean drains() {
        try {
            return logManager().getLastLogIndex() > log.durableIndex()
                    || getLastCommittedIndex() > getLastAppliedLogIndex();
        } catch (IllegalStateException e) { // JRaft has no indexes once it stops.
            return false;
        }
    }

    /** Returns the size of the entries that JRaft holds until they are durable and applied. Needs {@link #init}. */
    long unappliedBytes() {
        return ((SegmentList<?>) read(ENTRIES, logManager())).estimatedBytes();
    }

    private LogManager logManager() {
        return (LogManager) read(LOG_MANAGER, this);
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

    /**
     * Makes a follower that hears no leader forget that leader and its lease, and restarts its election timer. Called
     * periodically. May wait for the lock of the node.
     */
    void watchElectionTimer() {
        if (!isLeaderless()) {
            return;
        }
        writeLock.lock();
        try {
            if (isLeaderless()) {
                STEP_DOWN.invoke(this, vote.term(), new Status(RaftError.ERAFTTIMEDOUT, "No leader is heard."));
                quietSinceNanos = ticker.nanos();
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot restart the election timer", e);
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Sets the timers of follower and candidate. The time is read under the lock of the node, so the newest one wins
     * if calls overtake each other. May wait for that lock.
     */
    void setTimers() {
        writeLock.lock();
        try {
            int millis = haste.millis();
            // Slow votes also need more time between two candidates.
            int spread = Math.max(usual.electionSpreadMillis(), (millis - usual.electionMillis()) / 2);
            getRaftOptions().setMaxElectionDelayMs(spread);
            resetElectionTimeoutMs(millis);
            RepeatedTimer candidate = (RepeatedTimer) read(VOTE_TIMER, this);
            int candidateMillis = Math.max(millis, usual.electionMillis());
            if (candidate.getTimeoutMs() != candidateMillis) {
                candidate.reset(candidateMillis);
            }
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Saves a candidate's own vote, and returns whether that succeeded. The wait for the other votes begins afterwards,
     * and its length depends on this save. JRaft holds the lock of the node, and asks the voters next.
     */
    boolean voteForItself(BooleanSupplier save) {
        RepeatedTimer timer = (RepeatedTimer) read(VOTE_TIMER, this);
        timer.stop();
        long begin = ticker.nanos();
        boolean saved = save.getAsBoolean();
        if (getNodeState() == State.STATE_CANDIDATE) {
            haste.stood(TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - begin));
            setTimers();
            timer.restart();
        }
        return saved;
    }

    /**
     * Saves a new term and the vote in it together; JRaft would save one after the other. The election timer restarts
     * only afterwards, so a voter with a slow disk does not stand against its own candidate. JRaft then finds the vote
     * and answers. It also handles all other requests.
     */
    @Override
    public Message handleRequestVoteRequest(RequestVoteRequest received) {
        PeerId candidate = PeerId.parsePeer(received.getServerId());
        RequestVoteRequest request;
        writeLock.lock();
        try {
            request = excuseShorterLog(received);
            if (candidate != null
                    && getNodeState().isActive()
                    && request.getTerm() > (long) read(TERM, this)
                    && lastLogId(request).compareTo(logManager().getLastLogId(false)) >= 0
                    && ((RaftMetaStorage) read(VOTE_STORAGE, this)).setTermAndVotedFor(request.getTerm(), candidate)) {
                STEP_DOWN.invoke(
                        this, request.getTerm(), new Status(RaftError.EHIGHERTERMRESPONSE, "Voted in a newer term."));
                write(VOTED_FOR, this, candidate);
                quietSinceNanos = ticker.nanos();
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot vote", e);
        } finally {
            writeLock.unlock();
        }
        return super.handleRequestVoteRequest(request);
    }

    /**
     * Lets a candidate's log count as equal to this node's, if it has the joint consensus by which this node leaves the
     * voters. That entry is committed, since the next configuration follows it. So the candidate also needs a majority
     * of the new voters, and they have every later entry that is committed.
     */
    private RequestVoteRequest excuseShorterLog(RequestVoteRequest request) {
        readLock.lock();
        try {
            long newest = members().getId().getIndex();
            if (!getNodeState().isActive() || members().contains(getServerId()) || newest <= getLastCommittedIndex()) {
                return request;
            }
            ConfigurationEntry joint = logManager().getConfiguration(newest - 1);
            if (!joint.getOldConf().contains(getServerId())
                    || lastLogId(request).compareTo(joint.getId()) < 0) {
                return request;
            }
            LogId own = logManager().getLastLogId(false);
            return lastLogId(request).compareTo(own) >= 0
                    ? request
                    : request.toBuilder()
                            .setLastLogIndex(own.getIndex())
                            .setLastLogTerm(own.getTerm())
                            .build();
        } finally {
            readLock.unlock();
        }
    }

    private static LogId lastLogId(RequestVoteRequest candidate) {
        return new LogId(candidate.getLastLogIndex(), candidate.getLastLogTerm());
    }

    /** Ignores a pre-vote that arrives after a leader was heard. JRaft would depose that leader, within its lease. */
    @Override
    public void handlePreVoteResponse(PeerId voter, long term, RequestVoteResponse response) {
        if (getLeaderId() == null) {
            super.handlePreVoteResponse(voter, term, response);
        }
    }

    /** Asks for pre-votes now, if this node is a follower without a leader. May wait for the lock and for the disk. */
    void stand() {
        writeLock.lock();
        if (getNodeState() != State.STATE_FOLLOWER || getLeaderId() != null) {
            writeLock.unlock();
            return;
        }
        try {
            PRE_VOTE.invoke(this);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("cannot stand for election", e);
        }
    }

    /** Computes something while the role and the members of this node cannot change. */
    <T extends @Nullable Object> T exclusively(Supplier<T> task) {
        writeLock.lock();
        try {
            return task.get();
        } finally {
            writeLock.unlock();
        }
    }

    /** Waits for two periods of the election timer, so that the timer fires between two of its restarts. */
    private boolean isLeaderless() {
        long periodMillis =
                (long) getOptions().getElectionTimeoutMs() + getRaftOptions().getMaxElectionDelayMs();
        return getNodeState() == State.STATE_FOLLOWER
                && ticker.nanos() - quietSinceNanos > TimeUnit.MILLISECONDS.toNanos(2 * periodMillis);
    }

    /**
     * Also grants the pre-vote to an unknown candidate with a newer log, if no leader is known. That log may have
     * members that this node has not heard of (Ongaro, "Consensus: Bridging Theory and Practice", section 4.1). A
     * pre-vote binds nobody: the vote itself follows JRaft's rules.
     *
     * <p>A leader grants none, unless it is handing over. JRaft's does if one follower has been silent for an election
     * timeout, so that follower could depose it after a pause.
     */
    @Override
    public Message handlePreVoteRequest(RequestVoteRequest request) {
        Message answer = super.handlePreVoteRequest(excuseShorterLog(request));
        if (answer instanceof RequestVoteResponse grant && grant.getGranted() && isLeader()) {
            return grant.toBuilder().setGranted(false).build();
        }
        if (answer instanceof RequestVoteResponse refusal
                && !refusal.getGranted()
                && !refusal.hasErrorResponse()
                && request.getTerm() >= refusal.getTerm()
                && getLeaderId() == null
                && isUnknown(PeerId.parsePeer(request.getServerId()))
                && hasNewerLog(request)) {
            return refusal.toBuilder().setGranted(true).build();
        }
        return answer;
    }

    private boolean isUnknown(PeerId candidate) {
        return !getCurrentConf().contains(candidate);
    }

    private boolean hasNewerLog(RequestVoteRequest candidate) {
        LogState own = log.state();
        return lastLogId(candidate).compareTo(new LogId(own.lastIndex(), own.lastTerm())) > 0;
    }
}
