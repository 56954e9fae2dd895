package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.Connection;
import com.alipay.sofa.jraft.rpc.impl.ConnectionClosedEventListener;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * The calls for one shard on a {@link ServerConnection}. They have an order and limits of their own, so a slow shard
 * holds up no other. JRaft takes this object for the connection, so it cannot close that of all shards.
 *
 * <p>Confined to the event loop, except for the methods of {@link Connection}.
 */
final class ShardCalls implements Connection {

    /** The requests of all shards on a connection may take so many times the bytes of one shard. */
    private static final int BYTES_FACTOR = 4;

    /** Requests up to this size, such as heartbeats, are limited only by their number. */
    private static final int SMALL_BYTES = 1024;

    final Executor ordered;
    final AtomicInteger queued = new AtomicInteger();

    private final RaftTransport owner;
    private final Runnable failAll;
    private final Map<String, Object> attributes = new ConcurrentHashMap<>();
    private final Load usual = new Load();
    private final Load apart = new Load();

    /** @param failAll fails the calls in progress; called on any thread */
    ShardCalls(RaftTransport owner, Runnable failAll) {
        this.owner = owner;
        this.failAll = failAll;
        this.ordered = new OrderedTasks(owner.network::runForShard);
    }

    /** Returns what a request counts against. */
    Load loadOf(int message) {
        return message == owner.limitedApart ? apart : usual;
    }

    /** Requests in progress that share their limits. */
    final class Load {
        private int calls;
        private long bytes;

        /**
         * Returns whether a further request is within the limits.
         *
         * @param allBytes the size of the requests of all shards that are in progress on the connection
         */
        boolean hasRoom(int requestBytes, long allBytes) {
            TransportOptions limits = owner.network.options;
            long bytesMax = limits.maxPendingBytes();
            return calls < limits.maxCallsInFlight()
                    && (requestBytes <= SMALL_BYTES || (bytes < bytesMax && allBytes < BYTES_FACTOR * bytesMax));
        }

        void began(int requestBytes) {
            calls++;
            bytes += requestBytes;
        }

        void ended(int requestBytes) {
            calls--;
            bytes -= requestBytes;
        }
    }

    /** Notifies JRaft that the connection has ended. The result completes when no request is processed any more. */
    CompletableFuture<Void> end(String remoteAddress) {
        Runnable tell = () -> {
            for (ConnectionClosedEventListener listener : owner.closedListeners) {
                NettyRpcServer.tell(listener, this, remoteAddress);
            }
        };
        try {
            return CompletableFuture.runAsync(tell, ordered);
        } catch (RejectedExecutionException e) { // The network is closed, and this shard has no task left.
            return CompletableFuture.completedFuture(null);
        }
    }

    @Override
    public @Nullable Object getAttribute(String key) {
        return attributes.get(key);
    }

    @Override
    public void setAttribute(String key, Object value) {
        attributes.put(key, value);
    }

    @Override
    public @Nullable Object setAttributeIfAbsent(String key, Object value) {
        return attributes.putIfAbsent(key, value);
    }

    /** JRaft calls this when it drops the answers that wait behind an entry which the disk does not take. */
    @Override
    public void close() {
        failAll.run();
    }
}
