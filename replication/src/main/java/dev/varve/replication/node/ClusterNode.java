package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.Sender;
import dev.varve.replication.members.ClientQuestions;
import dev.varve.replication.members.ClusterDiscovery;
import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.members.PeerAddressBook;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.scans.CursorQuestions;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.TransportIdentity;
import dev.varve.replication.transport.TransportOptions;
import dev.varve.replication.transport.TransportSecurity;
import dev.varve.replication.users.ServedUsers;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreListener;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node of a cluster, for the life of its process. It owns the connections to the other nodes, their addresses, and
 * the positions of scans. When a checkpoint has been fetched, it closes its {@link ReplicatedStore}, installs the
 * checkpoint, and starts a new replica on the same connections.
 *
 * <p>That takes a second or two, during which requests are refused. Cursors and snapshots of the old store fail with
 * {@link Kind#CLOSED}. No request sees parts of both stores. Thread-safe.
 */
public final class ClusterNode implements ServedStore {

    private static final Logger logger = LoggerFactory.getLogger(ClusterNode.class);
    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final ClusterOptions options;
    private final PeerAddressBook addresses;
    private final Path data;
    private final StoreOptions sizes;
    private final Environment environment;
    private final Executor coldReads;
    private final Consumer<String> onWaiting;
    private final OwnedThread thread;
    private final AtomicLong fetchedBytes = new AtomicLong();

    /** The checkpoint that should replace the store, or null. */
    private final AtomicReference<@Nullable IncomingState> fetched = new AtomicReference<>();

    /** Why the store should be rebuilt, or null. */
    private final AtomicReference<@Nullable String> rebuildReason = new AtomicReference<>();

    @GuardedBy("this")
    private final List<StoreListener> listeners = new ArrayList<>();

    private volatile String http = "";
    private volatile ClientQuestions.Answerer answerer = ClientQuestions.Answerer.NONE;
    private volatile @Nullable Port port;
    private volatile ReplicatedStore replica;

    /** The connections and their users. A rebuilt node is a new member, and gets a new port. */
    private record Port(RaftTransport transport, ScanCursors cursors, ClientQuestions clients) {}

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
        this.options = options;
        this.addresses = new PeerAddressBook(options.peers(), options.search(environment.random()));
        this.data = data.toAbsolutePath();
        this.sizes = sizes;
        this.environment = environment;
        this.coldReads = coldReads;
        this.onWaiting = onWaiting;
        this.thread = new OwnedThread("varve-node-" + options.node(), this::run);
        this.replica = open();
        thread.start();
    }

    /** Starts a replica with the store in the directory. Rebuilds a damaged store if the options allow it. */
    private ReplicatedStore open() throws IOException {
        try {
            return startReplica();
        } catch (IOException | StoreException e) {
            if (!options.rebuild() || !isDamage(e)) {
                throw e;
            }
            renew(String.valueOf(e.getMessage()));
            return startReplica();
        }
    }

    private ReplicatedStore startReplica() throws IOException {
        try {
            TransportSecurity security = options.credentials().security(environment.random());
            Store store;
            try (ClusterDiscovery search = search(options, () -> false)) {
                store = Store.member(data, sizes, environment, search);
            }
            RaftTransport transport;
            try {
                transport = listen(store, security).child();
            } catch (IOException | RuntimeException | Error e) {
                store.close();
                throw e;
            }
            return new ReplicatedStore(
                    options,
                    store,
                    transport,
                    addresses,
                    coldReads,
                    () -> http,
                    this::fetched,
                    this::failed,
                    fetchedBytes);
        } catch (IOException | RuntimeException | Error e) {
            closePort(); // A retry may have to search, which needs the port.
            throw e;
        }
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
                security,
                addresses,
                options.listen(),
                new TransportOptions(
                        Math.max(defaults.maxFrameBytes(), frameBytes),
                        defaults.maxCallsInFlight(),
                        Math.max(defaults.maxPendingBytes(), 2 * frameBytes),
                        defaults.maxConnections(),
                        defaults.connectMillis()),
                environment.ticker());
        addresses.keepFresh(coldReads, transport::schedule);
        CursorQuestions questions = new CursorQuestions(
                transport, () -> members().configuration(), () -> members().statuses(), environment.ticker());
        ScanCursors cursors = new ScanCursors(store.nodeId(), environment, questions);
        questions.answer(cursors);
        port = new Port(
                transport,
                cursors,
                new ClientQuestions(
                        transport,
                        () -> members().others(),
                        () -> members().statuses(),
                        question -> answerer.answer(question)));
        return transport;
    }

    private void closePort() {
        Port open = port;
        if (open != null) {
            open.transport.close();
        }
    }

    /** Called when the node has failed because of damage in the log. */
    private @Nullable String failed(String why) {
        return options.rebuild() ? rebuild(why) : "start it with --rebuild";
    }

    private static boolean isDamage(Exception failure) {
        return switch (failure) {
            case StoreException e ->
                e.kind() == Kind.CORRUPTION
                        && !(e.getCause() instanceof CorruptionException damage && damage.isUnreadable());
            case CorruptionException ignored -> true; // The vote file is damaged.
            case NoSuchFileException ignored -> true; // The vote file is missing.
            default -> false;
        };
    }

    /** Replaces the store by that of a new member, but only once a node of the cluster has answered. */
    private void renew(String reason) throws IOException {
        logger.warn("giving up the store in {}; its node joins as a new member: {}", data, reason);
        closePort();
        try (ClusterDiscovery search = search(options.joining(), thread::isStopping)) {
            // Does not listen: this node belongs to a cluster, and must not tell a founder otherwise.
            StoreDirectory.renew(environment, data, search::search);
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
        String refusal = members().indispensable();
        if (refusal == null) {
            rebuildReason.set(why);
            thread.wake();
        }
        return refusal;
    }

    private void fetched(IncomingState checkpoint) {
        fetched.set(checkpoint);
        thread.wake();
    }

    private void run() {
        while (!thread.isStopping()) {
            String why = rebuildReason.getAndSet(null);
            IncomingState checkpoint = fetched.getAndSet(null);
            if (why != null) {
                replica.retire("the node is being rebuilt: " + why);
                replica.close();
                fetched.set(null); // The old store may have completed a checkpoint meanwhile.
                reopen(why);
            } else if (checkpoint != null) {
                replica.retire("the node is restarting with a checkpoint of the leader, which takes a moment");
                replica.close();
                install(checkpoint);
                reopen(null);
            } else {
                thread.await(Long.MAX_VALUE);
            }
        }
    }

    @SuppressWarnings("CatchingUnchecked") // After any error the node continues with its directory.
    private void install(IncomingState checkpoint) {
        try {
            replica.install(checkpoint);
        } catch (IOException | RuntimeException e) {
            logger.error("cannot replace the store with the checkpoint", e);
        }
    }

    /**
     * Starts the next replica. Retries until it starts or the node is closed.
     *
     * @param why the reason to give up the store first, or null
     */
    @SuppressWarnings("CatchingUnchecked") // No caller could handle the failure of the only node.
    private void reopen(@Nullable String why) {
        String reason = why;
        do {
            try {
                if (reason != null) {
                    renew(reason);
                    reason = null;
                }
                begin(open());
                return;
            } catch (IOException | RuntimeException | Error e) { // For example, too little memory or too few threads.
                replica.retire("the node cannot be started again: " + e.getMessage());
                logger.error("the node cannot be started again; retrying in a second", e);
            }
        } while (thread.pause(RETRY_NANOS));
    }

    /** Directs requests to a new replica. */
    private synchronized void begin(ReplicatedStore next) {
        listeners.forEach(next.store()::addListener);
        replica = next;
    }

    private ClusterMembers members() {
        return replica.members();
    }

    /** Returns the transport that owns the port. */
    RaftTransport transport() {
        return Objects.requireNonNull(port).transport;
    }

    /** Returns the number of bytes of checkpoints received over the network. */
    public long fetchedBytes() {
        return fetchedBytes.get();
    }

    @Override
    public Replica replica() {
        return replica;
    }

    @Override
    public synchronized void addListener(StoreListener listener) {
        listeners.add(listener);
        replica.store().addListener(listener);
    }

    @Override
    public void change(
            MemberChange change,
            @Nullable String name,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        ReplicatedStore current = replica;
        if (!current.refuses(callback)) {
            current.members().change(change, name, sender, deadlineNanos, callback);
        }
    }

    @Override
    public void stepAside() {
        members().stepAside();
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
        return members().leaderAddress();
    }

    @Override
    public void answerBy(ClientQuestions.Answerer own) {
        answerer = own;
    }

    @Override
    public CompletableFuture<Map<String, byte[]>> askOthers(byte[] question) {
        return Objects.requireNonNull(port).clients.ask(question);
    }

    @Override
    public void advertise(String httpAddress) {
        http = httpAddress;
    }

    @Override
    public @Nullable String unready() {
        return replica.unready();
    }

    @Override
    public ClusterView view() {
        return replica.view();
    }

    @Override
    public void close() {
        thread.stop();
        thread.join();
        try {
            replica.close();
        } finally {
            closePort();
        }
    }
}
