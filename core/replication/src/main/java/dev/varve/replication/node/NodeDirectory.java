package dev.varve.replication.node;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Directory;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Finds the other nodes, by this node's present replica of the root and by its {@link HostedGroups}. Thread-safe. */
final class NodeDirectory implements Directory {

    private final NodeHost host;

    /** The transport of the root; null until the node has opened its port. */
    volatile @Nullable RaftTransport network;

    NodeDirectory(NodeHost host) {
        this.host = host;
    }

    @Override
    public String node() {
        return host.node();
    }

    @Override
    public RaftTransport transport(int shard, int message) {
        RaftTransport root = network;
        if (root == null) {
            throw starting();
        }
        return shard == 0 && MessageIds.belongsToRoot(message) ? root : host.transport(shard);
    }

    @Override
    public List<String> replicas(int shard) {
        if (shard != 0) {
            return host.groups().nodes(shard);
        }
        RootReplica root = host.rootReplica();
        return Stream.concat(Stream.of(node()), root == null ? Stream.of() : root.peers().others().stream())
                .toList();
    }

    @Override
    public @Nullable String leader(int shard) {
        if (shard != 0) {
            return host.groups().leader(shard);
        }
        RootReplica root = host.rootReplica();
        return root == null ? null : root.peers().leader();
    }

    @Override
    public void doubt(int shard) {
        host.groups().doubt(shard);
    }

    @Override
    public OptionalInt newestMessage(String node) {
        RootReplica root = host.rootReplica();
        return root == null ? OptionalInt.empty() : root.peers().statuses().newestMessage(node);
    }

    @Override
    public void awaitUsers(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        RootReplica root = host.rootReplica();
        if (root == null) {
            callback.accept(starting());
        } else if (root.store().state().visibleRevision() >= revision) {
            callback.accept(null);
        } else {
            root.awaitRevision(revision, deadlineNanos, callback);
        }
    }

    private StoreException starting() {
        return new StoreException(StoreException.Kind.NO_LEADER, "node '" + node() + "' is starting or stopping");
    }
}
