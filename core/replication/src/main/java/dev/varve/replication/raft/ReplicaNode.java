package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.entity.EnumOutter;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.entity.Task;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.option.NodeOptions;
import com.alipay.sofa.jraft.rpc.ProtobufMsgFactory;
import com.alipay.sofa.jraft.rpc.RaftServerService;
import com.alipay.sofa.jraft.rpc.RpcRequestClosure;
import com.alipay.sofa.jraft.rpc.RpcRequests.ReadIndexRequest;
import com.alipay.sofa.jraft.rpc.RpcRequests.TimeoutNowRequest;
import com.alipay.sofa.jraft.rpc.impl.PingRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.AppendEntriesRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.InstallSnapshotRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.ReadIndexRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.RequestVoteRequestProcessor;
import com.alipay.sofa.jraft.rpc.impl.core.TimeoutNowRequestProcessor;
import com.alipay.sofa.jraft.storage.LogManager;
import com.alipay.sofa.jraft.util.ThreadPoolMetricRegistry;
import com.alipay.sofa.jraft.util.ThreadPoolsFactory;
import com.google.protobuf.Message;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.Shortcut;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.LostRevisions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.VoteFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One member of a Raft group. It votes, replicates the log, and applies committed entries to its store.
 *
 * <p>A proposal carries the term in which the node led when the proposal was made. JRaft drops it if the term has
 * changed, so no write that was decided on old state enters the log. A node proposes only after applying all entries of
 * earlier terms.
 *
 * <p>Owns its transport and its store. Thread-safe.
 */
public final class ReplicaNode implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaNode.class);
    private static final int STOP_SECONDS = 10;

    /** Interval of the checks whether the disk fills up, and whether elections fail to produce a leader. */
    static final int LOOK_MILLIS = 500;

    /** Grace period in which truncated entries stay readable, for readers that JRaft had already sent there. */
    private static final int TRUNCATED_MILLIS = 1000;

    /** With less memory for recent entries, dropping them waits for the next check. So it costs most writes nothing. */
    private static final long TRIMMED_BYTES_MIN = 32 << 10;

    /** Pause between two requests for pre-votes, while the other members of a new group are still starting. */
    private static final int STAND_MILLIS = 20;

    static {
        // JRaft's pools keep up to 256 buffers of up to 4 MiB in each thread that creates messages. Each pooled object
        // also refers to its thread. A virtual thread that has ended would so keep its task, and the value in that.
        System.getProperties().putIfAbsent("jraft.recyclers.maxCapacityPerThread", "0");
    }

    private final ReplicaOptions options;
    private final RaftTransport transport;
    private final Environment environment;
    private final Store store;
    private final StateMachine state;
    private final VoteFile vote;
    private final Listener listener;
    private final LogMembers members;
    private final EntryMemory.Part memory;
    private final LargeEntries largeEntries;
    private final VarveLogStorage storage;
    private final AppendEntriesRequestProcessor appends = new AppendEntriesRequestProcessor(null);
    private final PeerId self;
    private final RaftNode node;
    private final GroupChanges changes;
    private final ElectionHaste haste;
    private final Shortcuts shortcuts;
    private final ReadIndex reads;
    private final CommitNotices notices;
    private final Votes votes = new Votes(this::onPool);
    private final AtomicBoolean closed = new AtomicBoolean();

    /** Allows one such task. It may wait for a slow fsync, and all replicas share the threads of its pool. */
    private final AtomicBoolean restartsTimer = new AtomicBoolean();

    private final LogTruncation truncation;
    private final KnownLeader leader;
    private final ReplicaStateMachine applier;
    private final LeaderGap gap;
    private final KnownProgress progress;

    /** The term in which this node leads, or 0. */
    private volatile long leadingTerm;

    /** Held while an entry gets its time and is proposed, so that times ascend in the log. */
    private final ReentrantLock stamping = new ReentrantLock();

    /** The time of the last entry that was proposed, or that the log had when this node began to lead. */
    private volatile long stampedMicros;

    private volatile LongSupplier revisionClock = () -> 0;

    /** How many parts of a large write were proposed since the last other entry. Guarded by {@link #stamping}. */
    private int proposedParts;

    private volatile @Nullable Throwable failure;

    /** True if the node founded its group, or if its log had the entry that made it a member when it started. */
    private volatile boolean startedAsMember;

    /** The term of the last election that a leader has asked this node to begin. */
    private volatile long handedOverTerm;

    /** True from such a request until another node leads, or this one has led. The election may take several terms. */
    private volatile boolean takesOver;

    /** Receives the events of a member, one call after the other. Must not block. */
    public interface Listener {

        /**
         * The node leads in this term, and has applied all entries of earlier terms. Called again for the same term if
         * a transfer of leadership failed; then entries of this term may still be in flight.
         */
        void leading(long term);

        /** The node has lost leadership. */
        void following();

        /** A node, perhaps this one, has become leader. */
        void leader(String node);

        /** The members, by their {@linkplain Store#nodeId ids}, as far as known: now, and after each change. */
        void members(RaftConfiguration members);

        /** Entries have been applied. */
        void applied();

        /** The leader no longer has the entries that this node needs. Called repeatedly while this is so. */
        void behind();

        /**
         * The store is halted at a {@linkplain StateMachine#pendingSplit split}, and must link its child. May block.
         * After a failure for lack of space it is called again.
         */
        default void split() throws IOException {
            throw new IOException("this member cannot link the child of a split");
        }

        /** The node has failed and must be restarted. */
        void failed(Throwable cause);
    }

    /**
     * Receives the outcome of a proposed entry, once. In a sharded cluster it also sets the entry's floor and settled
     * limit.
     */
    public interface EntryCallback {

        /** Returns a revision that the writes of the entry must exceed, or 0. Called within {@link #propose}. */
        default long floor() {
            return 0;
        }

        /** Returns false if the revision is to reach only the floor, not the clock. Called within {@link #propose}. */
        default boolean followsClock() {
            return true;
        }

        /** Returns the entry's {@link RevisionFrame#settledLimit()}. Called within {@link #propose}. */
        default long settledLimit() {
            return RevisionFrame.SETTLES_NOTHING;
        }

        /**
         * The entry is committed, durable on this node, and visible. Called in the order of the log.
         *
         * @param firstRevision that of its first write; without a write, the next one of the log
         */
        void applied(long firstRevision);

        /** The entry was not acknowledged. Called in any order. */
        void failed(ProposalException failure);
    }

    private ReplicaNode(
            ReplicaOptions options,
            RaftTransport transport,
            Environment environment,
            Store store,
            VoteFile vote,
            Listener listener)
            throws IOException {
        this.options = options;
        this.transport = transport;
        this.environment = environment;
        this.store = store;
        this.state = store.state();
        this.vote = vote;
        this.listener = listener;
        this.members = new LogMembers(listener::members);
        this.gap = new LeaderGap(state);
        this.progress = new KnownProgress(environment, store.directory());
        long retentionBytes = retentionBytes(); // It may fail, so it comes before the replica takes its parts.
        this.self = RaftSettings.peer(store.nodeId());
        this.memory =
                state.resources().shared(EntryMemory.class, EntryMemory::new).join();
        this.largeEntries = new LargeEntries(environment.allocator());
        long recentBytes = RaftSettings.recentBytes(environment.heapBytes());
        this.storage = new VarveLogStorage(
                state.log(),
                () -> memory.recentBytes(recentBytes),
                largeEntries,
                members,
                this::unreadable,
                truncation -> transport.schedule(truncation, TRUNCATED_MILLIS));
        storage.neverTruncate(progress.index(store.nodeId()));
        LogRetention retention = new LogRetention(
                retentionBytes,
                state.log(),
                state.lastCheckpoint().appliedIndex(),
                state.resources().shared(LogRetention.Logs.class, LogRetention.Logs::new));
        ReadLease lease = new ReadLease(ElectionHaste.leastMillis(options.roundMillis()), environment.ticker());
        this.haste = new ElectionHaste(options.electionMillis(), options.roundMillis(), vote.term(), this::setTimers);
        this.node = new RaftNode(
                RaftSettings.group(options.identity().cluster(), transport.shard()),
                self,
                state.log(),
                vote,
                environment.ticker(),
                memory,
                largeEntries,
                log -> ReplicatedLog.of(log, storage::tryLoad, largeEntries, this::retryLater),
                environment.heapBytes(),
                lease,
                this::sawLeader,
                haste,
                progress,
                options);
        this.truncation = new LogTruncation(node, state, storage, retention, this::onPool, transport);
        this.leader = new KnownLeader(
                () -> node.getLeaderId() != null,
                task -> transport.schedule(() -> onPool(task), options.electionMillis()));
        this.applier = new ReplicaStateMachine(store, storage, members, leader, new Events());
        this.shortcuts = new Shortcuts(node, storage::knowsTerm);
        this.notices = new CommitNotices(shortcuts::lastIndex, shortcuts::followers, transport::schedule);
        this.changes = new GroupChanges(node, state.log());
        this.reads = new ReadIndex(node, shortcuts, this::onPool);
    }

    /**
     * Starts a member.
     *
     * @param transport the network with the same identity; owned by the node from now on, even if the start fails
     * @param environment file system and clocks; the first leader of a new group takes the time from the wall clock
     * @param store the store of the member; owned like the transport
     * @throws IOException if the files cannot be opened, the vote is missing, or JRaft refuses them
     */
    public static ReplicaNode start(
            ReplicaOptions options, RaftTransport transport, Environment environment, Store store, Listener listener)
            throws IOException {
        ProtobufMsgFactory.load();
        List<Closeable> opened = new ArrayList<>(List.of(transport::close, store::close));
        try {
            VoteFile vote = VoteFile.open(
                    environment.files(),
                    store.directory(),
                    store.state().manifestState().voteStoreId());
            opened.add(vote);
            ReplicaNode replica = new ReplicaNode(options, transport, environment, store, vote, listener);
            opened = List.of(replica::kill);
            replica.begin();
            return replica;
        } catch (IOException | RuntimeException | Error e) {
            for (Closeable each : opened.reversed()) {
                closeQuietly(each);
            }
            throw e;
        }
    }

    private long retentionBytes() throws IOException {
        return options.logRetentionBytes() == ReplicaOptions.RETENTION_BY_DISK
                ? LogRetention.byDisk(environment.files().usableBytes(store.directory()), state.log())
                : options.logRetentionBytes();
    }

    private void begin() throws IOException {
        RaftAddresses.add(self.getEndpoint());
        registerProcessors();
        transport.onDisconnect(this::disconnected);
        transport.borrowFrom(largeEntries);
        NodeOptions settings = RaftSettings.of(
                options,
                new RaftParts(
                        transport,
                        storage,
                        vote,
                        truncation::checkpoint,
                        listener::behind,
                        environment.heapBytes(),
                        memory),
                applier,
                founders());
        if (!node.init(settings)) {
            throw new IOException(
                    "node '" + options.identity().node() + "' cannot join its Raft group; see the log for the reason",
                    storage.failure());
        }
        if (members.include(store.nodeId(), Long.MAX_VALUE)) {
            startedAsMember = true;
        }
        memory.countUnapplied(node::unappliedBytes);
        state.scrubber().add(vote.name(), vote::verify);
        haste.look(leader.name() != null, vote.term());
        transport.repeat(closed::get, LOOK_MILLIS, this::look);
        transport.take(shortcuts);
        if (transport.shard() != 0) { // The heartbeats of all shards then share one send to each node.
            int tickMillis = Math.max(1, options.roundMillis() / RaftSettings.SHARD_HEARTBEATS);
            transport.repeat(closed::get, tickMillis, shortcuts::sendHeartbeats);
        }
    }

    /** Checks the store, disk space and elections. */
    private void look() {
        IOException broken = state.failure();
        if (broken != null) { // JRaft would learn of it only by an append, and a leader refuses writes before that.
            fail("the store accepts no writes", broken);
        }
        haste.look(leader.name() != null, vote.term());
        if (node.isLeaderless() && restartsTimer.compareAndSet(false, true)) {
            try {
                onPool(this::restartElectionTimer);
            } catch (RejectedExecutionException _) {
                restartsTimer.set(false); // The next look tries again.
            }
        }
        progress.applied(store.nodeId(), state.appliedIndex());
        if (progress.isSaveDue()) {
            onPool(progress::save);
        }
        truncation.look();
        memory.look();
        largeEntries.look();
        trimRecent();
    }

    private void restartElectionTimer() {
        try {
            node.restartElectionTimer();
        } finally {
            restartsTimer.set(false);
        }
    }

    /** Drops the entries from memory that this node has applied, and that its connected followers have. */
    private void trimRecent() {
        storage.trimRecent(Math.min(state.appliedIndex(), node.internals.replicatedIndex()));
    }

    /** For tests. */
    VarveLogStorage storage() {
        return storage;
    }

    private static void closeQuietly(Closeable each) {
        try {
            each.close();
        } catch (IOException | StoreException e) {
            logger.warn("cannot close a file or connection", e);
        }
    }

    private void unreadable(Exception cause) {
        fail("the log cannot be read", cause);
    }

    /** Fails the node, so that another one leads. Not on this thread, which may hold locks of JRaft. */
    private void fail(String what, Exception cause) {
        if (failure != null || closed.get()) {
            return;
        }
        failure = cause;
        if (cause instanceof CorruptionException damage) {
            state.damages().met(damage);
        }
        RaftException error = new RaftException(EnumOutter.ErrorType.ERROR_TYPE_LOG);
        error.getStatus().setError(RaftError.EIO, "%s: %s", what, cause);
        onPool(() -> node.onError(error));
    }

    /** Called when a peer's connection to this node has closed. */
    private void disconnected(String peer) {
        if (peer.equals(leader.name()) && leadingTerm == 0 && haste.leaderGone()) {
            transport.schedule(haste::calm, 2L * options.roundMillis());
        }
    }

    private void sawLeader(String member, long term) {
        environment.witness().leads(options.identity().cluster(), transport.shard(), term, member);
    }

    private void setTimers() {
        if (!closed.get()) {
            onPool(node::setTimers);
        }
    }

    private void retryLater(Runnable task) {
        transport.schedule(() -> onPool(task), ReplicatedLog.RETRY_MILLIS);
    }

    private void onPool(Runnable task) {
        var _ = ThreadPoolsFactory.runInThread(options.identity().cluster(), task);
    }

    private void registerProcessors() {
        transport.handle(appends);
        transport.handle(new RequestVoteRequestProcessor(votes));
        transport.handle(new TimeoutNowRequestProcessor(votes) {
            @Override
            public Message processRequest0(
                    RaftServerService service, TimeoutNowRequest request, RpcRequestClosure done) {
                if (request.getTerm() >= vote.term()) { // JRaft refuses a late request.
                    handedOverTerm = request.getTerm() + 1;
                    takesOver = true;
                }
                return super.processRequest0(service, request, done);
            }
        });
        transport.handle(new ReadIndexRequestProcessor(null) {
            @Override
            public @Nullable Message processRequest0(
                    RaftServerService service, ReadIndexRequest request, RpcRequestClosure done) {
                if (request.getReadOnlyOptions() == EnumOutter.ReadOnlyType.READ_ONLY_LEASE_BASED) {
                    notices.hurry(); // No round tells the follower of the commit.
                }
                return super.processRequest0(service, request, done);
            }
        });
        transport.handle(new InstallSnapshotRequestProcessor(null));
        transport.handle(new PingRequestProcessor(Runnable::run));
    }

    /**
     * Stands for election without waiting for a timeout, for a group that has never had a leader. It asks again and
     * again for pre-votes, which raise no term, until there is a leader or the timers of all members have had their
     * turn.
     */
    public void standForElection() {
        stand(2 * options.roundMillis() / STAND_MILLIS);
    }

    private void stand(int attempts) {
        if (attempts > 0 && !closed.get() && leader.name() == null) {
            onPool(() -> {
                node.stand();
                transport.schedule(() -> stand(attempts - 1), STAND_MILLIS);
            });
        }
    }

    /** Returns whether the last leader before a term asked this node to take over. */
    public boolean wasHandedOver(long term) {
        return handedOverTerm == term || (takesOver && handedOverTerm < term);
    }

    /** Returns the founders, used only while the log is empty. A store that founds a group has voted for itself. */
    private List<String> founders() {
        boolean begins = options.founders().isEmpty() && store.nodeId().equals(vote.votedFor());
        startedAsMember = begins; // It leads or has stood for election, so it is no new member.
        return begins ? List.of(store.nodeId()) : options.founders();
    }

    /** Receives JRaft's events about this node. */
    private final class Events implements ReplicaStateMachine.Listener {

        /** The last term in which this node led. It continues if a transfer of leadership failed. */
        private long lastTerm;

        @Override
        public void leading(long term) {
            sawLeader(self.toString(), term);
            if (lastTerm != term) {
                lastTerm = term;
                if (state.log().state().timeMicros() == 0) { // The group is new.
                    state.log().clock().logged(environment.wallMicros());
                }
                state.log().clock().follow();
                state.log().clock().lead();
                stampedMicros = state.log().state().timeMicros();
            } else {
                onPool(node::restoreReplicators);
            }
            haste.led();
            String name = options.identity().node();
            leader.set(name);
            gap.leads();
            leadingTerm = term;
            listener.leader(name);
            listener.leading(term);
        }

        @Override
        public void following() {
            if (leadingTerm != 0) {
                leadingTerm = 0;
                takesOver = false;
                listener.following();
            }
        }

        @Override
        public void leader(String name) {
            takesOver = false;
            state.log().clock().follow();
            haste.led();
            listener.leader(name);
        }

        @Override
        public void applies(LogEntry entry) {
            if (gap.followsEntries() && leader.name() != null && entry.term() == vote.term()) {
                gap.applies(entry);
            }
            // Only the founder's log spells the name of a former single server without a number: see Configurations.
            ByteBuffer frames = entry.type() == RecordType.WRITES ? entry.payload() : ByteBuffer.allocate(0);
            environment
                    .witness()
                    .applies(
                            options.identity().cluster(),
                            transport.shard(),
                            vote.epoch(),
                            entry.index(),
                            entry.term(),
                            frames);
        }

        @Override
        public void applied(long bytes) {
            if (leadingTerm != 0) {
                notices.committed(state.appliedIndex());
            }
            listener.applied();
            truncation.applied(bytes);
            if (storage.recentBytes() >= TRIMMED_BYTES_MIN) {
                trimRecent();
            }
        }

        @Override
        public void split() throws IOException {
            listener.split();
        }

        @Override
        public void failed(Throwable cause) {
            // JRaft's error names only the part that has failed.
            Throwable ofStore = state.failure() != null ? state.failure() : storage.failure();
            Throwable reason = ofStore == null ? cause : ofStore;
            failure = failure == null ? reason : failure;
            listener.failed(failure);
        }
    }

    /**
     * Proposes one entry. Never blocks, and never runs the callback itself. Entries are logged in the order of the
     * calls.
     *
     * @param term the term in which this node leads and the writes were decided; in any other term the entry is refused
     * @param writes the frames of one client write each, or one record of {@link WriteParts}. The node takes over
     *     their arrays. A commit must be proposed only when all its parts are applied
     */
    public void propose(long term, List<ByteBuffer> writes, EntryCallback callback) {
        ClientProposal proposal = new ClientProposal(callback, this::leader);
        if (term == 0 || term != leadingTerm || closed.get()) {
            onPool(() -> proposal.refuse(ProposalException.Outcome.NOT_LEADER, "this node does not lead"));
            return;
        }
        stamping.lock();
        try {
            int part = writes.isEmpty() ? WriteParts.NONE : WriteParts.numberOf(writes.getFirst());
            int committed = writes.isEmpty() ? WriteParts.NONE : WriteParts.committedBy(writes.getFirst());
            if (committed != WriteParts.NONE && committed != proposedParts) {
                onPool(() -> proposal.refuse(
                        ProposalException.Outcome.OVERLOADED, "another entry came between the parts of the write"));
                return;
            }
            proposedParts = part == 0 || part == proposedParts ? part + 1 : 0;
            FrameEncoder jump = new FrameEncoder(0);
            // A part may become void. So it cannot log a jump of the clock, and keeps the time of the entry before it.
            long time = part == WriteParts.NONE ? state.log().clock().stamp(jump, writes.isEmpty()) : stampedMicros;
            time = Math.max(time, stampedMicros); // The clock may have slowed down while it was being read.
            stampedMicros = time;
            if (jump.frames() > 0) {
                proposal.whenApplied(state.log().clock()::jumpLogged);
            }
            long floor = callback.floor();
            RevisionFrame stamp = part == WriteParts.NONE && (floor > 0 || state.isSharded())
                    ? new RevisionFrame(
                            Math.max(
                                    callback.followsClock() ? Math.max(time, revisionClock.getAsLong()) : 0, floor + 1),
                            callback.settledLimit())
                    : null;
            if (part == WriteParts.NONE) {
                stamp = gap.stamp(term, time, stamp, jump, !writes.isEmpty());
            }
            ByteBuffer data = RaftEntries.takeOver(time, stamp, writes, jump.payload());
            Task task =
                    new Task(data.limit() > LargeEntries.BYTES_MIN ? standIn(data, proposal) : data, proposal, term);
            if (!shortcuts.tryPropose(task)) {
                node.apply(task);
            }
        } catch (IllegalStateException e) {
            // JRaft is stopping, and fails the proposal itself.
            logger.debug("a proposal arrived while the node was stopping", e);
        } finally {
            stamping.unlock();
        }
    }

    /** Lets the revisions of a shard follow a clock, in microseconds, wherever that is ahead of their cluster time. */
    public void stampBy(LongSupplier clock) {
        revisionClock = clock;
    }

    /**
     * Lets the leader of a shard skip the revisions before the start of its node.
     *
     * @param due returns that gap, or null if none is due. It is called for each entry, and must be quick
     */
    public void skipAtStart(Supplier<@Nullable RevisionGap> due) {
        gap.skipAtStart(due);
    }

    private ByteBuffer standIn(ByteBuffer data, ClientProposal proposal) {
        StandIn standIn = largeEntries.add(data);
        proposal.whenFailed(() -> onPool(() -> {
            if (largeEntries.isUnwritten(standIn)) {
                afterQueuedEntries(() -> largeEntries.ended(standIn));
            }
        }));
        return standIn.encode();
    }

    /** Runs a task once the entries in the queue of the disk are written. No thread waits for that. */
    private void afterQueuedEntries(Runnable task) {
        node.internals.log().appendEntries(new ArrayList<>(), new LogManager.StableClosure() {
            @Override
            public void run(Status status) {
                task.run();
            }
        });
    }

    /** Proposes an entry that holds only the time. It makes the parts of an open large write void. */
    public void logTime(long term) {
        propose(term, List.of(), new EntryCallback() {
            @Override
            public void applied(long firstRevision) {}

            @Override
            public void failed(ProposalException failure) {
                // The next entry has the time, too.
            }
        });
    }

    /** Returns whether this is a recovered shard that does not know yet which revisions it has lost. Never blocks. */
    public boolean awaitsGap() {
        return LostRevisions.awaitGap(state, vote.epoch());
    }

    /** See {@link ReadIndex#await}. */
    public void readIndex(boolean lease, Consumer<@Nullable String> callback) {
        reads.await(lease, callback);
    }

    /** See {@link RaftNode#isCurrentByLease}. */
    public boolean isCurrentByLease() {
        return leadingTerm != 0 && node.isCurrentByLease();
    }

    /** Returns the changes of members and leader that this node can make while it leads. */
    public GroupChanges changes() {
        return changes;
    }

    /** See {@link ReplicaOptions}. */
    public int electionMillis() {
        return options.electionMillis();
    }

    /** Returns the store's state. For reads only. */
    public StateMachine state() {
        return state;
    }

    /** Returns the term in which this node leads and accepts proposals, or 0 if it does not lead. */
    public long leadingTerm() {
        return leadingTerm;
    }

    /**
     * Returns whether this node does not lead and is blocked by a full disk. Until there is space, it applies nothing,
     * and does not notice a new leader or its own loss of leadership.
     */
    public boolean waitsForSpace() {
        return (storage.waitsForSpace() || applier.waitsForSpace()) && (leadingTerm == 0 || !node.isLeader(false));
    }

    /** Returns the name of the leader as far as this node knows, or null. */
    public @Nullable String leader() {
        return leader.name();
    }

    /** Returns the role, the term, and the progress of this node. */
    public MemberStatus status() {
        MemberStatus.Role role = failure != null
                ? MemberStatus.Role.FAILED
                : switch (node.getNodeState()) {
                    case STATE_LEADER, STATE_TRANSFERRING -> MemberStatus.Role.LEADER;
                    case STATE_CANDIDATE -> MemberStatus.Role.CANDIDATE;
                    case STATE_FOLLOWER, STATE_UNINITIALIZED, STATE_SHUTTING, STATE_SHUTDOWN, STATE_END ->
                        MemberStatus.Role.FOLLOWER;
                    case STATE_ERROR -> MemberStatus.Role.FAILED;
                };
        try {
            return new MemberStatus(role, vote.term(), node.getLastCommittedIndex(), node.getLastAppliedLogIndex());
        } catch (IllegalStateException e) { // JRaft has no indexes once it stops.
            return new MemberStatus(role, vote.term(), state.appliedIndex(), state.appliedIndex());
        }
    }

    /**
     * Returns the last applied entry. The store's index can be lower, because it passes the entry of an election only
     * with the next write. Never blocks.
     */
    public long appliedIndex() {
        return Math.max(state.appliedIndex(), node.internals.applier().getLastAppliedIndex());
    }

    /** Returns the epoch of this node's term. Never blocks. */
    public int epoch() {
        return vote.epoch();
    }

    /**
     * Returns whether this node has entries, but has never seen the given epoch of its group. Its log may then differ
     * from the group's, also in committed entries. Never blocks.
     */
    public boolean isOutdatedBy(int epoch) {
        return state.log().lastIndex() > 0 && epoch() < epoch; // A new member gets the term before any entry.
    }

    /** Returns whether the node was a member when it started, or has applied the entry that made it one. */
    public boolean hasJoined() {
        return startedAsMember || members.include(store.nodeId(), status().appliedIndex());
    }

    /** Returns why the node has failed and must be restarted, or null. */
    public @Nullable Throwable failure() {
        return failure;
    }

    /** Returns how far the members are known to have come. The caller adds what they report. */
    public KnownProgress progress() {
        return progress;
    }

    /** Returns what decides how much of the log is kept. */
    public LogTruncation truncation() {
        return truncation;
    }

    /** See {@link LogTruncation#flush}. */
    public CompletableFuture<Void> flush() {
        return truncation.flush();
    }

    /** Transfers leadership to another member if this node leads, and stops. */
    @Override
    public void close() {
        stop(false);
    }

    /** Stops without notifying the other members, as if the process had died. */
    void kill() {
        stop(true);
    }

    private void stop(boolean silently) {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        leadingTerm = 0;
        transport.take(Shortcut.NONE);
        truncation.close();
        memory.close();
        if (silently) {
            transport.close();
            storage.shutdown();
        } else {
            // Committed entries may still wait for this node's disk. They are applied before JRaft has stopped.
            storage.stopWaitingForSpace();
        }
        try {
            CompletableFuture<Void> stopped = new CompletableFuture<>();
            // On a JRaft thread: JRaft may never finish its shutdown, and the files must be closed even then.
            var _ = ThreadPoolsFactory.runInThread(options.identity().cluster(), () -> {
                node.shutdown(status -> stopped.complete(null));
            });
            stopped.get(STOP_SECONDS, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (ExecutionException | TimeoutException e) {
            logger.error("JRaft did not stop in {} s", STOP_SECONDS, e);
        }
        storage.shutdown();
        largeEntries.close();
        appends.destroy();
        RaftAddresses.remove(self.getEndpoint());
        forgetTimers();
        transport.close();
        votes.cancel();
        progress.applied(store.nodeId(), state.appliedIndex());
        progress.close(!silently && state.failure() == null);
        closeQuietly(vote);
        closeQuietly(store::close);
    }

    /** JRaft measures each timer of a node in a static registry, and would keep up to 200 KB there for good. */
    private void forgetTimers() {
        String id = node.getNodeId().toString();
        ThreadPoolMetricRegistry.metricRegistry().removeMatching((name, _) -> name.endsWith(id));
    }
}
