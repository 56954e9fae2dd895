package dev.varve.replication.rpc;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.OptionalInt;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Gives a test the {@link Peers} of a bare transport, in a cluster that node a leads. */
public final class Calls implements Directory {

    private final RaftTransport transport;

    private Calls(RaftTransport transport) {
        this.transport = transport;
    }

    /** All nodes have the present version. */
    public static Peers of(RaftTransport transport) {
        Calls directory = new Calls(transport);
        return new Peers(directory, Ticker.system(), new Tasks(directory.node(), Runnable::run));
    }

    @Override
    public String node() {
        return transport.identity().node();
    }

    @Override
    public RaftTransport transport(int shard, int message) {
        return transport;
    }

    @Override
    public List<String> replicas(int shard) {
        return List.of();
    }

    @Override
    public String leader(int shard) {
        return "a";
    }

    @Override
    public void doubt(int shard) {}

    @Override
    public OptionalInt newestMessage(String node) {
        return OptionalInt.of(MessageIds.NEWEST);
    }

    @Override
    public void awaitUsers(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        callback.accept(null);
    }
}
