package dev.varve.sharding.replicas;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.HostedGroups;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.NodeParts;
import dev.varve.replication.node.ReplicatedStore;
import dev.varve.replication.node.RootReplica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.users.Users;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import java.util.function.IntFunction;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the replicas of the shards that have a directory on this node. A replica begins when its parent applies a split,
 * or by {@link #create}, and ends by {@link #delete}. No message of Raft creates one. The host of an unsharded cluster
 * has no thread or file, and sends nothing. Thread-safe.
 */
public final class ShardHost implements HostedGroups {

    private static final Logger logger = LoggerFactory.getLogger(ShardHost.class);

    /** The only order that the root takes too. */
    static final String RECOVER = "recover";

    private final NodeParts node;
    private final NodeHost host;

    /** Entries are added under the monitor, and removed under {@link #orders}. */
    private final Map<Integer, HostedShard> shards = new ConcurrentHashMap<>();

    /** Held while a replica is created or deleted. Taken before the monitor. */
    private final Object orders = new Object();

    private final Places places = new Places();
    private final ReplicaRecoveries recoveries;
    private volatile @Nullable Port port;
    private volatile BooleanSupplier knowsLeader = () -> false;
    private volatile IntFunction<@Nullable String> leaders = _ -> null;
    private volatile IntConsumer doubts = _ -> {};
    private volatile Runnable beforeStop = () -> {};

    /** Null until the root has started on the present port. No shard starts before. Written under the monitor. */
    private volatile @Nullable RootView root;

    /** Whether the tasks of a sharded node run on the present port. Written under the monitor. */
    private volatile boolean sharded;

    private volatile StartingReplicas starting = new StartingReplicas();

    /** The shards whose restored stores had never run when the root started. */
    @GuardedBy("this")
    private List<Integer> restored = List.of();

    /** The parts that end with the port of the node. */
    private record Port(RaftTransport transport, ShardStatuses statuses, UserSpread users) {}

    private ShardHost(NodeHost host) {
        this.node = host.parts();
        this.host = host;
        this.recoveries = new ReplicaRecoveries(node, this);
    }

    /** Lets a node run shards. Must be called before its first replica starts. */
    public static ShardHost install(NodeHost node) {
        ShardHost shards = new ShardHost(node);
        node.host(shards);
        return shards;
    }

    /** Returns the host of a node's shards, also while the cluster has none. Returns null on a single server. */
    public static @Nullable ShardHost of(ServedStore served) {
        NodeHost node = served.host();
        return node != null && node.groups() instanceof ShardHost shards ? shards : null;
    }

    /** Returns the host of the shards of a node, on which it must have been installed. */
    public static ShardHost of(ClusterNode node) {
        return (ShardHost) node.host().groups();
    }

    /** Returns the parts of the node that all its groups share. */
    public NodeHost nodeHost() {
        return host;
    }

    /** See {@link NodeHost#node}. */
    public String node() {
        return host.node();
    }

    /** See {@link NodeHost#peers}. */
    public Peers peers() {
        return host.peers();
    }

    @Override
    public boolean isSharded() {
        return sharded;
    }

    /** Returns whether this node is sharded, and has got the present time from the root's leader since its start. */
    public boolean hasTime() {
        RootView view = root;
        return view != null && view.hasTime();
    }

    /** Returns the cluster time by the root, or 0 until this node {@linkplain #hasTime has that time}. */
    public long clusterMicros() {
        RootView view = root;
        return view != null && view.hasTime() ? view.micros() : 0;
    }

    /** Returns the replica of a shard, or of the root for 0. Returns null if none runs on this node now. */
    public @Nullable ShardReplica replica(int shard) {
        if (shard == 0) {
            RootReplica replica = rootReplica();
            return replica == null || replica.retirement() != null ? null : replica;
        }
        HostedShard hosted = shards.get(shard);
        return hosted == null ? null : hosted.replica();
    }

    @Nullable
    RootReplica rootReplica() {
        RootView view = root;
        return view == null ? null : view.replica();
    }

    @Override
    public List<ShardReplica> replicas() {
        return List.copyOf(running());
    }

    private List<HostedReplica> running() {
        List<HostedReplica> running = new ArrayList<>();
        for (HostedShard hosted : shards.values()) {
            HostedReplica replica = hosted.replica();
            if (replica != null) {
                running.add(replica);
            }
        }
        return running;
    }

    /** Drops what this node keeps for its calls to shards that are gone. */
    public void forgetGone() {
        host.forget(places::isGone);
    }

    /** Sets the source of the shards of the cluster. Until then the host knows only those on this node. */
    public void use(ShardPlaces catalogue) {
        places.catalogue = catalogue;
    }

    /**
     * Sets who knows the leaders of the shards. Nothing here may block.
     *
     * @param ofAnyShard answers {@link #knowsLeader()}
     * @param ofShard returns the leader of a shard, or null
     * @param doubt learns that this leader has refused a call, or has not answered
     */
    public void findLeadersBy(BooleanSupplier ofAnyShard, IntFunction<@Nullable String> ofShard, IntConsumer doubt) {
        knowsLeader = ofAnyShard;
        leaders = ofShard;
        doubts = doubt;
    }

    @Override
    public @Nullable String leader(int shard) {
        return leaders.apply(shard);
    }

    @Override
    public void doubt(int shard) {
        doubts.accept(shard);
    }

    @Override
    public boolean knowsLeader() {
        return knowsLeader.getAsBoolean();
    }

    /** Returns whether this node knows the leader of one shard. */
    public boolean knowsLeader(int shard) {
        return leader(shard) != null;
    }

    /** Returns the users of the root; null until it has started. */
    public @Nullable Users users() {
        RootView view = root;
        return view == null ? null : view.known();
    }

    /** Returns what asks the shards to take the users. It may be replaced later, so callers must not keep it. */
    public UserSpread userSpread() {
        return Objects.requireNonNull(port, "the node has no port yet").users;
    }

    /** Returns whether this node has or had a replica of a shard. If so, no split links one. Waits for the disk. */
    public boolean isLinked(int shard) throws IOException {
        return node.directories().wasLinked(shard);
    }

    /**
     * Returns the state of a shard's replica, or of the root for 0; null if this node has none. May wait for the disk,
     * and for the lock of the Raft node.
     */
    public @Nullable ReplicaReport report(int shard) {
        if (shard == 0) {
            RootReplica replica = rootReplica();
            return replica == null ? null : ReplicaReport.of(replica);
        }
        HostedShard hosted = shards.get(shard);
        return hosted == null ? null : hosted.report();
    }

    /** Returns the {@link #report} of each shard on this node, by ascending ids and without the root. */
    public List<ReplicaReport> reports() {
        Map<Integer, HostedShard> present;
        synchronized (this) { // A starting node adds its replicas under the monitor, and none must seem to be missing.
            present = new TreeMap<>(shards);
        }
        return present.values().stream().map(HostedShard::report).toList();
    }

    /**
     * Returns the oldest prepared row of each shard that this node leads, by the id of the shard. The rows of a
     * follower can be old merely because it lags.
     */
    public Map<Integer, PreparedKeys.Waiting> oldestPrepared() {
        Map<Integer, PreparedKeys.Waiting> rows = new TreeMap<>();
        for (ShardReplica replica : replicas()) {
            PreparedKeys.Waiting row = ShardParts.view(replica).prepared().oldest();
            if (row != null && replica.leadingTerm() != 0) {
                rows.put(replica.shard(), row);
            }
        }
        return rows;
    }

    /**
     * Creates a replica as a new member, unless this node has one. A replica without data then fetches a checkpoint,
     * and {@link #report} shows its progress. It takes part in its group once the leader has added it. May be repeated,
     * also with another node. Never blocks.
     *
     * @param from another node with a replica of the shard, at best its leader
     * @param callback receives null once the replica exists and starts to fetch, or why it does not
     */
    public void create(int shard, String from, Consumer<@Nullable StoreException> callback) {
        order(shard, "create", callback, view -> {
            if (!sharded) {
                throw new StoreException(
                        Kind.NO_LEADER, "node '" + node() + "' has not seen yet that shards are enabled");
            }
            if (from.equals(node())) {
                throw new StoreException(Kind.INVALID_ARGUMENT, "a replica must fetch its data from another node");
            }
            if (!shards.containsKey(shard) && !node.directories().has(shard)) {
                long incarnation = view.replica().store().incarnation();
                logger.info("created {} for shard {}", node.directories().create(shard, node(), incarnation), shard);
            }
            HostedShard hosted = start(shard, false);
            if (hosted != null) {
                hosted.fill(from);
            }
        });
    }

    /**
     * Closes a replica and deletes its files, if this node has one. The caller must know from the shard's leader that
     * the member is not in the group. The order fails, and must be repeated, while reads
     * {@linkplain ShardReplica#tryHold hold} the replica. After a crash the replica is whole or gone. Never blocks.
     *
     * @param member the member that the caller means, as in the {@link #report}. Another one is not deleted, unless the
     *     shard is gone
     * @param callback receives null once the node has no replica of the shard, or why it may still have one
     */
    public void delete(int shard, String member, Consumer<@Nullable StoreException> callback) {
        order(shard, "delete", callback, view -> {
            HostedShard hosted = shards.get(shard);
            if (hosted == null) {
                return;
            }
            requireDeletable(shard, hosted, member);
            HostedReplica replica = hosted.replica();
            if (replica != null && !replica.leave()) {
                throw new StoreException(
                        Kind.OVERLOADED,
                        "node '" + node() + "' keeps its replica of shard " + shard + " until its reads have ended");
            }
            try {
                if (replica != null && places.isGone(shard)) { // No other replica is left to take over.
                    hosted.abandon("shard " + shard + " has been merged and deleted");
                }
                hosted.close();
                requireDeletable(shard, hosted, member); // A store that was being opened has shown its member.
                recoveries.saveIfOutdated(shard);
                node.directories().delete(shard);
                logger.info("deleted the replica of shard {}", shard);
            } finally {
                restart(shard, false);
            }
        });
    }

    /** Returns whether a full disk keeps this node from following the root. */
    public boolean rootWaitsForSpace() {
        ReplicatedStore replica = lastReplica(0);
        return replica != null && replica.raft().waitsForSpace();
    }

    /** Returns the epoch of a shard, as far as this node knows the catalogue. */
    public int epoch(int shard) {
        return places.epoch(shard);
    }

    /** Returns the recoveries and the saved copies of this node's replicas. */
    public ReplicaRecoveries recoveries() {
        return recoveries;
    }

    /** Returns the last replica of a group, which may be closed. */
    @Nullable
    ReplicatedStore lastReplica(int shard) {
        HostedShard hosted = shards.get(shard);
        return shard == 0
                ? rootReplica()
                : hosted == null ? null : hosted.loop().replica();
    }

    /** Called when some replica of the root has an epoch. Returns whether this node therefore gives up its own. */
    public boolean givesUpRootFor(int epoch) {
        RootReplica replica = rootReplica();
        boolean outdated = replica != null && replica.raft().isOutdatedBy(epoch);
        if (replica != null && outdated) {
            replica.giveUp();
        }
        return outdated;
    }

    private void requireDeletable(int shard, HostedShard hosted, String member) {
        HostedReplica replica = hosted.replica();
        if (!places.isGone(shard)
                && (!hosted.member().equals(member) || (replica != null && replica.leadingTerm() != 0))) {
            throw new StoreException(
                    Kind.INVALID_ARGUMENT,
                    "the replica of shard " + shard + " on node '" + node() + "' was not deleted: "
                            + (hosted.member().equals(member)
                                    ? "it leads the shard"
                                    : "it is member '" + hosted.member() + "', not '" + member + "'"));
        }
    }

    interface Order {
        void run(RootView root) throws IOException;
    }

    /** Carries out an order on another thread. One order runs at a time. */
    void order(int shard, String verb, Consumer<@Nullable StoreException> callback, Order order) {
        try {
            node.blocking().execute(() -> callback.accept(carryOut(shard, verb, order)));
        } catch (RejectedExecutionException e) {
            callback.accept(new StoreException(Kind.OVERLOADED, "node '" + node() + "' is busy or stopping", e));
        }
    }

    @Nullable
    StoreException carryOut(int shard, String verb, Order order) {
        synchronized (orders) {
            RootView view = root;
            if (shard < 0 || (shard == 0 && !verb.equals(RECOVER))) {
                return new StoreException(Kind.INVALID_ARGUMENT, "the id of a shard must be positive, but is " + shard);
            }
            if (view == null) {
                return new StoreException(Kind.CLOSED, "node '" + node() + "' is starting or stopping");
            }
            try {
                order.run(view);
                return null;
            } catch (StoreException e) {
                return e;
            } catch (IOException e) {
                return new StoreException(
                        IoErrors.isDiskFull(e) ? Kind.DISK_FULL : Kind.IO,
                        "node '" + node() + "' cannot " + verb + " its replica of shard " + shard + ": "
                                + IoErrors.describe(e),
                        e);
            }
        }
    }

    // ---- For the node and its replicas ----

    @Override
    public synchronized void listening(RaftTransport transport) {
        port = new Port(
                transport,
                new ShardStatuses(transport, this::running),
                new UserSpread(peers(), places, this::usersRevisionOfLeader));
    }

    @Override
    public Follower follow(Store store) {
        return new ShardParts(store);
    }

    @Override
    public List<String> nodes(int shard) {
        return places.nodes(shard);
    }

    @Override
    public List<Integer> groupsOn(String name) {
        return places.shards().stream()
                .filter(shard -> nodes(shard).contains(name))
                .toList();
    }

    @Override
    public boolean holdsJoins() {
        return places.holdsJoins();
    }

    private long usersRevisionOfLeader() {
        RootReplica replica = rootReplica();
        return replica == null || replica.leadingTerm() == 0
                ? 0
                : replica.users().known().table().revision();
    }

    @Override
    public synchronized void rootStarted(RootReplica replica) throws IOException {
        RootView view = root;
        if (view != null) {
            view.replace(replica);
        } else {
            root = new RootView(replica);
        }
        boolean splitBefore = replica.store().state().isSharded();
        List<Integer> found = node.directories().list();
        if (view == null) {
            restored = node.directories().restored();
            starting = new StartingReplicas();
        }
        if (splitBefore || !found.isEmpty()) {
            beSharded();
        }
        for (int shard : found) {
            start(shard, false);
        }
    }

    /** A node without the time may have an old catalogue, or be cut off from the leaders of the shards. */
    private void watch(StartingReplicas replicas, RaftTransport transport) {
        transport.repeat(() -> replicas.isDone() || transport.isClosed(), StartingReplicas.LOOK_MILLIS, () -> {
            if (hasTime()) {
                node.blocking().execute(() -> replicas.look(new OwnShards()));
            }
        });
    }

    @Override
    public synchronized void split(int child, boolean stands) {
        try {
            beSharded();
            start(child, stands);
        } catch (IOException e) { // The parent can go on. The order to create the replica starts it later.
            logger.error("cannot start the replica of shard {}", child, e);
        }
    }

    @GuardedBy("this")
    private void beSharded() {
        Port open = port;
        RootView view = root;
        if (!sharded && open != null && view != null) {
            sharded = true;
            new RestoredReplicas(restored, node, this, view, open.transport).start();
            watch(starting, open.transport);
            open.transport.schedule(
                    () -> {
                        view.askForTime(open.transport);
                        open.statuses.start();
                        open.users.start(open.transport);
                    },
                    0);
        }
    }

    /** Runs the replica of a shard, unless it runs already. Returns null if this node has none, or is not running. */
    private synchronized @Nullable HostedShard start(int shard, boolean stands) throws IOException {
        Port open = port;
        RootView view = root;
        HostedShard hosted = shards.get(shard);
        if (hosted == null && open != null && view != null && node.directories().has(shard)) {
            hosted = new HostedShard(shard, stands, node, this, open.transport, view, open.statuses);
            hosted.loop().start();
            shards.put(shard, hosted);
        }
        return hosted;
    }

    /** Runs a closed replica again, if its directory is still there. Only an {@link Order} may call this. */
    void restart(int shard, boolean stands) throws IOException {
        shards.remove(shard);
        start(shard, stands);
    }

    /**
     * Returns a shard that has a directory on this node, or null.
     *
     * @throws StoreException of kind {@code OVERLOADED} while the node starts or stops, and so cannot tell
     */
    synchronized @Nullable HostedShard hosted(int shard) {
        if (root == null) {
            throw new StoreException(Kind.OVERLOADED, "it is starting or stopping");
        }
        return shards.get(shard);
    }

    ShardPlaces places() {
        return places;
    }

    @Override
    public boolean keepsLogOf(int shard) {
        return !shards.isEmpty() && running().stream().anyMatch(child -> child.awaitsLinksOf(shard));
    }

    @Override
    public void awaitUsers(long revision, long timeoutMillis, Consumer<List<Integer>> lacking) {
        RootReplica replica = rootReplica();
        if (replica == null || sharded || replica.store().state().isSharded()) {
            userSpread().await(revision, timeoutMillis, lacking);
        } else {
            lacking.accept(List.of());
        }
    }

    @Override
    public @Nullable String unready() {
        StartingReplicas replicas = starting;
        RootReplica replica = rootReplica();
        if (replica != null && !sharded && !replica.store().state().isSharded()) {
            replicas.awaitNone();
        }
        return replicas.isDone() || hasTime()
                ? replicas.unready()
                : "the node waits for the leader of the root to log the time";
    }

    @Override
    public boolean isCatchingUp() {
        return unready() != null && !starting.hasFailures();
    }

    @Override
    public void stepAside(Runnable ofRoot) {
        List<Runnable> transfers = running().stream()
                .filter(replica -> replica.leadingTerm() != 0)
                .<Runnable>map(replica -> replica.peers()::stepAside)
                .toList();
        sideBySide(transfers, ofRoot);
        beforeStop.run();
    }

    /**
     * Lets this node raise its shards before it stops; see {@link LastRaise}.
     *
     * @param answered returns at least each revision that a client has got from any node
     */
    public void raiseBeforeStop(ShardCalls calls, LongSupplier answered) {
        beforeStop = () -> LastRaise.ofAll(running(), peers(), calls, Math.max(answered.getAsLong(), clusterMicros()));
    }

    @Override
    public void close() {
        synchronized (orders) {
            synchronized (this) {
                root = null;
                sharded = false;
            }
            sideBySide(
                    shards.values().stream()
                            .<Runnable>map(hosted -> hosted::close)
                            .toList(),
                    () -> {});
            shards.clear();
        }
    }

    private void sideBySide(List<Runnable> tasks, Runnable own) {
        List<OwnedThread> threads = tasks.stream()
                .map(task -> new OwnedThread("varve-shard-stop-" + node(), task))
                .toList();
        try {
            threads.forEach(OwnedThread::start);
            own.run();
        } finally {
            threads.forEach(OwnedThread::join);
        }
    }

    private final class OwnShards implements StartingReplicas.Shards {

        @Override
        public Collection<Integer> all() {
            synchronized (ShardHost.this) { // See reports().
                return Stream.concat(places.shards().stream(), shards.keySet().stream())
                        .toList();
            }
        }

        @Override
        public boolean votesIn(int shard) {
            return places.voters(shard).contains(node());
        }

        @Override
        public @Nullable ReplicaReport report(int shard) {
            return ShardHost.this.report(shard);
        }

        @Override
        public boolean hasLeader(int shard) {
            return knowsLeader(shard);
        }
    }

    /** The catalogue, or else the replicas on this node. */
    private final class Places implements ShardPlaces {

        private volatile @Nullable ShardPlaces catalogue;

        @Override
        public List<Integer> shards() {
            ShardPlaces known = catalogue;
            return known != null
                    ? known.shards()
                    : shards.keySet().stream().sorted().toList();
        }

        @Override
        public List<String> nodes(int shard) {
            ShardPlaces known = catalogue;
            if (known != null) {
                return known.nodes(shard);
            }
            HostedShard hosted = shards.get(shard);
            HostedReplica replica = hosted == null ? null : hosted.replica();
            return replica == null
                    ? List.of()
                    : Stream.concat(
                                    replica.peers().configuration().voters().stream(),
                                    replica.peers().configuration().learners().stream())
                            .map(MessageIds::node)
                            .toList();
        }

        @Override
        public List<String> voters(int shard) {
            ShardPlaces known = catalogue;
            return known == null ? List.of() : known.voters(shard);
        }

        @Override
        public boolean isRetired(int shard) {
            ShardPlaces known = catalogue;
            return known != null && known.isRetired(shard);
        }

        @Override
        public boolean isGone(int shard) {
            ShardPlaces known = catalogue;
            return known != null && known.isGone(shard);
        }

        @Override
        public boolean isPlanned(int shard) {
            ShardPlaces known = catalogue;
            return known != null && known.isPlanned(shard);
        }

        @Override
        public int splittingParent(int shard) {
            ShardPlaces known = catalogue;
            return known == null ? 0 : known.splittingParent(shard);
        }

        @Override
        public Restored restored(int shard) {
            ShardPlaces known = catalogue;
            return known == null ? Restored.UNKNOWN : known.restored(shard);
        }

        @Override
        public int epoch(int shard) {
            ShardPlaces known = catalogue;
            return known == null ? 0 : known.epoch(shard);
        }

        @Override
        public boolean holdsJoins() {
            ShardPlaces known = catalogue;
            return known != null && known.holdsJoins();
        }
    }
}
