package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.ForwardingTurns;
import dev.varve.replication.levels.ValueLimitRaising;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.Envelope;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.replication.transport.Timers;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.IntPredicate;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a {@link ClusterNode} that outlast its replicas and its port: the calls to other nodes, the handlers for
 * their calls, and the timers. Higher modules add their handlers and listeners here. Thread-safe.
 */
public final class NodeHost {

    /** Stands for a shard in {@link #transport}, and addresses a node itself. */
    public static final int NODE = 0;

    private final NodeParts node;
    private final Timers timers;
    private final RootMembers members;
    private final ReplicaListeners listeners = new ReplicaListeners();
    private final NodeDirectory directory = new NodeDirectory(this);
    private final Peers peers;
    private final ForwardingTurns turns;
    private final Map<Class<?>, Object> attachments = new ConcurrentHashMap<>();

    @GuardedBy("this")
    private final Map<Integer, CallHandler> handlers = new HashMap<>();

    private volatile HostedGroups groups = HostedGroups.NONE;
    private volatile @Nullable Port port;

    /** The last replica of the root. Null until one has started on the present port. */
    private volatile @Nullable RootReplica root;

    private volatile IntSupplier heldLevel = () -> ClusterLevel.HIGHEST;

    /** Learns of the replicas on this node, also of the root. Is called by one thread at a time, and must not block. */
    public interface Listener {

        /** A replica starts. It decides no command before this returns. Handlers on its transport end with it. */
        void started(ShardReplica replica);

        /** A replica has been closed. Another one of the same shard may follow. */
        void ended(ShardReplica replica);
    }

    /** The parts that end with the port of the node. */
    private record Port(RaftTransport network, RaftTransport transport, Map<Integer, RaftTransport> callers) {
        RaftTransport receiver(int message) {
            return MessageIds.belongsToRoot(message) ? network : transport;
        }
    }

    NodeHost(NodeParts node) {
        this.node = node;
        this.timers = new Timers(node.options().node());
        this.members = new RootMembers(node.options().node(), this::rootReplica);
        this.peers = new Peers(directory, node.environment().ticker(), new Tasks(node(), node.blocking()));
        this.turns = new ForwardingTurns(
                peers,
                timers::schedule,
                ForwardingTurns.Memory.of(node.environment().allocator()),
                node.environment().heapBytes(),
                node.environment().wallMicros());
        serve(ForwardingTurns.CALL, turns::asked);
        serve(ValueLimitRaising.RAISE, bytes -> valueLimit().raise(bytes));
        serve(
                ValueLimitRaising.CAPACITY,
                _ -> CompletableFuture.completedFuture(valueLimit().capacityBytes()));
    }

    /** Returns the name of this node. */
    public String node() {
        return node.options().node();
    }

    /** Returns the election timeout of this node. */
    public int electionMillis() {
        return node.options().electionMillis();
    }

    /** Returns the members of the root. */
    public RootMembers members() {
        return members;
    }

    /** Returns the replica of the root, or null if none runs now. */
    public @Nullable ShardReplica runningRoot() {
        RootReplica replica = root;
        return replica == null || replica.retirement() != null ? null : replica;
    }

    /** Returns the timers that end only with the node, and not with its port. */
    public Timers timers() {
        return timers;
    }

    /** Adds a listener, and notifies it of the replicas that run already. */
    public void listen(Listener listener) {
        listeners.add(listener);
    }

    /** Keeps an object of a higher module for the life of the node, so that any code with the node can find it. */
    public void attach(Object part) {
        attachments.put(part.getClass(), part);
    }

    /** Returns the {@linkplain #attach attached} object of a class, or null. */
    public <T> @Nullable T attached(Class<T> type) {
        return type.cast(attachments.get(type));
    }

    /** Keeps the cluster from rising above a level, which the supplier returns without blocking. */
    public void holdLevelAt(IntSupplier level) {
        heldLevel = level;
    }

    // ---- Calls between nodes ----

    /** Returns the calls to other nodes, which last as long as this one. */
    public Peers peers() {
        return peers;
    }

    /** Returns the turns of large commands that travel from or to this node. */
    public ForwardingTurns turns() {
        return turns;
    }

    /**
     * Returns a transport that calls a shard on any node, or with {@link #NODE} that node itself. It may be replaced
     * later, so callers must not keep it.
     */
    public RaftTransport transport(int shard) {
        Port open = Objects.requireNonNull(port, "the node has no port yet");
        RaftTransport known = open.callers.get(shard);
        return known != null
                ? known
                : open.callers.computeIfAbsent(shard, id -> open.transport.calling(Envelope.of(id)));
    }

    /** Drops what this node keeps for its calls to some groups. */
    public void forget(IntPredicate isGone) {
        Port open = port;
        if (open == null) {
            return;
        }
        for (int shard : List.copyOf(open.callers.keySet())) {
            if (isGone.test(shard)) {
                open.callers.remove(shard);
                peers.places().forget(shard);
            }
        }
    }

    /** Registers the handler for calls to this {@linkplain #NODE node itself}, as long as the node runs. */
    public synchronized void handle(int number, CallHandler handler) {
        handlers.put(number, handler);
        Port open = port;
        if (open != null) {
            open.receiver(number).handle(number, handler);
        }
    }

    /** Answers a message to this {@linkplain #NODE node itself}, as long as the node runs. */
    public <Q, A> void serve(Rpc<Q, A> rpc, Rpc.Handler<Q, A> handler) {
        handle(rpc.number(), rpc.handledBy(handler));
    }

    // ---- Further groups ----

    /** Answers a message to each replica of a shard on this node, as long as the node runs. */
    public <Q, A> void serveShards(Rpc<Q, A> rpc, BiFunction<ShardReplica, Q, CompletableFuture<A>> handler) {
        listen(new Listener() {
            @Override
            public void started(ShardReplica replica) {
                if (replica.shard() != 0) {
                    replica.transport().handle(rpc.number(), rpc.handledBy(request -> handler.apply(replica, request)));
                }
            }

            @Override
            public void ended(ShardReplica replica) {}
        });
    }

    /** Lets the node run groups beside the root. Must be called before its first replica starts. */
    public void host(HostedGroups further) {
        groups = further;
    }

    /** Returns the groups beside the root. */
    public HostedGroups groups() {
        return groups;
    }

    /** Returns what a replica needs of the node. */
    public NodeParts parts() {
        return node;
    }

    // ---- For the node and its replicas ----

    /** Called when the node has opened its port. */
    void listening(RaftTransport network) {
        Port open = new Port(network, network.serving(Envelope.NODE), new ConcurrentHashMap<>());
        groups.listening(open.transport);
        synchronized (this) {
            handlers.forEach((number, handler) -> open.receiver(number).handle(number, handler));
            port = open;
            directory.network = network;
        }
    }

    /** Called when a replica of the root has started. */
    void began(RootReplica replica) throws IOException {
        root = replica;
        groups.rootStarted(replica);
    }

    @Nullable
    RootReplica rootReplica() {
        return root;
    }

    ValueLimitRaising valueLimit() {
        return startedRoot().members().valueLimit();
    }

    private RootReplica startedRoot() {
        RootReplica replica = rootReplica();
        if (replica == null) {
            throw new StoreException(StoreException.Kind.OVERLOADED, "the node is starting; nothing was written");
        }
        return replica;
    }

    ReplicaListeners listeners() {
        return listeners;
    }

    /** Returns the highest level that this node can read and allows. */
    int allowedLevel() {
        return Math.min(node.options().profile().maxLevel(), heldLevel.getAsInt());
    }

    /** Closes the further groups, and takes no more calls. Both start again with the next port and root. */
    void close() {
        root = null;
        groups.close();
        Port open = port;
        if (open != null) {
            open.transport.close();
        }
    }
}
