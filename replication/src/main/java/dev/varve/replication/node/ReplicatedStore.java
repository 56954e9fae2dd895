package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Command;
import dev.varve.commands.Consistency;
import dev.varve.commands.Outcome;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.SequencerStats;
import dev.varve.commands.collections.StoredCounts;
import dev.varve.commands.users.Users;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.group.RaftProposer;
import dev.varve.replication.members.AppliedQuestions;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.ReplicaOptions;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.repair.ReplicaRepair;
import dev.varve.replication.repair.RevisionWaits;
import dev.varve.replication.repair.SharedSnapshots;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transfer.StateSender;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.users.ClusterUsers;
import dev.varve.replication.users.ServedUsers;
import dev.varve.storage.Durability;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replica of a cluster's node: a store, its Raft group, and the transfer and repair of its files.
 * {@link GroupRequests} has the writes and reads that all nodes share, {@link ClusterMembers} the members and who
 * leads. Its {@link ClusterNode} replaces it as a whole. Thread-safe.
 */
final class ReplicatedStore implements Replica {

    private static final Logger logger = LoggerFactory.getLogger(ReplicatedStore.class);

    /** Space in a frame beside the largest write. */
    private static final int FRAME_MARGIN_BYTES = 8 << 20;

    /** Entries that are not applied or not durable may take this part of a small memory budget. */
    private static final int LOG_MEMORY_DIVISOR = 8;

    /** The time in which the other nodes must say that they can read the level of a large write. */
    private static final long RAISE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final ClusterOptions options;
    private final Store store;
    private final Executor blocking;
    private final RevisionWaits revisions;
    private final AppliedQuestions applied;
    private final ReplicaNode raft;
    private final StateSender sender;
    private final StateFetcher fetcher;
    private final AtomicLong fetchedBytes;
    private final ClusterMembers members;
    private final GroupRequests requests;
    private final CommandLevel commandLevel;
    private final ClusterUsers users;
    private final SharedSnapshots snapshots;
    private final ReplicaRepair repair;

    /** Why this replica accepts no more requests, or null. */
    private volatile @Nullable String retirement;

    /**
     * Starts a replica. It owns the store and the transport, even if the start fails.
     *
     * @param book the known addresses of the other nodes
     * @param coldReads runs reads of the sequencer that may wait for the disk
     * @param http returns the node's address for clients; empty until it is known
     * @param onFetched receives a checkpoint to {@link #install}. Called on a thread for which {@link #close} waits
     * @param rebuilding called when the replica fails because of damage; never called during the start
     * @param fetchedBytes counts the bytes of fetched checkpoints
     */
    ReplicatedStore(
            ClusterOptions options,
            Store store,
            RaftTransport transport,
            PeerAddressBook book,
            Executor coldReads,
            Supplier<String> http,
            Consumer<IncomingState> onFetched,
            ReplicaRepair.Rebuilding rebuilding,
            AtomicLong fetchedBytes)
            throws IOException {
        Environment environment = store.state().environment();
        this.options = options;
        this.store = store;
        this.blocking = coldReads;
        this.fetchedBytes = fetchedBytes;
        this.revisions = new RevisionWaits(store::revision, environment.ticker(), transport::schedule);
        store.state()
                .log()
                .space()
                .prepareFor(Math.max(
                        store.options().maxBatchBytes(), store.options().maxValueBytes()));
        Events events = new Events();
        this.raft = ReplicaNode.start(
                new ReplicaOptions(
                        transport.identity(),
                        List.of(),
                        options.electionMillis(),
                        Math.max(1, options.electionMillis() / 5),
                        options.logRetentionBytes(),
                        logMemoryBytes(store.options(), environment.heapBytes())),
                transport,
                environment,
                store,
                events);
        ByteRate catchUpRate = new ByteRate(environment.ticker(), options.catchUpBytesPerSecond());
        this.sender =
                new StateSender(raft, transport, coldReads, environment.ticker(), environment.random(), catchUpRate);
        this.fetcher = new StateFetcher(
                raft,
                transport,
                environment,
                store.directory(),
                2 * store.options().segmentBytes(),
                fetchedBytes,
                onFetched);
        Users known = new Users(store.state(), store.state().log().clock()::micros, coldReads);
        this.members =
                new ClusterMembers(options, store, environment, transport, book, coldReads, raft, fetcher, known, http);
        this.commandLevel = new CommandLevel(this::requireLevel, store.state()::clusterLevel);
        this.requests = new GroupRequests(
                store,
                raft,
                transport,
                environment,
                options.electionMillis(),
                members::leader,
                members.statuses()::newestMessage,
                members.space(),
                catchUpRate,
                known,
                options.profile().decoder(),
                coldReads);
        requests.onRangeDelete(options.profile().observer()::deleted);
        requests.raiseLevelBy(
                (level, callback) -> requireLevel(level, environment.ticker().nanos() + RAISE_NANOS, callback));
        this.users = new ClusterUsers(
                raft,
                known,
                requests,
                transport,
                members::leader,
                members::others,
                revisions::await,
                environment.ticker());
        this.applied = new AppliedQuestions(transport, members::others, environment.ticker());
        this.snapshots = new SharedSnapshots(store, revisions, transport, coldReads, environment.ticker());
        this.repair = new ReplicaRepair(store, raft, transport, members::otherVoters, rebuilding, environment.ticker());
        try {
            events.begin();
            sender.start();
            members.start(requests.overdue());
            snapshots.start();
            repair.start();
        } catch (RuntimeException | Error e) { // A retry needs the store.
            raft.close();
            throw e;
        }
    }

    /** Returns the memory for entries. Those in flight must fit, or Raft would refuse some after accepting others. */
    private static long logMemoryBytes(StoreOptions limits, long heapBytes) {
        long entry = (long) Math.max(limits.maxBatchBytes(), limits.maxValueBytes()) + FRAME_MARGIN_BYTES;
        long part = Math.min(64L << 20, heapBytes / LOG_MEMORY_DIVISOR);
        return Math.max(part, 2 * RaftProposer.ENTRIES_IN_FLIGHT * entry);
    }

    /** Returns the size of the largest message between replicas with these limits. */
    static int frameBytes(StoreOptions limits) {
        return 2 * Math.max(limits.maxBatchBytes(), limits.maxValueBytes()) + FRAME_MARGIN_BYTES;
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
                members.changed(configuration);
            }
            if (term != 0) {
                lead(term);
            }
        }

        /** Accepts writes once cluster time is set, if this node still leads then. */
        @GuardedBy("this")
        private void lead(long newTerm) {
            if (electedTerm != newTerm) {
                electedTerm = newTerm;
                options.profile().observer().elected(newTerm, previousLeader, raft.wasHandedOver(newTerm));
            }
            int begin = ++begins;
            members.leading(newTerm, () -> {
                synchronized (this) {
                    if (term == newTerm && begins == begin) {
                        requests.leading(newTerm);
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
                requests.following();
            }
        }

        @Override
        public synchronized void leader(String node) {
            previousLeader = leader;
            leader = node;
            if (begun) {
                members.ledBy(node);
                requests.ledBy(node);
            }
        }

        @Override
        public synchronized void members(RaftConfiguration now) {
            logger.info("the members are {}", now);
            configuration = now;
            if (begun) {
                members.changed(now);
            }
        }

        @Override
        public void applied() {
            revisions.advanced();
            if (begun && fetcher.mayHaveLeftovers()) {
                fetcher.removeLeftovers(blocking);
            }
        }

        @Override
        public void behind() {
            if (begun) {
                fetcher.behind(null);
            }
        }

        @Override
        public void failed(Throwable cause) {
            logger.error("node '{}' has failed and must be restarted", options.node(), cause);
        }
    }

    /** Refuses all further requests, because this replica is being replaced. */
    void retire(String reason) {
        retirement = reason;
    }

    /** Tells a callback why this replica accepts no more requests. Returns false if it does accept them. */
    boolean refuses(Consumer<? super StoreException> callback) {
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

    ClusterMembers members() {
        return members;
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        if (retirement != null) {
            refuses(refusal -> callback.accept(new Outcome.Failed(refusal)));
        } else if (commandLevel.isReached(command)) {
            requests.submit(command, deadlineNanos, callback);
        } else {
            commandLevel.await(
                    command, deadlineNanos, callback, () -> requests.submit(command, deadlineNanos, callback));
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
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            requests.awaitTime(deadlineNanos, callback);
        }
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return retirement == null && consistency == Consistency.STALE;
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
    public void countApplied(long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        applied.count(revision, wanted, deadlineNanos, callback);
    }

    @Override
    public Lookup readElsewhere(byte[] key, long leastRevision, StoreException damage) {
        try {
            return repair.read(key, leastRevision);
        } catch (IOException e) {
            damage.addSuppressed(e);
            throw damage;
        }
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
    public void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        if (!refuses(callback)) {
            members.requireLevel(level, deadlineNanos, callback);
        }
    }

    ServedUsers users() {
        return users;
    }

    @Override
    public long lag() {
        return members.lag();
    }

    /** See {@link ServedStore#unready}. */
    @Nullable
    String unready() {
        return retirement == null ? members.unready() : retirement;
    }

    ClusterView view() {
        return members.view(
                new ClusterView.CatchUp(fetcher.progress() != null, fetchedBytes.get(), sender.sentBytes()));
    }

    void close() {
        members.stepAside();
        requests.close();
        revisions.close();
        applied.close();
        members.close();
        fetcher.close();
        sender.close();
        repair.close();
        snapshots.close();
        store.state().log().waitNoLonger();
        raft.close();
    }
}
