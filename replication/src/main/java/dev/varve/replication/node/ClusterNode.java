package dev.varve.replication.node;

import dev.varve.commands.Command;
import dev.varve.commands.Consistency;
import dev.varve.commands.Outcome;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.Sender;
import dev.varve.commands.SequencerStats;
import dev.varve.commands.users.Users;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.group.RaftProposer;
import dev.varve.replication.group.ReplicatedStore;
import dev.varve.replication.members.AppliedQuestions;
import dev.varve.replication.members.ClientQuestions;
import dev.varve.replication.members.ClusterDiscovery;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.raft.ReplicaOptions;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.repair.ReplicaRepair;
import dev.varve.replication.repair.RevisionWaits;
import dev.varve.replication.repair.SharedSnapshots;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.transfer.ByteRate;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.replication.transfer.StateSender;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.replication.users.ClusterUsers;
import dev.varve.replication.users.ServedUsers;
import dev.varve.storage.Durability;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreListener;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node of a cluster, from its start to its end: its store, its port for other nodes, and what keeps its files whole.
 * {@link ReplicatedStore} has the writes and reads that all nodes share, {@link ClusterMembers} the members and who
 * leads. Thread-safe.
 */
final class ClusterNode implements ServedStore {

    private static final Logger logger = LoggerFactory.getLogger(ClusterNode.class);

    /** Space in a frame beside the largest write. */
    private static final int FRAME_MARGIN_BYTES = 8 << 20;

    /** Entries that are not applied or not durable may take this part of the heap, if the heap is small. */
    private static final int LOG_MEMORY_DIVISOR = 8;

    private final ClusterOptions options;
    private final Store store;
    private final Executor blocking;
    private final RevisionWaits revisions;
    private final AppliedQuestions applied;
    private final ReplicaNode replica;
    private final StateSender sender;
    private final StateFetcher fetcher;
    private final AtomicLong fetchedBytes;
    private final ClusterMembers members;
    private final ReplicatedStore replicated;
    private final CommandLevel commandLevel;
    private final ClusterUsers users;
    private final SharedSnapshots snapshots;
    private final ReplicaRepair repair;

    private ClusterNode(
            ClusterOptions options,
            Store store,
            Environment environment,
            RaftTransport transport,
            PeerAddressBook book,
            Executor coldReads,
            Consumer<IncomingState> onFetched,
            ReplicaRepair.Rebuilding rebuilding,
            AtomicLong fetchedBytes)
            throws IOException {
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
        this.replica = ReplicaNode.start(
                new ReplicaOptions(
                        transport.identity(),
                        List.of(),
                        options.electionMillis(),
                        Math.max(1, options.electionMillis() / 5),
                        options.logRetentionBytes(),
                        logMemoryBytes(store.options())),
                transport,
                environment,
                store,
                events);
        ByteRate catchUpRate = new ByteRate(environment.ticker(), options.catchUpBytesPerSecond());
        this.sender =
                new StateSender(replica, transport, coldReads, environment.ticker(), environment.random(), catchUpRate);
        this.fetcher = new StateFetcher(
                replica,
                transport,
                environment,
                store.directory(),
                2 * store.options().segmentBytes(),
                fetchedBytes,
                onFetched);
        Users known = new Users(store.state(), store.state().log().clock()::micros, coldReads);
        this.members =
                new ClusterMembers(options, store, environment, transport, book, coldReads, replica, fetcher, known);
        this.commandLevel = new CommandLevel(this::requireLevel, store.state()::clusterLevel);
        this.replicated = new ReplicatedStore(
                store,
                replica,
                transport,
                environment,
                options.electionMillis(),
                members::leader,
                members.space(),
                catchUpRate,
                known,
                options.profile().decoder(),
                coldReads);
        replicated.onRangeDelete(options.profile().observer()::deleted);
        this.users = new ClusterUsers(
                replica,
                known,
                replicated,
                transport,
                members::leader,
                members::others,
                revisions::await,
                environment.ticker());
        this.applied = new AppliedQuestions(transport, members::others, environment.ticker());
        this.snapshots = new SharedSnapshots(store, revisions, transport, coldReads, environment.ticker());
        this.repair =
                new ReplicaRepair(store, replica, transport, members::otherVoters, rebuilding, environment.ticker());
        try {
            events.begin();
            book.keepFresh(coldReads, transport::schedule);
            sender.start();
            members.start(replicated.overdue());
            snapshots.start();
            repair.start();
        } catch (RuntimeException | Error e) { // A retry needs the port and the store.
            replica.close();
            throw e;
        }
    }

    /** Returns the memory for entries. Those in flight must fit, or Raft would refuse some after accepting others. */
    private static long logMemoryBytes(StoreOptions limits) {
        long entry = (long) Math.max(limits.maxBatchBytes(), limits.maxValueBytes()) + FRAME_MARGIN_BYTES;
        long part = Math.min(64L << 20, Runtime.getRuntime().maxMemory() / LOG_MEMORY_DIVISOR);
        return Math.max(part, 2 * RaftProposer.ENTRIES_IN_FLIGHT * entry);
    }

    private static int frameBytes(StoreOptions limits) {
        return 2 * Math.max(limits.maxBatchBytes(), limits.maxValueBytes()) + FRAME_MARGIN_BYTES;
    }

    /**
     * Starts a node. If its directory is empty, the node founds a cluster or searches for one, however long that takes.
     *
     * @param addresses the known addresses of the other nodes
     * @param data the directory of the store
     * @param coldReads runs reads of the sequencer that may wait for the disk
     * @param onFetched receives a checkpoint that should replace the store, by {@link IncomingState#install} after this
     *     node is closed. Called on a thread for which {@link #close} waits
     * @param rebuilding called when the node fails because of damage; never called during the start
     * @param fetchedBytes counts the bytes of fetched checkpoints
     * @param onWaiting receives, repeatedly, which nodes this one waits for while it has no store
     * @throws StoreException if the store cannot be opened
     * @throws IOException if the node cannot listen or take part, or if the store belongs to another node
     */
    static ClusterNode start(
            ClusterOptions options,
            PeerAddressBook addresses,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            Consumer<IncomingState> onFetched,
            ReplicaRepair.Rebuilding rebuilding,
            AtomicLong fetchedBytes,
            Consumer<String> onWaiting)
            throws IOException {
        TransportSecurity security = options.credentials().security(environment.random());
        Store store;
        try (ClusterDiscovery search = search(options, addresses, environment, () -> false, onWaiting)) {
            store = Store.member(data, sizes, environment, search);
        }
        RaftTransport transport;
        try {
            String owner = MessageIds.node(store.nodeId());
            if (!owner.equals(options.node())) {
                throw new IOException("the store in " + store.directory() + " is that of node '" + owner + "', not of '"
                        + options.node() + "': start it with --node-id " + owner + ", or give another --data");
            }
            addresses.refresh();
            StoreOptions limits = store.options();
            TransportOptions defaults = TransportOptions.defaults();
            transport = RaftTransport.start(
                    new TransportIdentity(MessageIds.cluster(store.incarnation()), options.node(), store.nodeId()),
                    security,
                    addresses,
                    options.listen(),
                    new TransportOptions(
                            Math.max(defaults.maxFrameBytes(), frameBytes(limits)),
                            defaults.maxCallsInFlight(),
                            Math.max(defaults.maxPendingBytes(), 2 * frameBytes(limits)),
                            defaults.maxConnections(),
                            defaults.connectMillis()),
                    environment.ticker());
        } catch (IOException | RuntimeException | Error e) {
            store.close();
            throw e;
        }
        return new ClusterNode(
                options, store, environment, transport, addresses, coldReads, onFetched, rebuilding, fetchedBytes);
    }

    /** Creates the search that decides how a store is founded. */
    static ClusterDiscovery search(
            ClusterOptions options,
            PeerAddressBook addresses,
            Environment environment,
            BooleanSupplier stopped,
            Consumer<String> onWaiting)
            throws IOException {
        TransportSecurity security = options.credentials().security(environment.random());
        return new ClusterDiscovery(options, addresses, security, environment.ticker(), stopped, onWaiting);
    }

    /** Receives the events of the Raft group. {@link #begin} handles those that arrive before the node is complete. */
    private final class Events implements ReplicaNode.Listener {

        private volatile boolean begun;
        private volatile @Nullable RaftConfiguration configuration;
        private long term;

        /** How often this node has begun to lead, or continued in the same term. */
        private int begins;

        private long electedTerm;
        private @Nullable String leader;
        private @Nullable String previousLeader;

        /** Handles the earlier events. Called once the node is complete. */
        synchronized void begin() {
            begun = true;
            RaftConfiguration heard = configuration;
            if (heard != null) {
                members.changed(heard);
            }
            if (term != 0) {
                lead(term);
            }
        }

        /** Accepts writes once cluster time is set, if this node still leads then. */
        private void lead(long newTerm) {
            if (electedTerm != newTerm) {
                electedTerm = newTerm;
                options.profile().observer().elected(newTerm, previousLeader, replica.wasHandedOver(newTerm));
            }
            int begin = ++begins;
            members.leading(newTerm, () -> {
                synchronized (this) {
                    if (term == newTerm && begins == begin) {
                        replicated.leading(newTerm);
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
                replicated.following();
            }
        }

        @Override
        public synchronized void leader(String node) {
            previousLeader = leader;
            leader = node;
            if (begun) {
                members.ledBy(node);
                replicated.ledBy(node);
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

    /** Returns whether a checkpoint may replace the store, which is closed; see {@link ShippedState#covers}. */
    boolean isCoveredBy(ShippedState checkpoint) {
        LogState end = store.state().log().state();
        // An empty log does not know the term of the entry before it. That is the term of the last checkpoint.
        long term = end.lastTerm() != 0
                ? end.lastTerm()
                : store.state().lastCheckpoint().appliedTerm();
        return checkpoint.covers(end.lastIndex(), term);
    }

    /** Returns why this node's store must not be given up, or null; see {@link ClusterMembers#indispensable}. */
    @Nullable
    String indispensable() {
        return members.indispensable();
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public void addListener(StoreListener listener) {
        store.addListener(listener);
    }

    @Override
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        if (commandLevel.isReached(command)) {
            replicated.submit(command, deadlineNanos, callback);
        } else {
            commandLevel.await(
                    command, deadlineNanos, callback, () -> replicated.submit(command, deadlineNanos, callback));
        }
    }

    @Override
    public Durability durability(Durability asked) {
        return Durability.MAJORITY;
    }

    @Override
    public GroupWaits groupWaits(long fromNanos, long toNanos) {
        return replicated.waits(fromNanos, toNanos);
    }

    @Override
    public SequencerStats sequencerStats() {
        return replicated.sequencerStats();
    }

    @Override
    public OverdueKeys overdue() {
        return replicated.overdue();
    }

    @Override
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        replicated.awaitTime(deadlineNanos, callback);
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return consistency == Consistency.STALE;
    }

    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        replicated.awaitCurrent(consistency, deadlineNanos, callback);
    }

    @Override
    public void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        revisions.await(revision, deadlineNanos, callback);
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
        repair.compare(callback::compared);
    }

    @Override
    public @Nullable ReplicaDigests lastCompared() {
        return repair.last();
    }

    @Override
    public void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        members.change(change, node, sender, deadlineNanos, callback);
    }

    @Override
    public void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        members.requireLevel(level, deadlineNanos, callback);
    }

    @Override
    public void stepAside() {
        members.stepAside();
    }

    @Override
    public ScanCursors cursors() {
        return members.cursors();
    }

    @Override
    public ServedUsers users() {
        return users;
    }

    @Override
    public long lag() {
        return members.lag();
    }

    @Override
    public void answerBy(ClientQuestions.Answerer answerer) {
        members.clients().answerBy(answerer);
    }

    @Override
    public CompletableFuture<Map<String, byte[]>> askOthers(byte[] question) {
        return members.clients().ask(question);
    }

    @Override
    public void advertise(String httpAddress) {
        members.advertise(httpAddress);
    }

    @Override
    public @Nullable String leader() {
        return members.leaderAddress();
    }

    @Override
    public @Nullable String unready() {
        return members.unready();
    }

    @Override
    public ClusterView view() {
        return members.view(
                new ClusterView.CatchUp(fetcher.progress() != null, fetchedBytes.get(), sender.sentBytes()));
    }

    @Override
    public void close() {
        stepAside();
        replicated.close();
        revisions.close();
        members.close();
        fetcher.close();
        sender.close();
        repair.close();
        snapshots.close();
        store.state().log().waitNoLonger();
        replica.close();
    }
}
