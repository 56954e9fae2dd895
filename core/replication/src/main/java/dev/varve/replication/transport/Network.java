package dev.varve.replication.transport;

import com.alipay.sofa.jraft.util.ThreadPoolUtil;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.DefaultSelectStrategyFactory;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.util.concurrent.DefaultEventExecutorGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The network of one node: its event loop, its workers, its links to each peer, and the server that other nodes call.
 * The node and its replicas share it, each through a {@link RaftTransport}.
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
    private static final long IDLE_SECONDS = 60;

    final TransportIdentity identity;
    final PeerAddresses addresses;
    final TransportSecurity security;
    final TransportOptions options;
    final Ticker ticker;
    final Allocator allocator;
    final EventLoop loop;
    final EventExecutorGroup workers;

    /** The only worker that reports the answers to heartbeats. */
    final EventExecutor heartbeatWorker;

    final NettyRpcServer server;

    /** The transports of the root and its node that are open. */
    final List<RaftTransport> transports = new CopyOnWriteArrayList<>();

    /** The transports that handle the calls for a shard, by its id. */
    final Map<Integer, RaftTransport> shards = new ConcurrentHashMap<>();

    private final Map<Lane, Map<String, PeerLink>> links = new EnumMap<>(Lane.class);

    /** Null until a shard needs a thread. Written under the monitor. */
    private volatile @Nullable ShardThreads shardThreads;

    private final EventLoopGroup loops;
    private final AtomicLong nextCall = new AtomicLong(1);

    /**
     * The threads of all shards. Their tasks may wait for the lock of a shard's Raft node, and must not delay the root.
     *
     * @param pool runs {@link OrderedTasks}, so it has at most one thread for each shard and connection
     */
    private record ShardThreads(EventExecutorGroup workers, ExecutorService pool) {}

    Network(
            TransportIdentity identity,
            TransportSecurity security,
            PeerAddresses addresses,
            InetSocketAddress listen,
            TransportOptions options,
            Ticker ticker,
            Allocator allocator) {
        this.allocator = allocator;
        allocator.expectPeers();
        this.identity = identity;
        this.security = security;
        this.addresses = addresses;
        this.options = options;
        this.ticker = ticker;
        this.loops = new MultiThreadIoEventLoopGroup(
                1,
                new DefaultThreadFactory("varve-raft-io-" + identity.node(), true),
                thread -> new RestingIoHandler(thread, DefaultSelectStrategyFactory.INSTANCE.newSelectStrategy()));
        this.loop = loops.next();
        this.workers = startWorkers("varve-raft-worker-");
        this.heartbeatWorker = workers.next();
        for (Lane lane : Lane.values()) {
            links.put(lane, new ConcurrentHashMap<>());
        }
        this.server = new NettyRpcServer(this, listen);
    }

    private EventExecutorGroup startWorkers(String prefix) {
        EventExecutorGroup group = new DefaultEventExecutorGroup(
                WORKERS,
                new DefaultThreadFactory(prefix + identity.node(), true),
                WORKER_QUEUE,
                RejectedExecutionHandlers.reject());
        // Start the threads now, because a thread inherits the CPU priority of the thread that starts it.
        group.forEach(each -> each.execute(() -> {}));
        return group;
    }

    EventExecutorGroup shardWorkers() {
        return shardThreads().workers();
    }

    /** Runs a task of a shard on a thread of its own. */
    void runForShard(Runnable task) {
        shardThreads().pool().execute(task);
    }

    private ShardThreads shardThreads() {
        ShardThreads started = shardThreads;
        return started == null ? startShardThreads() : started;
    }

    private synchronized ShardThreads startShardThreads() {
        ShardThreads started = shardThreads;
        if (started == null) {
            ExecutorService pool = ThreadPoolUtil.newBuilder()
                    .poolName("varve-shard-calls")
                    .enableMetric(false)
                    .coreThreads(0)
                    .maximumThreads(Integer.MAX_VALUE)
                    .keepAliveSeconds(IDLE_SECONDS)
                    .workQueue(new SynchronousQueue<>())
                    .threadFactory(new DefaultThreadFactory("varve-shard-calls-" + identity.node(), true))
                    .build();
            // The workers of a closed network reject all tasks, and new ones would never be stopped.
            started = new ShardThreads(workers.isShuttingDown() ? workers : startWorkers("varve-shard-worker-"), pool);
            shardThreads = started;
        }
        return started;
    }

    PeerLink link(String peer, Lane lane) {
        return links(lane).computeIfAbsent(peer, name -> new PeerLink(this, name, lane));
    }

    /** Returns the links of a lane that were ever used, by peer. */
    Map<String, PeerLink> links(Lane lane) {
        return Objects.requireNonNull(links.get(lane));
    }

    /** Returns the transports whose Raft messages use a lane. They are notified when its connections begin and end. */
    Collection<RaftTransport> groupsOn(Lane lane) {
        return switch (lane) {
            case ROOT -> transports;
            case RAFT -> shards.values();
            case CALLS -> List.of();
        };
    }

    /** Adds the handlers that read and write the frames of a new connection. */
    FrameDecoder addFraming(Channel channel, int maxFrameBytes) {
        FrameDecoder decoder = new FrameDecoder(maxFrameBytes, allocator, StallTimer.ofInput(channel, options));
        channel.pipeline().addLast(new FrameWriter(StallTimer.ofOutput(channel, options)), decoder);
        return decoder;
    }

    /**
     * Charges a large frame of our own, which may outlive the request for which it was made.
     *
     * @return the task that releases the memory; null for a small frame
     */
    @Nullable
    Runnable charge(ByteBuf frame) {
        if (frame.readableBytes() < Allocator.LARGE_BYTES) {
            return null;
        }
        Account memory = allocator.open(Purpose.NODE);
        memory.adopt(Allocator.sizeOf(frame.readableBytes()));
        return memory::close;
    }

    /** Writes a frame without a flush. {@code release} runs when the socket has it, or the connection has ended. */
    static void write(Channel channel, ByteBuf frame, @Nullable Runnable release) {
        var _ = release == null
                ? channel.write(frame, channel.voidPromise())
                : channel.write(frame).addListener(_ -> release.run());
    }

    long nextCall() {
        return nextCall.getAndIncrement();
    }

    /** Closes all connections at once, without notice to the peers, and stops the threads. Calls in flight fail. */
    void close() {
        server.close();
        links.values().forEach(ofLane -> ofLane.values().forEach(PeerLink::close));
        loops.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS).awaitUninterruptibly(CLOSE_MILLIS);
        stopThreads();
    }

    private synchronized void stopThreads() {
        var _ = workers.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS);
        ShardThreads started = shardThreads;
        if (started != null) {
            var _ = started.workers().shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS);
            started.pool().shutdown();
        }
    }
}
