package dev.varve.replication.node;

import dev.varve.storage.StoreException;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** The members of the root, for the jobs of shards. It asks the node's present replica of the root. Thread-safe. */
public final class RootMembers {

    private final String node;
    private final Supplier<@Nullable RootReplica> root;

    RootMembers(String node, Supplier<@Nullable RootReplica> root) {
        this.node = node;
        this.root = root;
    }

    /** Returns whether this node is adding another one to the root. None begins while the catalogue holds joins. */
    public boolean admitsNode() {
        RootReplica replica = root.get();
        return replica != null && replica.members().isAdmitting();
    }

    /** Returns whether an operator has removed a node from the cluster, as far as this node knows without its disk. */
    public boolean isRemoved(String name) {
        RootReplica replica = root.get();
        return replica != null && replica.members().isRemoved(name);
    }

    /** Returns the other members that have lately answered. */
    public List<String> reachable() {
        RootReplica replica = root.get();
        return replica == null
                ? List.of()
                : replica.peers().others().stream()
                        .filter(replica.peers().statuses()::isReachable)
                        .toList();
    }

    /** Returns all other nodes, also those whose status has not arrived yet. Never blocks. */
    public List<String> others() {
        RootReplica replica = root.get();
        return replica == null ? List.of() : List.copyOf(replica.peers().others());
    }

    /** Returns whether only an operator may promote a learner. May wait for the disk. */
    public boolean staysLearner(String name) {
        RootReplica replica = root.get();
        return replica == null || replica.members().staysLearner(name);
    }

    /**
     * Makes a learner of the root a voter, or a voter a learner. Only the root's leader can do this, and not to itself.
     * May wait for the lock of the Raft node.
     *
     * @param callback receives null once the change is made, or why it is not
     */
    public void setVote(String name, boolean votes, Consumer<@Nullable StoreException> callback) {
        run(members -> members.setVote(name, votes, callback), callback);
    }

    private void run(Consumer<ClusterMembers> operation, Consumer<@Nullable StoreException> callback) {
        RootReplica replica = root.get();
        if (replica == null) {
            callback.accept(
                    new StoreException(StoreException.Kind.NO_LEADER, "node '" + node + "' is starting or stopping"));
        } else {
            operation.accept(replica.members());
        }
    }
}
