package dev.varve.replication.node;

import dev.varve.replication.repair.FallbackKeys;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.Store;
import java.io.IOException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The Raft groups that a node runs beside the root. Shards implement this, and register it with
 * {@link NodeHost#host}. The defaults describe a node without further groups. Thread-safe. Only the methods of the
 * node's life may block.
 */
public interface HostedGroups {

    /** No further groups. */
    HostedGroups NONE = new HostedGroups() {};

    /** State that follows the log of one replica, also of the root, and ends with that replica. */
    interface Follower extends FallbackKeys.Ownership {

        /** The replica has started, and is certain to call {@link #close}. */
        default void begin() {}

        /** See {@link Replica#descriptor}. */
        default Descriptor descriptor() {
            return Descriptor.UNSHARDED;
        }

        /** Returns false if the replica cannot tell which keys it has. */
        default boolean knowsKeys() {
            return true;
        }

        /** See {@link Replica#isRetired}. */
        default boolean isRetired() {
            return false;
        }

        /** The replica has been closed. */
        default void close() {}
    }

    // ---- The life of the node ----

    /** The node has opened its port. The transport takes the calls to the node itself. */
    default void listening(RaftTransport transport) {}

    /** Returns the follower of a store whose replica starts. No entry is applied during this call. */
    default Follower follow(Store store) {
        return new Follower() {};
    }

    /** A replica of the root has started. */
    default void rootStarted(RootReplica root) throws IOException {}

    /**
     * A replica has passed a split, and has linked the store of the child.
     *
     * @param stands whether the child should stand for election at once
     */
    default void split(int child, boolean stands) {}

    /** Hands over the groups that this node leads, while it does the same for the root. Waits for the transfers. */
    default void stepAside(Runnable ofRoot) {
        ofRoot.run();
    }

    /** Closes all replicas. They start again with the next root. */
    default void close() {}

    // ---- This node ----

    /** Returns the replicas that run now, without the root. */
    default List<ShardReplica> replicas() {
        return List.of();
    }

    /** Returns whether a replica must keep its log, because other nodes may still need a split in it. */
    default boolean keepsLogOf(int group) {
        return false;
    }

    /** Returns why this node is not ready although its root is, or null. */
    default @Nullable String unready() {
        return null;
    }

    /** See {@link ServedStore#isCatchingUp}. */
    default boolean isCatchingUp() {
        return false;
    }

    // ---- The cluster ----

    /** Returns whether this node has applied the split that enables shards, or has a replica of a shard. */
    default boolean isSharded() {
        return false;
    }

    /** Returns the nodes that have a replica of a group, or are about to get one. */
    default List<String> nodes(int group) {
        return List.of();
    }

    /** Returns the groups of which a node has a replica. Such a node is not removed. */
    default List<Integer> groupsOn(String node) {
        return List.of();
    }

    /** Returns the leader of a group, or null. */
    default @Nullable String leader(int group) {
        return null;
    }

    /** The leader of a group has refused a call, or has not answered. */
    default void doubt(int group) {}

    /** Returns whether this node knows the leader of some group. It then serves clients while the root has none. */
    default boolean knowsLeader() {
        return false;
    }

    /** Returns whether no node may join the cluster now. */
    default boolean holdsJoins() {
        return false;
    }

    /** Waits until all groups have the users up to a revision of the root. Passes those that lack them in the end. */
    default void awaitUsers(long revision, long timeoutMillis, Consumer<List<Integer>> lacking) {
        lacking.accept(List.of());
    }
}
