package dev.varve.replication.rpc;

import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What a node knows about its cluster, for {@link Peers}. The root counts as shard 0. No method blocks. */
public interface Directory {

    /** Returns the name of this node. */
    String node();

    /** Returns the transport that carries a message to a shard, or for 0 to the root or a node. */
    RaftTransport transport(int shard, int message);

    /** Returns the nodes with a replica of a shard. */
    List<String> replicas(int shard);

    /** Returns the node that probably leads a shard, or null. */
    @Nullable
    String leader(int shard);

    /** Takes note that the {@link #leader} has refused a call, or has not answered. */
    void doubt(int shard);

    /** Returns the highest number of a message that another node answers; empty if it has not reported that. */
    OptionalInt newestMessage(String node);

    /** Waits until this node has the users as of a revision of the root. The callback gets null, or why it has not. */
    void awaitUsers(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback);
}
