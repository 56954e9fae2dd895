package dev.varve.replication.transport;

import dev.varve.storage.io.Ticker;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultEventExecutorGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The network of one node: its event loop, its workers, one link to each peer, and the server that other nodes call.
 * The node and its replica share it, each through a {@link RaftTransport}.
 *
 * <p>One event loop carries all connections, so all their events have one order: a peer that reconnects is never seen
 * before its old connection is gone. The event loop only moves bytes. One core can carry more than Raft needs.
 *
 * <p>Thread-safe.
 */
final class Network {

    private static final int WORKERS = 4;
    private static final int WORKER_QUEUE = 4096;
    private static final long CLOSE_MILLIS = 2000;

    final TransportIdentity identity;
    final PeerAddresses addresses;
    final TransportSecurity security;
    final TransportOptions options;
    final Ticker ticker;
    final EventLoop loop;
    final EventExecutorGroup workers;

    /** The only worker that reports the answers to heartbeats. */
    final EventExecutor heartbeatWorker;

    final NettyRpcServer server;

    /** The transports that are open. */
    final List<RaftTransport> transports = new CopyOnWriteArrayList<>();

    final Map<String, PeerLink> links = new ConcurrentHashMap<>();
    private final EventLoopGroup loops;
    private final AtomicLong nextCall = new AtomicLong(1);

    Network(
            TransportIdentity identity,
            TransportSecurity security,
            PeerAddresses addresses,
            InetSocketAddress listen,
            TransportOptions options,
            Ticker ticker) {
        this.identity = identity;
        this.security = security;
        this.addresses = addresses;
        this.options = options;
        this.ticker = ticker;
        this.loops = new MultiThreadIoEventLoopGroup(
                1, new DefaultThreadFactory("varve-raft-io-" + identity.node(), true), NioIoHandler.newFactory());
        this.loop = loops.next();
        this.workers = new DefaultEventExecutorGroup(
                WORKERS,
                new DefaultThreadFactory("varve-raft-worker-" + identity.node(), true),
                WORKER_QUEUE,
                RejectedExecutionHandlers.reject());
        // Start the threads now, because a thread inherits the CPU priority of the thread that starts it.
        workers.forEach(each -> each.execute(() -> {}));
        this.heartbeatWorker = workers.next();
        this.server = new NettyRpcServer(this, listen);
    }

    PeerLink link(String peer) {
        return links.computeIfAbsent(peer, name -> new PeerLink(this, name));
    }

    long nextCall() {
        return nextCall.getAndIncrement();
    }

    /** Closes all connections at once, without notice to the peers, and stops the threads. Calls in flight fail. */
    void close() {
        server.close();
        links.values().forEach(PeerLink::close);
        loops.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS).awaitUninterruptibly(CLOSE_MILLIS);
        var _ = workers.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS);
    }
}
