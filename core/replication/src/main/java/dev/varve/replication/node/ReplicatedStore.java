package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.AppliedQuestions;
import dev.varve.replication.group.FollowerDebts;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.group.RaftProposer;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.LogSpace;
import dev.varve.replication.members.MemberRegister;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.ReplicaOptions;
import dev.varve.replication.raft.Transfers;
import dev.varve.replication.repair.FallbackKeys;
import dev.varve.replication.repair.PeerRows;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.repair.ReplicaRepair;
import dev.varve.replication.repair.RevisionWaits;
import dev.varve.replication.repair.SharedSnapshots;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.replication.transfer.CatchUps;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transfer.StateSender;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.SequencerStats;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replica of one Raft group on a node: a store, its member of the group, and the transfer and repair of its files.
 * {@link GroupRequests} has the writes and reads that all nodes share, {@link GroupPeers} the members and the leader.
 * The subclasses add what only the root or only a shard has. Its {@link ReplicaLoop} replaces it as a whole.
 * Thread-safe.
 */
public abstract class ReplicatedStore implements ShardReplica {

    private static final Logger logger = LoggerFactory.getLogger(ReplicatedStore.class);

    /** Space in a frame beside the largest write. */
    private static final int FRAME_MARGIN_BYTES = 8 << 20;

    /** Each node accepts the messages of any options, so that a restart with less memory cannot stop its log. */
    static final int FRAME_BYTES_MAX = 2 * StoreOptions.VALUE_BYTES_BOUND + FRAME_MARGIN_BYTES;

    /** Entries that are not applied or not durable may take this part of a small memory budget. */
    private static final int LOG_MEMORY_DIVISOR = 8;

    private final NodeParts node;
    private final ReplicaListeners listeners;
    private final ReplicaLoop<?> loop;
    private final Store store;
    private final RaftTransport transport;
    private final Role role;
    private final Events events = new Events();
    private final ReplicaHolds holds = new ReplicaHolds();
    private final ChildLink link;
    private final RevisionWaits revisions;
    private final AppliedQuestions applied;
    private final ReplicaNode raft;
    private final ByteRate catchUpRate;
    private final StateSender sender;
    private final StateFetcher fetcher;
    private final GroupPeers peers;
    private final GroupRequests requests;
    private final Supplier<Users> rootUsers;
    private final HostedGroups.Follower follower;
    private final PeerRows peerRows;
    private final SharedSnapshots snapshots;
    private final ReplicaRepair repair;

    /** Why this replica accepts no more requests, or null. */
    private volatile @Nullable String retirement;

    private volatile boolean closed;

    /**
     * The values that the common parts need from a subclass during their construction.
     *
     * @param users returns the users whose rights count
     * @param usersRevision returns the revision of the root up to which this node has them
     * @param http returns the node's address for clients; empty if it is unknown, or of no concern to the group
     * @param hindrance returns why the replica should not lead now, or empty
     */
    public record Role(
            Supplier<Users> users, LongSupplier usersRevision, Supplier<String> http, Supplier<String> hindrance) {}

    /**
     * Creates a replica, which votes and follows from now on; {@link #begin} must follow. It owns the store and the
     * transport, even if the start fails.
     *
     * @param loop replaces the replica when it has fetched a checkpoint, or has failed because of damage
     */
    protected ReplicatedStore(
            NodeParts node, NodeHost host, ReplicaLoop<?> loop, Store store, RaftTransport transport, Role role)
            throws IOException {
        ClusterOptions options = node.options();
        Environment environment = node.environment();
        Executor coldReads = node.blocking();
        int shard = transport.shard();
        this.node = node;
        this.listeners = host.listeners();
        this.loop = loop;
        this.store = store;
        this.transport = transport;
        this.role = role;
        options.profile().defineLimits(store);
        this.link = new ChildLink(store.state(), node, host, transport);
        this.revisions = new RevisionWaits(store::revision, environment.ticker(), transport::schedule);
        store.state()
                .log()
                .space()
                .prepareFor(Math.max(
                        store.options().maxBatchBytes(), store.options().maxValueBytes()));
        this.follower = host.groups().follow(store); // Before Raft applies an entry.
        this.raft = ReplicaNode.start(
                new ReplicaOptions(
                        transport.identity(),
                        List.of(),
                        options.electionMillis(),
                        options.roundMillis(),
                        Math.max(1, options.roundMillis() / 5),
                        options.logRetentionBytes(),
                        logMemoryBytes(NodeLimits.of(store).own(), environment.heapBytes())),
                transport,
                environment,
                store,
                events);
        raft.truncation().keepWhile(() -> host.groups().keepsLogOf(shard));
        this.catchUpRate = node.resources()
                .shared(ByteRate.class, () -> new ByteRate(environment.ticker(), options.catchUpBytesPerSecond()));
        this.fetcher = new StateFetcher(
                raft,
                transport,
                environment,
                store.directory(),
                () -> 2L * store.state().log().space().segmentBytes(),
                node.fetchedBytes(),
                loop::fetched);
        this.peers = new GroupPeers(node, store, transport, raft, fetcher, role, host::allowedLevel);
        CatchUps catchUps = new CatchUps(
                new KeptLog(store.state().log(), peers.space()), peers.known()::isMember, environment.ticker());
        this.sender = new StateSender(
                raft, transport, coldReads, environment.ticker(), environment.random(), catchUpRate, catchUps);
        FollowerDebts debts = new FollowerDebts(() -> peers.configuration().voters(), environment.ticker());
        transport.exchangeDebts(store.state().pacer()::reportDebt, (member, index, debt) -> {
            debts.reported(member, debt);
            catchUps.acknowledged(member, index);
        });
        this.rootUsers = role.users();
        this.requests = new GroupRequests(
                store,
                raft,
                transport,
                host.peers(),
                host.turns(),
                environment,
                2L * options.roundMillis(),
                peers::leader,
                peers.space(),
                catchUpRate,
                () -> Math.max(debts.median(), catchUps.debt()),
                role.users(),
                role.usersRevision(),
                options.profile().decoder(),
                coldReads);
        requests.onRangeDelete(options.profile().observer()::deleted);
        requests.allowValuesBy(bytes -> host.valueLimit().require(bytes));
        this.applied = new AppliedQuestions(host.peers(), transport, peers::others);
        applied.answer(revisions::await);
        this.snapshots = new SharedSnapshots(store, revisions, transport, coldReads, environment.ticker());
        this.peerRows = new PeerRows(host.peers(), transport.shard(), peers::otherVoters);
        this.repair = new ReplicaRepair(
                store, raft, transport, host.peers(), peers::otherVoters, loop::failed, environment.ticker());
    }

    /** Lets the replica take its full part. Closes it if that fails. */
    public final void begin() {
        try {
            follower.begin();
            listeners.started(this);
            events.begin();
            sender.start();
            startRole();
            peers.start();
            repair.start();
            link.start();
        } catch (RuntimeException | Error e) { // A retry needs the store.
            closeParts();
            throw e;
        }
    }

    /** Starts the regular tasks of the subclass. */
    protected abstract void startRole();

    /** Called when the members have changed. */
    protected void changed(RaftConfiguration now) {}

    /** Called when a node, perhaps this one, becomes leader. */
    protected abstract void ledBy(String leader);

    /**
     * Called once for each term in which this node leads.
     *
     * @param previous the last leader that this replica knew, or null
     */
    protected void elected(long term, @Nullable String previous) {}

    /**
     * Called when this node leads in a term, and again after a failed transfer.
     *
     * @param then to be run when it may accept writes; not if the term ends before
     */
    protected abstract void leading(long term, Runnable then);

    /** Called in each term when the sequencer runs, but takes no commands of clients yet. Must not block. */
    protected void beforeCommands() {}

    /** Stops the tasks of the subclass. */
    protected void closeRole() {}

    /** Returns the memory for entries. Those in flight must fit, or Raft would refuse some after accepting others. */
    private static long logMemoryBytes(ValueLimits limits, long heapBytes) {
        long entry = (long) limits.writeBytesMax() + FRAME_MARGIN_BYTES;
        long part = Math.min(64L << 20, heapBytes / LOG_MEMORY_DIVISOR);
        // The sequencer's budget keeps the large values in flight far below half of the heap.
        long large = Math.min(heapBytes / 2, 2L * RaftProposer.ENTRIES_IN_FLIGHT * limits.usedBytesMax());
        return Math.max(Math.max(part, large), 2 * RaftProposer.ENTRIES_IN_FLIGHT * entry);
    }

    /** Returns the size of the largest message between replicas with these limits, apart from large values. */
    static int frameBytes(StoreOptions limits) {
        return 2 * Math.max(limits.maxBatchBytes(), limits.maxValueBytes()) + FRAME_MARGIN_BYTES;
    }

    /** The log, as it is kept for nodes that catch up. */
    private record KeptLog(Log log, LogSpace space) implements CatchUps.Log {

        @Override
        public long firstIndex() {
            return log.firstIndex();
        }

        @Override
        public long lastIndex() {
            return log.lastIndex();
        }

        @Override
        public long bytesAfter(long index) {
            return space.bytesBehind(index);
        }

        @Override
        public long spareBytes() {
            return space.spareBytes();
        }
    }

    /** Receives the events of the Raft group. {@link #begin} handles those that arrive before the start ends. */
    private final class Events implements ReplicaNode.Listener {

        private volatile boolean begun;

        @GuardedBy("this")
        private @Nullable RaftConfiguration configuration;

        @GuardedBy("this")
        private long term;

        /** How often this node has begun to lead, or continued in the same term. */
        @GuardedBy("this")
        private int begins;

        @GuardedBy("this")
        private long electedTerm;

        @GuardedBy("this")
        private @Nullable String leader;

        @GuardedBy("this")
        private @Nullable String previousLeader;

        /** Handles the earlier events. Called at the end of the start. */
        synchronized void begin() {
            begun = true;
            if (configuration != null) {
                report(configuration);
            }
            if (term != 0) {
                lead(term);
            }
        }

        private void report(RaftConfiguration now) {
            peers.changed(now);
            changed(now);
        }

        /** Accepts writes once cluster time is set, if this node still leads then. */
        @GuardedBy("this")
        private void lead(long newTerm) {
            if (electedTerm != newTerm) {
                electedTerm = newTerm;
                elected(newTerm, previousLeader);
            }
            int begin = ++begins;
            ReplicatedStore.this.leading(newTerm, () -> {
                synchronized (this) {
                    if (term == newTerm && begins == begin) {
                        requests.leading(newTerm, ReplicatedStore.this::beforeCommands);
                    }
                }
            });
        }

        @Override
        public synchronized void leading(long newTerm) {
            term = newTerm;
            if (begun) {
                lead(newTerm);
            }
        }

        @Override
        public synchronized void following() {
            term = 0;
            if (begun) {
                raft.changes().transfers().stopped();
                requests.following();
            }
        }

        @Override
        public synchronized void leader(String node) {
            previousLeader = leader;
            leader = node;
            if (begun) {
                ledBy(node);
                peers.ledBy(node);
                requests.ledBy(node);
                reportTransfer(node);
            }
        }

        private void reportTransfer(String next) {
            Transfers.Transfer transfer = raft.changes().transfers().ended();
            if (transfer == null) {
                return;
            }
            boolean succeeded = transfer.hasSucceeded(node.options().node(), next);
            if (succeeded && transfer.reason().equals(Transfers.SHUTDOWN)) {
                return; // The event of the shutdown stands for all its transfers.
            } else if (!succeeded) {
                logger.warn(
                        "{}the transfer of leadership has failed, and '{}' leads. It was begun because {}",
                        transport.logPrefix(),
                        next,
                        transfer.reason());
            }
            node.options()
                    .profile()
                    .observer()
                    .transferred(shard(), transfer.successor(), transfer.reason(), next, succeeded);
        }

        @Override
        public synchronized void members(RaftConfiguration now) {
            logger.info("the members{} are {}", shard() == 0 ? "" : " of shard " + shard(), now);
            configuration = now;
            if (begun) {
                report(now);
            }
        }

        @Override
        public void applied() {
            revisions.advanced();
            if (begun && fetcher.mayHaveLeftovers()) {
                fetcher.removeLeftovers(node.blocking());
            }
        }

        @Override
        public void behind() {
            if (begun) {
                fetcher.behind(null);
            }
        }

        @Override
        public void split() throws IOException {
            link.link(leads());
        }

        private synchronized boolean leads() {
            return term != 0;
        }

        @Override
        public void failed(Throwable cause) {
            String part = shard() == 0 ? "" : "shard " + shard() + " on ";
            logger.error(
                    "{}node '{}' has failed and must be restarted",
                    part,
                    node.options().node(),
                    cause);
        }
    }

    /** Refuses all further requests, because this replica is being replaced. */
    public void retire(String reason) {
        retirement = reason;
    }

    /** Returns why this replica accepts no more requests, or null. */
    public @Nullable String retirement() {
        return retirement;
    }

    public boolean isClosed() {
        return closed;
    }

    /** Tells a callback why this replica accepts no more requests. Returns false if it does accept them. */
    public boolean refuses(Consumer<? super StoreException> callback) {
        String reason = retirement;
        if (reason != null) {
            callback.accept(new StoreException(StoreException.Kind.NO_LEADER, reason));
        }
        return reason != null;
    }

    /** Replaces the files of this closed replica by a checkpoint, unless {@link ShippedState#covers} forbids that. */
    void install(IncomingState checkpoint) throws IOException {
        LogState end = store.state().log().state();
        // An empty log does not know the term of the entry before it. That is the term of the last checkpoint.
        long term = end.lastTerm() != 0
                ? end.lastTerm()
                : store.state().lastCheckpoint().appliedTerm();
        ShippedState contents = checkpoint.contents();
        if (contents.covers(end.lastIndex(), term)) {
            logger.info("replacing the store with the checkpoint at entry {}", contents.index());
            checkpoint.install();
        } else {
            logger.info("the log is newer than the checkpoint, which is no longer needed");
        }
    }

    /** Returns why the replica should not lead now, or empty. */
    public String hindrance() {
        return role.hindrance().get();
    }

    public NodeParts node() {
        return node;
    }

    public ReplicaLoop<?> loop() {
        return loop;
    }

    public ReplicaNode raft() {
        return raft;
    }

    public ByteRate catchUpRate() {
        return catchUpRate;
    }

    public StateFetcher fetcher() {
        return fetcher;
    }

    public GroupPeers peers() {
        return peers;
    }

    RevisionWaits revisions() {
        return revisions;
    }

    @Override
    public int shard() {
        return transport.shard();
    }

    @Override
    public RaftTransport transport() {
        return transport;
    }

    @Override
    public HostedGroups.Follower follower() {
        return follower;
    }

    @Override
    public GroupRequests requests() {
        return requests;
    }

    @Override
    public @Nullable String leader() {
        return peers.leader();
    }

    @Override
    public long leadingTerm() {
        return raft.leadingTerm();
    }

    /** Returns whether the replica is a new member of a shard that has got no data yet. */
    public boolean isEmpty() {
        return shard() != 0 && store.state().appliedIndex() == 0;
    }

    @Override
    public boolean isServing() {
        return retirement == null
                && !closed
                && !holds.isLeaving()
                && !isEmpty()
                && raft.failure() == null
                && raft.leader() != null
                && !raft.waitsForSpace()
                && fetcher.progress() == null
                && peers.known().isMember()
                && knowsGaps()
                && hasUsers();
    }

    @Override
    public boolean knowsGaps() {
        return !raft.awaitsGap();
    }

    @Override
    public @Nullable Runnable tryHold() {
        return holds.tryHold();
    }

    /** See {@link ReplicaHolds#leave}. Reads get as long as the store keeps a snapshot. */
    public boolean leave() {
        return holds.leave(node.environment().ticker().nanos(), store.options().snapshotAge());
    }

    @Override
    public void writeRows(long term, SystemRows rows, Consumer<@Nullable StoreException> callback) {
        MemberRegister.write(raft, term, rows.addTo(new FrameEncoder(0)), "the change was not committed: ", callback);
    }

    @Override
    public void flush(Consumer<@Nullable StoreException> callback) {
        try {
            node.blocking().execute(() -> callback.accept(flushNow()));
        } catch (RejectedExecutionException e) {
            callback.accept(new StoreException(StoreException.Kind.OVERLOADED, "the node is busy or stopping", e));
        }
    }

    private @Nullable StoreException flushNow() {
        try {
            store.state().flush();
            return null;
        } catch (IOException | IllegalStateException e) { // The latter: the store has been closed.
            return new StoreException(
                    IoErrors.isDiskFull(e) ? StoreException.Kind.DISK_FULL : StoreException.Kind.IO,
                    "cannot flush the store in " + store.directory() + ": " + e.getMessage(),
                    e);
        }
    }

    @Override
    public @Nullable StoreException transferLeadership(@Nullable String successor, String reason) {
        return successor == null
                ? peers.leaderTransfer().toAny(reason)
                : raft.changes().transfer(successor, reason);
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        if (retirement != null) {
            refuses(refusal -> callback.accept(new Outcome.Failed(refusal)));
        } else {
            requests.submit(command, deadlineNanos, callback);
        }
    }

    @Override
    public Durability durability(Durability asked) {
        return Durability.MAJORITY;
    }

    @Override
    public GroupWaits groupWaits(long fromNanos, long toNanos) {
        return requests.waits(fromNanos, toNanos);
    }

    @Override
    public SequencerStats sequencerStats() {
        return requests.sequencerStats();
    }

    @Override
    public OverdueKeys overdue() {
        return requests.overdue();
    }

    @Override
    public StoredCounts counts() {
        return requests.counts();
    }

    @Override
    public Times times() {
        return rootUsers.get().times(this::timeMicros);
    }

    @Override
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            requests.awaitTime(deadlineNanos, callback);
        }
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return retirement == null && requests.isCurrent(consistency);
    }

    @Override
    public long roundNanos() {
        return requests.roundNanos();
    }

    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            requests.awaitCurrent(consistency, deadlineNanos, callback);
        }
    }

    @Override
    public void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            revisions.await(revision, deadlineNanos, callback);
        }
    }

    @Override
    public void countApplied(Tenant tenant, long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        applied.count(tenant, revision, wanted, deadlineNanos, callback);
    }

    @Override
    public StoredKeys keys(Snapshot snapshot) {
        return new FallbackKeys(store, snapshot, peerRows, follower, revisions);
    }

    @Override
    public void compare(Comparing callback) {
        if (!refuses(refusal -> callback.compared(null, refusal))) {
            repair.compare(callback::compared);
        }
    }

    @Override
    public @Nullable ReplicaDigests lastCompared() {
        return repair.last();
    }

    @Override
    public long lag() {
        return peers.lag();
    }

    @Override
    public boolean isRetired() {
        return follower.isRetired();
    }

    @Override
    public long nodeBytesInFlight() {
        return requests.nodeBytesInFlight();
    }

    @Override
    public ClusterView.CatchUp catchUp() {
        return new ClusterView.CatchUp(
                fetcher.progress() != null, node.fetchedBytes().get(), sender.sentBytes());
    }

    @Override
    public List<ClusterView.RepeatedCopy> repeatedCopies() {
        return sender.repeatedCopies();
    }

    @Override
    public long replicaDelayNanos() {
        return store.state().pacer().replicaNanos();
    }

    /** Saves a {@link ReplicaCopy}, and throws if that fails. The replica may be closed. */
    public void saveCopy() throws IOException {
        ReplicaCopy.require(node, shard(), this);
    }

    public void close() {
        if (!closed) {
            peers.stepAside();
            closeParts();
        }
    }

    /** Closes a replica whose group is gone or in another epoch, so that no member of its own could take over. */
    public void abandon(String reason) {
        retire(reason);
        if (!closed) {
            closeParts();
        }
    }

    private void closeParts() {
        closed = true;
        requests.close();
        revisions.close();
        applied.close();
        closeRole();
        peers.close();
        fetcher.close();
        sender.close();
        repair.close();
        snapshots.close();
        store.state().log().waitNoLonger();
        link.close();
        raft.close();
        follower.close();
        listeners.ended(this);
    }
}
