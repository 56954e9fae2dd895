package dev.varve.sharding.replicas;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeParts;
import dev.varve.replication.node.ReplicaLoop;
import dev.varve.replication.transport.Envelope;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.files.UnusableDirectoryException;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A shard that has a directory on this node, with the loop that runs its replica. Thread-safe. */
final class HostedShard implements ReplicaLoop.Source<HostedReplica> {

    private static final Logger logger = LoggerFactory.getLogger(HostedShard.class);

    private final int shard;
    private final NodeParts node;
    private final ShardHost host;
    private final RaftTransport network;
    private final RootView root;
    private final ShardStatuses statuses;
    private final ReplicaLoop<HostedReplica> loop;

    /** Whether the first replica stands for election at once. */
    private final AtomicBoolean stands;

    /** The node from which an empty replica fetches its data, or null. */
    private volatile @Nullable String origin;

    HostedShard(
            int shard,
            boolean stands,
            NodeParts node,
            ShardHost host,
            RaftTransport network,
            RootView root,
            ShardStatuses statuses) {
        this.shard = shard;
        this.stands = new AtomicBoolean(stands);
        this.node = node;
        this.host = host;
        this.network = network;
        this.root = root;
        this.statuses = statuses;
        this.loop = new ReplicaLoop<>(node.options(), shard, this);
    }

    ReplicaLoop<HostedReplica> loop() {
        return loop;
    }

    @Override
    public HostedReplica start() throws IOException {
        long incarnation = MessageIds.incarnation(network.identity().cluster());
        if (!node.directories().has(shard)) { // The store was given up.
            var _ = node.directories().create(shard, node.options().node(), incarnation);
        }
        Store store = openStore();
        RaftTransport transport;
        ShardUsers users;
        try {
            requireOwn(store, incarnation);
            users = new ShardUsers(store.state(), root);
            transport = network.serving(Envelope.of(shard));
        } catch (IOException | RuntimeException | Error e) {
            store.close();
            throw e;
        }
        HostedReplica replica = new HostedReplica(node, host, loop, store, transport, root, users);
        replica.begin();
        return replica;
    }

    /** Opens the store at its checkpoint. No replica may use it. */
    Store openStore() {
        return Store.member(
                node.directories().path(shard),
                node.sizes(),
                node.environment(),
                () -> {
                    throw new UnusableDirectoryException("it holds no store; stop the node and remove the directory");
                },
                node.resources());
    }

    /** A directory that was copied from another node would let two processes vote as one member. */
    private void requireOwn(Store store, long incarnation) throws IOException {
        String owner = MessageIds.node(store.nodeId());
        if (store.incarnation() != incarnation
                || store.state().shard() != shard
                || !owner.equals(node.options().node())) {
            throw new IOException("the store in " + store.directory() + " belongs to shard "
                    + store.state().shard() + " on node '" + owner + "' of the cluster "
                    + MessageIds.cluster(store.incarnation()) + "; stop the node and move the directory away");
        }
    }

    /** Deletes the store, but only once the shard has a leader without it. It may be the last copy of its data. */
    @Override
    public void renew(String reason) throws IOException {
        String leader = statuses.leaderAmong(root.replica().peers().others(), shard);
        if (leader == null) {
            throw new IOException("its store is kept until another node leads the shard: " + reason);
        }
        logger.warn("giving up the store of shard {}; it is fetched again for a new member: {}", shard, reason);
        node.directories().delete(shard);
        origin = leader;
    }

    @Override
    public void began(HostedReplica replica) {
        if (stands.getAndSet(false)) {
            replica.stand();
        }
        String from = origin;
        if (from != null) {
            replica.fill(from);
        }
    }

    /** Lets an empty replica fetch its data from a node, now or once it is open. */
    void fill(String from) {
        origin = from;
        HostedReplica running = replica();
        if (running != null) {
            running.fill(from);
        }
    }

    /** Returns the replica; null while none runs. */
    @Nullable
    HostedReplica replica() {
        HostedReplica last = loop.replica();
        return last == null || last.retirement() != null || last.isClosed() ? null : last;
    }

    /** Returns the id of the last replica as a member; empty if none has started. */
    String member() {
        HostedReplica last = loop.replica();
        return last == null ? "" : last.store().nodeId();
    }

    /** Returns whether the last attempt to open the store has failed. */
    boolean cannotOpen() {
        String failure = loop.failure();
        return failure != null && !failure.equals(ReplicaReport.OUTDATED);
    }

    ReplicaReport report() {
        String failure = loop.failure();
        HostedReplica last = loop.replica();
        if (failure != null) {
            return ReplicaReport.closed(shard, member(), ReplicaReport.State.FAILED, failure);
        }
        return last == null ? ReplicaReport.closed(shard, "", ReplicaReport.State.OPENING, "") : ReplicaReport.of(last);
    }

    /** Closes the replica, and does not hand over. */
    void abandon(String reason) {
        loop.stop();
        HostedReplica last = loop.replica();
        if (last != null) {
            last.abandon(reason);
        }
    }

    /** Hands over if the replica leads, and closes it. */
    void close() {
        loop.stop();
        HostedReplica last = loop.replica();
        if (last != null) {
            last.close();
            last.retire("the node has closed its replica of shard " + shard);
        }
    }
}
