package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.members.ClusterDiscovery;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.scans.CursorQuestions;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.replication.users.ServedUsers;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreListener;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.NodeRestore;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node of a cluster, for the life of its process. It owns the connections to the other nodes, their addresses, the
 * positions of scans, and the {@link NodeHost}. When a checkpoint has been fetched, a {@link ReplicaLoop} closes the
 * replica, installs the checkpoint, and starts a new replica on the same connections.
 *
 * <p>That takes a second or two, during which requests are refused. Cursors and snapshots of the old store fail with
 * {@link Kind#CLOSED}. No request sees parts of both stores. Thread-safe.
 *
 * <p>Meanwhile the other nodes get failures for the messages of the replica. The connections stay open, so they count
 * this node as reachable for three seconds after its last status.
 */
public final class ClusterNode implements ServedStore {

    private static final Logger logger = LoggerFactory.getLogger(ClusterNode.class);

    private final ClusterOptions options;
    private final PeerAddressBook addresses;
    private final Path data;
    private final StoreOptions sizes;
    private final Environment environment;
    private final Executor coldReads;
    private final Consumer<String> onWaiting;
    private final NodeParts parts;
    private final NodeHost host;
    private final ReplicaLoop<RootReplica> loop;

    @GuardedBy("this")
    private final List<StoreListener> listeners = new ArrayList<>();

    private volatile String http = "";
    private volatile @Nullable Port port;
    private volatile RootReplica replica;

    /** The level of the root's store. The port needs it before the replica exists, and may outlive the store. */
    private volatile IntSupplier level = () -> 0;

    /** The connections and their users. A rebuilt node is a new member, and gets a new port. */
    private record Port(RaftTransport transport, ScanCursors cursors) {}

    /**
     * Starts a node. If its directory is empty, the node founds a cluster or searches for one, however long that takes.
     *
     * @param environment also has the memory budget, which the node hands to its replica
     * @param coldReads runs reads of the sequencer that may wait for the disk
     * @param onWaiting receives, repeatedly, which nodes this one waits for while it has no store
     * @throws StoreException if the store cannot be opened
     * @throws IOException if the node cannot listen or take part, or if the store belongs to another node
     */
    @SuppressWarnings("exports") // Environment is exported to the modules that use this package.
    public ClusterNode(
            ClusterOptions options,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            Consumer<String> onWaiting)
            throws IOException {
        this(options, data, sizes, environment, coldReads, onWaiting, host -> {});
    }

    /**
     * Starts a node, like the other constructor.
     *
     * @param setUp receives the host before the first replica starts, so that its listeners see each replica before it
     *     leads. The host has no transport yet
     */
    @SuppressWarnings("exports")
    public ClusterNode(
            ClusterOptions options,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            Consumer<String> onWaiting,
            Consumer<NodeHost> setUp)
            throws IOException {
        this.options = options;
        this.addresses = new PeerAddressBook(options.peers(), options.search(environment.random()));
        this.data = data.toAbsolutePath();
        this.sizes = sizes;
        this.environment = environment.with(OwnedFiles.of(environment.files(), data));
        this.coldReads = coldReads;
        this.onWaiting = onWaiting;
        this.parts = new NodeParts(
                options,
                sizes,
                this.environment,
                Store.resources(this.data, sizes, environment),
                new ShardDirectories(this.environment, this.data),
                coldReads,
                new AtomicLong());
        this.host = new NodeHost(parts);
        setUp.accept(host);
        this.loop = new ReplicaLoop<>(options, 0, new Root());
        this.replica = loop.open();
        loop.start();
    }

    /** How the replica of the root starts. */
    private final class Root implements ReplicaLoop.Source<RootReplica> {

        @Override
        public RootReplica start() throws IOException {
            try {
                return startReplica();
            } catch (IOException | RuntimeException | Error e) {
                closePort(); // A retry may have to search, which needs the port.
                throw e;
            }
        }

        /** Replaces the store by that of a new member, but only once a node of the cluster has answered. */
        @Override
        public void renew(String reason) throws IOException {
            logger.warn("giving up the store in {}; its node joins as a new member: {}", data, reason);
            closePort();
            try (ClusterDiscovery search = search(options.joining(), loop::isStopping)) {
                // Does not listen: this node belongs to a cluster, and must not tell a founder otherwise.
                StoreDirectory.renew(environment, data, search::search);
            }
        }

        @Override
        public void began(RootReplica next) {
            synchronized (ClusterNode.this) {
                listeners.forEach(next.store()::addListener);
                replica = next;
            }
        }
    }

    private RootReplica startReplica() throws IOException {
        TransportSecurity security = options.credentials().security(environment.random());
        if (NodeRestore.awaitsStart(environment.files(), data)) {
            try (ClusterDiscovery search = search(options, () -> false)) {
                NodeRestore.start(environment, data, search::foundsRestored);
            }
        }
        Store store;
        try (ClusterDiscovery search = search(options, () -> false)) {
            store = Store.member(data, sizes, environment, search, parts.resources());
        }
        RaftTransport transport;
        Users users;
        try {
            if (store.state().shard() != 0) {
                throw new IOException("the store in " + data + " is that of shard "
                        + store.state().shard()
                        + ": give the directory of the node with --data, which has the directory 'shards'");
            }
            users = new Users(store.state(), store.state().log().clock()::micros, coldReads);
            level = store.state()::clusterLevel;
            transport = listen(store, security).child();
        } catch (IOException | RuntimeException | Error e) {
            store.close();
            throw e;
        }
        RootReplica root = new RootReplica(parts, host, loop, store, transport, users, addresses, () -> http);
        root.begin();
        try {
            host.began(root);
        } catch (IOException | RuntimeException | Error e) {
            root.close();
            throw e;
        }
        return root;
    }

    private ClusterDiscovery search(ClusterOptions how, BooleanSupplier stopped) throws IOException {
        TransportSecurity security = how.credentials().security(environment.random());
        return new ClusterDiscovery(how, addresses, security, environment.ticker(), stopped, onWaiting);
    }

    /** Opens the port for the member that a store belongs to, unless it is open. */
    private RaftTransport listen(Store store, TransportSecurity security) throws IOException {
        String owner = MessageIds.node(store.nodeId());
        if (!owner.equals(options.node())) {
            throw new IOException("the store in " + store.directory() + " is that of node '" + owner + "', not of '"
                    + options.node() + "': start it with --node-id " + owner + ", or give another --data");
        }
        TransportIdentity identity =
                new TransportIdentity(MessageIds.cluster(store.incarnation()), options.node(), store.nodeId());
        Port open = port;
        if (open != null
                && !open.transport.isClosed()
                && open.transport.identity().equals(identity)) {
            return open.transport;
        }
        closePort();
        addresses.refresh();
        int frameBytes = ReplicatedStore.frameBytes(store.options());
        TransportOptions defaults = TransportOptions.defaults();
        RaftTransport transport = RaftTransport.start(
                identity,
                security.refusingClearText(() -> level.getAsInt() >= ClusterLevel.VERSION_0_7),
                addresses,
                options.listen(),
                new TransportOptions(
                        ReplicatedStore.FRAME_BYTES_MAX,
                        defaults.maxCallsInFlight(),
                        Math.max(defaults.maxPendingBytes(), 2 * frameBytes),
                        defaults.maxConnections(),
                        defaults.connectMillis(),
                        options.electionMillis()),
                environment.ticker(),
                environment.allocator());
        addresses.keepFresh(coldReads, transport::schedule);
        CursorQuestions questions = new CursorQuestions(host.peers(), () -> peers().configuration());
        ScanCursors cursors = new ScanCursors(store.nodeId(), environment, questions);
        CursorQuestions.answer(transport, cursors);
        port = new Port(transport, cursors);
        host.listening(transport);
        return transport;
    }

    /** Closes the port, and before that the shards, which use it. */
    private void closePort() {
        host.close();
        Port open = port;
        if (open != null) {
            open.transport.close();
        }
    }

    /**
     * Gives up the store, and fetches all data from the leader as a new member of the cluster. For a store that is too
     * damaged to be repaired. Returns at once; the work continues in the background.
     *
     * @param why the reason, for the log
     * @return null if the node will be rebuilt; otherwise why it must not be
     */
    public @Nullable String rebuild(String why) {
        return loop.rebuild(why);
    }

    private GroupPeers peers() {
        return replica.peers();
    }

    /** Returns the transport that owns the port. */
    RaftTransport transport() {
        return Objects.requireNonNull(port).transport;
    }

    /** Returns the number of bytes of checkpoints received over the network. */
    public long fetchedBytes() {
        return parts.fetchedBytes().get();
    }

    @Override
    public Replica replica() {
        return replica;
    }

    @Override
    public boolean isStandalone() {
        return false;
    }

    @Override
    public int electionMillis() {
        return options.electionMillis();
    }

    @Override
    public NodeHost host() {
        return host;
    }

    @Override
    public void addListener(StoreListener listener) {
        synchronized (this) {
            listeners.add(listener);
            replica.store().addListener(listener);
        }
        host.listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica started) {
                if (started.shard() != 0) {
                    started.store().addListener(listener);
                }
            }

            @Override
            public void ended(ShardReplica ended) {}
        });
    }

    @Override
    public void change(
            MemberChange change,
            @Nullable String name,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        RootReplica current = replica;
        if (!current.refuses(callback)) {
            current.members().change(change, name, sender, deadlineNanos, callback);
        }
    }

    @Override
    public void stepAside() {
        host.groups().stepAside(replica.peers()::stepAside);
    }

    @Override
    public ScanCursors cursors() {
        return Objects.requireNonNull(port).cursors;
    }

    @Override
    public ServedUsers users() {
        return replica.users();
    }

    @Override
    public @Nullable String leader() {
        return replica.members().leaderAddress();
    }

    @Override
    public void advertise(String httpAddress) {
        http = httpAddress;
    }

    @Override
    public @Nullable String unready() {
        String why = replica.unready(host.groups()::knowsLeader);
        return why == null ? host.groups().unready() : why;
    }

    @Override
    public boolean isCatchingUp() {
        return replica.members().isCatchingUp(host.groups()::knowsLeader)
                || host.groups().isCatchingUp();
    }

    @Override
    public boolean isMember() {
        return replica.members().isMember();
    }

    @Override
    public ClusterView view() {
        return replica.view();
    }

    @Override
    public void close() {
        loop.stop();
        try {
            host.close(); // First, because the shards need the root.
            replica.close();
        } finally {
            host.peers().tasks().close();
            host.timers().close();
            closePort();
        }
    }
}
