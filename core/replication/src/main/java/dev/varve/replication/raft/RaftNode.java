package dev.varve.replication.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.conf.ConfigurationEntry;
import com.alipay.sofa.jraft.core.ReplicatorType;
import com.alipay.sofa.jraft.core.State;
import com.alipay.sofa.jraft.entity.EnumOutter.ReadOnlyType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesResponse;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexResponse;
import com.alipay.sofa.jraft.rpc.RpcResponseClosure;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.util.RpcFactoryHelper;
import com.google.protobuf.Message;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.VoteFile;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * JRaft's node, with our corrections of reads, appends and transfers. Each is described at its method. Those of votes
 * are in {@link VotingNode}. Thread-safe.
 */
final class RaftNode extends VotingNode {

    /** A follower takes no further entries while those in JRaft's memory exceed this part of the heap. */
    private static final int UNAPPLIED_DIVISOR = 16;

    /** The same for its large entries that wait for the disk. It is above one value, so that two can overlap. */
    private static final int UNWRITTEN_DIVISOR = 6;

    /** While JRaft's memory is full, any larger entry gets a stand-in. */
    private static final int SMALL_BYTES_MAX = 256;

    private final EntryMemory.Part memory;
    private final LargeEntries largeEntries;
    private final UnaryOperator<LogManager> replicatedLog;
    private final long heapBytes;
    private final ReadLease lease;

    /** Gets the sender and the term of each message with entries, and of each heartbeat. */
    private final ObjLongConsumer<String> onLeader;

    RaftNode(
            String group,
            PeerId self,
            Log log,
            VoteFile vote,
            Ticker ticker,
            EntryMemory.Part memory,
            LargeEntries largeEntries,
            UnaryOperator<LogManager> replicatedLog,
            long heapBytes,
            ReadLease lease,
            ObjLongConsumer<String> onLeader,
            ElectionHaste haste,
            KnownProgress progress,
            ReplicaOptions usual) {
        super(group, self, log, vote, ticker, haste, progress, usual);
        this.memory = memory;
        this.largeEntries = largeEntries;
        this.replicatedLog = replicatedLog;
        this.heapBytes = heapBytes;
        this.lease = lease;
        this.onLeader = onLeader;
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
        internals.stopReadScanner();
        writeLock.lock();
        try {
            if (getNodeState() == State.STATE_FOLLOWER) {
                internals.setCommitIndex(getLastAppliedLogIndex());
            }
            return true;
        } finally {
            writeLock.unlock();
        }
    }

    /**
     * Lets a leader whose transfer has failed send entries to all members again. When a transfer begins, JRaft forgets
     * the members that it has not reached in this term ({@code clearFailureReplicators}). They would get nothing until
     * the next election. May wait for the lock of the node, but not for a connection.
     */
    void restoreReplicators() {
        ReplicatorGroup replicators = internals.replicators();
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
     * ends after half a round.
     *
     * <p>The successor stands for election when it gets the request, however late that is. So the lease ends first.
     */
    @Override
    public Status transferLeadershipTo(PeerId successor) {
        writeLock.lock();
        try {
            long end = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(usual.roundMillis() / 2);
            while (mayTransfer() && hasEntriesInFlight() && end - ticker.nanos() > 0) {
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
            }
            long former = lease.forfeit(vote.term());
            Status status = super.transferLeadershipTo(successor);
            if (getNodeState() != State.STATE_TRANSFERRING) {
                var _ = lease.forfeit(former); // No request was sent.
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
            ConfigurationEntry members = internals.members();
            boolean leads = getNodeState() == State.STATE_LEADER;
            if (leads && !(members.isStable() && members.getConf().contains(getServerId()))) {
                done.run(new Status(RaftError.EAGAIN, "the voters are being changed"));
            } else if (leads && members.getConf().size() == 1 && hasOlderUncommittedEntries()) {
                done.run(new Status(RaftError.EAGAIN, "the new leader has not committed an entry yet"));
            } else if (request.getReadOnlyOptions() == ReadOnlyType.READ_ONLY_LEASE_BASED && (!leads || hasLease())) {
                super.handleReadIndexRequest(request, done);
            } else {
                ReadIndexRequest round = request.toBuilder()
                        .setReadOnlyOptions(ReadOnlyType.READ_ONLY_SAFE)
                        .build();
                super.handleReadIndexRequest(round, leads ? renewingLease(done) : done);
            }
        } finally {
            readLock.unlock();
        }
    }

    /** Lets the success of a round renew the lease. Called before the round begins. */
    private RpcResponseClosure<ReadIndexResponse> renewingLease(RpcResponseClosure<ReadIndexResponse> done) {
        long term = vote.term();
        long begin = ticker.nanos();
        return new RpcResponseClosure<>() {
            @Override
            public void setResponse(ReadIndexResponse response) {
                if (response.getSuccess()) {
                    lease.confirmed(term, begin);
                }
                done.setResponse(response);
            }

            @Override
            public void run(Status status) {
                done.run(status);
            }
        };
    }

    /** A leader leaves its state, or saves a newer term, before it helps to elect another one. Never blocks. */
    private boolean hasLease() {
        return lease.holds(vote.term()) && getNodeState() == State.STATE_LEADER;
    }

    /** Returns whether this node leads by its lease, and has applied all that is committed. Never blocks. */
    boolean isCurrentByLease() {
        return hasLease() && internals.commitIndex() <= internals.applier().getLastAppliedIndex();
    }

    /** Returns the lock of the node, for {@link Shortcuts}. */
    Lock lock(boolean exclusive) {
        return exclusive ? writeLock : readLock;
    }

    private boolean hasOlderUncommittedEntries() {
        long term = internals.log().getTerm(getLastCommittedIndex() + 1); // 0 if there is no such entry.
        return term != 0 && term != vote.term();
    }

    /** JRaft refuses a transfer during a change of members. Applying that change also needs the write lock. */
    private boolean mayTransfer() {
        return getNodeState() == State.STATE_LEADER && !internals.isChangingMembers();
    }

    private boolean hasEntriesInFlight() {
        return getLastAppliedLogIndex() < internals.log().getLastLogIndex();
    }

    @Override
    public @Nullable Message handleAppendEntriesRequest(AppendEntriesRequest request, RpcRequestClosure done) {
        heardLeader(request.getTerm());
        onLeader.accept(request.getServerId(), request.getTerm());
        boolean isFull = request.getEntriesCount() > 0 && isFull();
        if (isFull && drains()) {
            return busy();
        }
        IncomingEntries.check(request);
        int keptBytesMax = isFull ? SMALL_BYTES_MAX : LargeEntries.BYTES_MIN;
        if (request.getData().size() <= keptBytesMax) {
            return append(request, done);
        } else if (largeEntries.unwrittenBytes() > heapBytes / UNWRITTEN_DIVISOR) {
            return busy();
        }
        IncomingEntries entries = new IncomingEntries(request, keptBytesMax, largeEntries, done);
        Message answer = append(entries.request(), entries);
        if (answer != null) {
            entries.end();
        }
        return answer;
    }

    /** Gives the replicators their view of the log. The only voter starts them within {@link #init}. */
    @Override
    boolean voteForItself(BooleanSupplier save) {
        internals.setReplicatedLog(replicatedLog.apply(internals.log()));
        return super.voteForItself(save);
    }

    private @Nullable Message append(AppendEntriesRequest request, RpcRequestClosure done) {
        enterDurably(request.getTerm());
        return super.handleAppendEntriesRequest(request, done);
    }

    /** JRaft answers the same at its own limit. The leader sends the entries again. */
    private static Message busy() {
        return RpcFactoryHelper.responseFactory()
                .newResponse(
                        AppendEntriesResponse.getDefaultInstance(),
                        RaftError.EBUSY,
                        "the node's memory for entries is full");
    }

    /** JRaft's own limit is higher, since it also refuses the entries that a commit needs. */
    private boolean isFull() {
        long bytesMax = Math.min(getRaftOptions().getMaxLogsInMemoryBytes(), heapBytes / UNAPPLIED_DIVISOR);
        return unappliedBytes() > bytesMax || memory.exceeds(bytesMax);
    }

    /**
     * Returns whether entries in memory wait for this node's disk, or are committed and wait to be applied. Any others
     * may need further entries before they can be committed, so these must not be refused.
     */
    private boolean drains() {
        try {
            return internals.log().getLastLogIndex() > log.durableIndex()
                    || getLastCommittedIndex() > getLastAppliedLogIndex();
        } catch (IllegalStateException e) { // JRaft has no indexes once it stops.
            return false;
        }
    }

    /** Returns the size of the entries that JRaft holds until they are durable and applied. Needs {@link #init}. */
    long unappliedBytes() {
        return internals.entryBytes();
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
}
