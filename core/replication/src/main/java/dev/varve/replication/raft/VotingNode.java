package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.InstallSnapshotRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.RequestVoteResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.util.RepeatedTimer;
import com.google.protobuf.Message;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.VoteFile;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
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
 * <p>{@link #restartElectionTimer} cures the first two cases, {@link #handlePreVoteRequest} the third, and
 * {@link #excuseShorterLog} the fourth. None skips the pre-vote, so a node that is cut off still cannot depose a
 * leader. The other corrections of votes are described at their methods.
 *
 * <p>A node also keeps the promise on which a {@link ReadLease} rests: its vote counts for nobody until a short time
 * has passed since it last answered a leader. JRaft checks that only for pre-votes. Thread-safe.
 */
abstract class VotingNode extends NodeImpl {

    final NodeInternals internals = new NodeInternals(this);
    final Log log;
    final VoteFile vote;
    final Ticker ticker;
    final ReplicaOptions usual;

    private final ElectionHaste haste;
    private final KnownProgress progress;

    /** When a leader's message last arrived, or the election timer was last restarted by this class. */
    private volatile long quietSinceNanos;

    /** Until then a leader may rely on this node's last answer. */
    private volatile long promisedNanos;

    /** The last term whose leader has asked this node to take over. It has given up its lease before. */
    private volatile long releasedTerm = -1;

    /** The voters whose logs were not ahead of this node's in a pre-vote. Guarded by the lock of the node. */
    private final Set<PeerId> notAhead = new HashSet<>();

    /** The value of {@link #quietSinceNanos} for which {@link #notAhead} holds. */
    private long notAheadSinceNanos;

    VotingNode(
            String group,
            PeerId self,
            Log log,
            VoteFile vote,
            Ticker ticker,
            ElectionHaste haste,
            KnownProgress progress,
            ReplicaOptions usual) {
        super(group, self);
        this.log = log;
        this.vote = vote;
        this.ticker = ticker;
        this.haste = haste;
        this.progress = progress;
        this.usual = usual;
        this.quietSinceNanos = ticker.nanos();
        // A node that has had a term may have answered a leader just before its restart.
        this.promisedNanos = quietSinceNanos + (vote.term() == 0 ? 0 : promiseNanos());
    }

    private long promiseNanos() {
        return TimeUnit.MILLISECONDS.toNanos(ElectionHaste.leastMillis(usual.roundMillis()));
    }

    /** Notes that a leader's message has arrived. Must be called before it is answered. */
    final void heardLeader(long term) {
        long now = ticker.nanos();
        quietSinceNanos = now;
        if (term >= vote.term()) {
            promisedNanos = now + promiseNanos();
        }
    }

    /** Waits until no lease rests on this node. It has left the term of its last leader, so it answers that no more. */
    private void keepPromise() {
        long end = promisedNanos;
        for (long left = end - ticker.nanos(); left > 0; left = end - ticker.nanos()) {
            LockSupport.parkNanos(left);
        }
    }

    @Override
    public @Nullable Message handleTimeoutNowRequest(TimeoutNowRequest request, RpcRequestClosure done) {
        releasedTerm = request.getTerm();
        return super.handleTimeoutNowRequest(request, done);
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
    final void enterDurably(long term) {
        if (term <= vote.term()) {
            return;
        }
        writeLock.lock();
        try {
            if (getNodeState().isActive()
                    && term >= internals.term()
                    && internals.votes().setTermAndVotedFor(term, PeerId.emptyPeer())) {
                internals.stepDown(term, new Status(RaftError.ENEWLEADER, "A leader of a newer term is heard."));
            }
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Makes a follower that hears no leader forget that leader and its lease, and restarts its election timer. May wait
     * for the lock of the node.
     */
    void restartElectionTimer() {
        writeLock.lock();
        try {
            if (isLeaderless()) {
                internals.stepDown(vote.term(), new Status(RaftError.ERAFTTIMEDOUT, "No leader is heard."));
                quietSinceNanos = ticker.nanos();
            }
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
            int candidateMillis = haste.candidateMillis();
            // Slow votes also need more time between two candidates.
            int spread = Math.max(usual.electionSpreadMillis(), (candidateMillis - usual.roundMillis()) / 2);
            getRaftOptions().setMaxElectionDelayMs(spread);
            resetElectionTimeoutMs(haste.millis());
            RepeatedTimer candidate = internals.voteTimer();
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
        RepeatedTimer timer = internals.voteTimer();
        timer.stop();
        long begin = ticker.nanos();
        boolean saved = save.getAsBoolean();
        long savedMillis = TimeUnit.NANOSECONDS.toMillis(ticker.nanos() - begin);
        if (internals.term() != releasedTerm + 1) {
            keepPromise();
        }
        if (getNodeState() == State.STATE_CANDIDATE) {
            haste.stood(savedMillis);
            setTimers();
            timer.restart();
        }
        return saved;
    }

    /**
     * Saves a new term and the vote in it together; JRaft would save one after the other. The election timer restarts
     * only afterwards, so a voter with a slow disk does not stand against its own candidate. JRaft then finds the vote
     * and answers. It also handles all other requests. The answer waits for the end of a lease.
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
                    && request.getTerm() > internals.term()
                    && lastLogId(request).compareTo(internals.log().getLastLogId(false)) >= 0
                    && internals.votes().setTermAndVotedFor(request.getTerm(), candidate)) {
                internals.stepDown(
                        request.getTerm(), new Status(RaftError.EHIGHERTERMRESPONSE, "Voted in a newer term."));
                internals.setVotedFor(candidate);
                quietSinceNanos = ticker.nanos();
            }
        } finally {
            writeLock.unlock();
        }
        Message answer = super.handleRequestVoteRequest(request);
        if (answer instanceof RequestVoteResponse response && response.getGranted()) {
            keepPromise();
        }
        return answer;
    }

    /**
     * Lets a candidate's log count as equal to this node's, if it has the joint consensus by which this node leaves the
     * voters. That entry is committed, since the next configuration follows it. So the candidate also needs a majority
     * of the new voters, and they have every later entry that is committed.
     */
    private RequestVoteRequest excuseShorterLog(RequestVoteRequest request) {
        readLock.lock();
        try {
            long newest = internals.members().getId().getIndex();
            if (!getNodeState().isActive()
                    || internals.members().contains(getServerId())
                    || newest <= getLastCommittedIndex()) {
                return request;
            }
            ConfigurationEntry joint = internals.log().getConfiguration(newest - 1);
            if (!joint.getOldConf().contains(getServerId())
                    || lastLogId(request).compareTo(joint.getId()) < 0) {
                return request;
            }
            LogId own = internals.log().getLastLogId(false);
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

    /**
     * Ignores a pre-vote that arrives after a leader was heard. JRaft would depose that leader, within its lease. Also
     * ignores that of an {@linkplain KnownProgress old copy}. So an election begins only if a majority of intact logs
     * is not ahead of the candidate's, or if no log at all is ahead. No voter is left to wait for then.
     */
    @Override
    public void handlePreVoteResponse(PeerId voter, long term, RequestVoteResponse response) {
        if (getLeaderId() != null) {
            return;
        }
        if (!progress.isOldCopy(voter.toString(), PreVoteFields.lastIndex(response)) || !response.getGranted()) {
            super.handlePreVoteResponse(voter, term, response);
        }
        if (response.getGranted() || PreVoteFields.isWithheld(response)) {
            RequestVoteResponse grant = response.toBuilder().setGranted(true).build();
            unanimousWith(voter, term).forEach(each -> super.handlePreVoteResponse(each, term, grant));
        }
    }

    /**
     * Notes that a voter's log is not ahead. Returns the other voters if that holds for all of them, and otherwise
     * none.
     */
    private Set<PeerId> unanimousWith(PeerId voter, long term) {
        writeLock.lock();
        try {
            if (getNodeState() != State.STATE_FOLLOWER || term != internals.term()) {
                return Set.of();
            }
            if (notAheadSinceNanos != quietSinceNanos) { // A leader may have changed the logs.
                notAheadSinceNanos = quietSinceNanos;
                notAhead.clear();
            }
            notAhead.add(voter);
            Set<PeerId> others = new HashSet<>(internals.members().listPeers());
            others.remove(getServerId());
            return notAhead.containsAll(others) ? others : Set.of();
        } finally {
            writeLock.unlock();
        }
    }

    /** Asks for pre-votes now, if this node is a follower without a leader. May wait for the lock and for the disk. */
    void stand() {
        writeLock.lock();
        if (getNodeState() != State.STATE_FOLLOWER || getLeaderId() != null) {
            writeLock.unlock();
            return;
        }
        internals.preVote();
    }

    /** Returns whether no leader was heard for two periods of the election timer, so that it fires between restarts. */
    boolean isLeaderless() {
        long periodMillis =
                (long) getOptions().getElectionTimeoutMs() + getRaftOptions().getMaxElectionDelayMs();
        return getNodeState() == State.STATE_FOLLOWER
                && ticker.nanos() - quietSinceNanos > TimeUnit.MILLISECONDS.toNanos(2 * periodMillis);
    }

    /** Refuses a candidate that is an {@linkplain KnownProgress old copy}, and lets the candidate check this node. */
    @Override
    public Message handlePreVoteRequest(RequestVoteRequest request) {
        Message answer = preVote(request);
        if (!(answer instanceof RequestVoteResponse response)) {
            return answer;
        }
        boolean isOldCopy = progress.isOldCopy(request.getServerId(), request.getLastLogIndex());
        return PreVoteFields.add(response, log.lastIndex(), isOldCopy);
    }

    /**
     * Also grants the pre-vote to an unknown candidate with a newer log, if no leader is known. That log may have
     * members that this node has not heard of (Ongaro, "Consensus: Bridging Theory and Practice", section 4.1). A
     * pre-vote binds nobody: the vote itself follows JRaft's rules.
     *
     * <p>A leader grants none, unless it is handing over. JRaft's does if one follower has been silent for an election
     * timeout, so that follower could depose it after a pause.
     */
    private Message preVote(RequestVoteRequest request) {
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
