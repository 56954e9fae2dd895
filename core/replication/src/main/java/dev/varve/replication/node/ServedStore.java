package dev.varve.replication.node;

import dev.varve.replication.members.ClusterView;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.users.ServedUsers;
import dev.varve.sequencer.Sender;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreListener;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A node as a server sees it: its users, its members, its status, and its {@link #replica}. Thread-safe. */
public interface ServedStore extends AutoCloseable {

    /**
     * Returns the current replica, which is the root's if there are shards. A request fetches it once. It refuses
     * requests after it has been replaced.
     */
    Replica replica();

    /** Returns all replicas that run on this node now: first {@link #replica}, then those of shards. */
    default List<Replica> replicas() {
        NodeHost host = host();
        List<Replica> all = new ArrayList<>(List.of(replica()));
        all.addAll(host == null ? List.of() : host.groups().replicas());
        return all;
    }

    /** Returns the parts of a cluster node that outlast its replicas. Returns null on a single server. */
    default @Nullable NodeHost host() {
        return null;
    }

    /** See {@link HostedGroups#isSharded}. */
    default boolean isSharded() {
        NodeHost host = host();
        return host != null && host.groups().isSharded();
    }

    /** Registers a listener for measurements of all stores of the node, until this is closed. */
    void addListener(StoreListener listener);

    /**
     * Changes the members or the leader of the cluster, whichever node decides that. Never blocks.
     *
     * @param node the name of the node; null for any node, where the change allows it
     * @param sender the user who asks for it, and needs the right to administer the cluster
     * @param callback receives null once the change is made, or why it is not
     */
    void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback);

    /** Returns whether this is a single server, and no node of a cluster. */
    default boolean isStandalone() {
        return true;
    }

    /** Returns the election timeout of this node; 0 on a single server. */
    default int electionMillis() {
        return 0;
    }

    /** Returns the time on the ticker, by which deadlines are measured. */
    default long nanos() {
        return replica().store().state().environment().ticker().nanos();
    }

    /**
     * Transfers the leadership of all groups away from this node, and returns when it follows the new leaders. Returns
     * without one if none takes over within some seconds.
     */
    void stepAside();

    /** Returns the positions of unfinished scans. It may be replaced later, so callers must not keep it. */
    ScanCursors cursors();

    /** Returns the users of the store. */
    ServedUsers users();

    /** Returns the leader's name and HTTP address, {@code a=127.0.0.1:8080}; null if unknown. */
    @Nullable
    String leader();

    /** Reports this node's address for clients to the other nodes. Must be called once, before clients connect. */
    void advertise(String httpAddress);

    /** Returns why requests should go to another node; null if this node is ready. */
    @Nullable
    String unready();

    /**
     * Returns whether this node is {@linkplain #unready not ready} only because it lacks data of the others.
     * That ends by itself once it reaches a leader, unlike a failure or a full disk.
     */
    default boolean isCatchingUp() {
        return false;
    }

    /** Returns false if this node knows that it is no member of its cluster, as after its removal. */
    default boolean isMember() {
        return true;
    }

    /** Returns the members of the cluster and their status. */
    ClusterView view();

    /** Stops the node, and closes the store. */
    @Override
    void close();
}
