package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.InvokeCallback;
import dev.varve.storage.io.Ticker;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.EventLoop;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultEventExecutorGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.EventExecutorGroup;
import io.netty.util.concurrent.RejectedExecutionHandlers;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The network of one node: its event loop, its workers, one link to each peer, and the server that other nodes call.
 * JRaft's messages and our own calls share the links.
 *
 * <p>One event loop carries all connections, so all their events have one order: a peer that reconnects is never seen
 * before its old connection is gone. The event loop only moves bytes. One core can carry more than Raft needs.
 *
 * <p>Thread-safe.
 */
public final class RaftTransport implements AutoCloseable {

    private static final int WORKERS = 4;
    private static final int WORKER_QUEUE = 4096;
    private static final long CLOSE_MILLIS = 2000;

    private static final Logger logger = LoggerFactory.getLogger(RaftTransport.class);

    private final TransportIdentity identity;
    private final PeerAddresses addresses;
    private final TransportSecurity security;
    private final TransportOptions options;
    private final Ticker ticker;
    private final EventLoopGroup loops;
    private final EventLoop loop;
    private final EventExecutorGroup workers;
    private final EventExecutor heartbeatWorker;
    private final NettyRpcServer server;
    private final Map<String, PeerLink> links = new ConcurrentHashMap<>();
    private final List<Consumer<String>> connectListeners = new CopyOnWriteArrayList<>();
    private final List<Consumer<String>> disconnectListeners = new CopyOnWriteArrayList<>();
    private volatile LongConsumer largeMessages = bytes -> {};
    private final Map<Integer, CallHandler> handlers = new ConcurrentHashMap<>();
    private final AtomicLong nextCall = new AtomicLong(1);
    private final AtomicBoolean closed = new AtomicBoolean();

    private RaftTransport(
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

    /**
     * Starts the network of a node.
     *
     * @param identity the identity of the node
     * @param security how nodes prove their identity
     * @param addresses the addresses of the other nodes
     * @param listen the address to listen on; port 0 selects a free port: see {@link #address}
     * @throws IOException if it cannot listen there
     */
    public static RaftTransport start(
            TransportIdentity identity,
            TransportSecurity security,
            PeerAddresses addresses,
            InetSocketAddress listen,
            TransportOptions options,
            Ticker ticker)
            throws IOException {
        RaftTransport transport = new RaftTransport(identity, security, addresses, listen, options, ticker);
        try {
            transport.server.bind();
        } catch (IOException | RuntimeException e) {
            transport.close();
            throw e;
        }
        return transport;
    }

    /** Returns the address on which this node listens. */
    public InetSocketAddress address() {
        return server.address();
    }

    /** Returns the server that other nodes call. Register all processors before the peers learn the address. */
    public NettyRpcServer server() {
        return server;
    }

    /** Returns the identity of this node. */
    public TransportIdentity identity() {
        return identity;
    }

    /**
     * Registers the handler for calls with a message number. Do this before the peers learn the address.
     *
     * @param number {@value MessageNumbers#FIRST_OWN} or above
     */
    public void handle(int number, CallHandler handler) {
        handlers.put(number, handler);
    }

    /** Returns the handler for calls with a message number, or null. */
    public @Nullable CallHandler handler(int number) {
        return handlers.get(number);
    }

    /**
     * Calls another node. Calls from one thread to one node arrive in order.
     *
     * @param number the number of the message, for which the peer has a {@link #handle handler}
     * @param callback called once, usually on a thread of the transport
     */
    public void call(String peer, int number, byte[] body, long timeoutMillis, CallCallback callback) {
        ByteBuf frame =
                FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, nextCall(), number, body);
        try {
            send(peer, frame, timeoutMillis, new InvokeCallback() {
                @Override
                public void complete(@Nullable Object answer, @Nullable Throwable failure) {
                    if (answer instanceof byte[] bytes) {
                        callback.answered(bytes);
                    } else {
                        callback.failed(
                                failure instanceof NotSentException,
                                failure == null ? "no answer" : String.valueOf(failure.getMessage()));
                    }
                }
            });
        } catch (NotSentException e) {
            String words = String.valueOf(e.getMessage());
            try {
                workers.execute(() -> callback.failed(true, words));
            } catch (RejectedExecutionException stopped) {
                callback.failed(true, words);
            }
        }
    }

    /** Sends a request. Its number must come from {@link #nextCall}. */
    void send(String peer, ByteBuf frame, long timeoutMillis, InvokeCallback callback) throws NotSentException {
        if (frame.readableBytes() > options.maxFrameBytes()) {
            throw new NotSentException("a message of " + frame.readableBytes() + " bytes exceeds the limit of "
                    + options.maxFrameBytes() + " (maxFrameBytes)");
        }
        PeerLink link = link(peer);
        link.reserve();
        long deadline = ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        link.send(new Call(FrameFormat.call(frame), frame, deadline, callback, workers));
    }

    long nextCall() {
        return nextCall.getAndIncrement();
    }

    /** Runs a task on the event loop after a delay. The task must not block. */
    public void schedule(Runnable task, long delayMillis) {
        try {
            var _ = loop.schedule(task, delayMillis, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            logger.debug("the transport is closed; dropped a delayed task", e);
        }
    }

    /**
     * Runs a task at once, and then again and again on the event loop. The task must not block. If it fails, it is run
     * again all the same.
     *
     * @param ended returns true when the task must not be run any more
     * @param pauseMillis the time between two runs
     */
    public void repeat(BooleanSupplier ended, long pauseMillis, Runnable task) {
        if (ended.getAsBoolean()) {
            return;
        }
        try {
            task.run();
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free for a regular task; trying again soon", e);
        } catch (RuntimeException e) {
            logger.error("unexpected error in a regular task; trying again soon", e);
        }
        schedule(() -> repeat(ended, pauseMillis, task), pauseMillis);
    }

    /**
     * Runs a task on a worker after a delay. The task may wait for JRaft's lock. It is dropped if the node is
     * overloaded or stopping.
     */
    public void scheduleOnWorker(Runnable task, long delayMillis) {
        try {
            var _ = workers.schedule(task, delayMillis, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            logger.debug("the transport is closed or overloaded; dropped a delayed task", e);
        }
    }

    /**
     * Returns why there is no connection to a peer, in words. Returns an empty string if there is one, or if none was
     * needed.
     */
    public String trouble(String peer) {
        PeerLink link = links.get(peer);
        return link == null ? "" : link.trouble();
    }

    /** Returns whether there is a connection to a peer. If there is none, starts to connect. */
    public boolean connect(String peer) {
        PeerLink link = link(peer);
        boolean ready = link.ready();
        if (!ready) {
            link.connectSoon();
        }
        return ready;
    }

    PeerLink link(String peer) {
        return links.computeIfAbsent(peer, name -> new PeerLink(this, name));
    }

    void onConnect(Consumer<String> listener) {
        connectListeners.add(listener);
    }

    /**
     * Sets who counts the messages of Raft that are large for this heap. JRaft keeps each until it is answered.
     *
     * @param counter receives the size when one is sent, and the negative size when its call has ended
     */
    public void onLargeMessage(LongConsumer counter) {
        largeMessages = counter;
    }

    LongConsumer largeMessages() {
        return largeMessages;
    }

    /** Adds a listener that is called on the event loop when a connection that a peer made to this node ends. */
    public void onDisconnect(Consumer<String> listener) {
        disconnectListeners.add(listener);
    }

    void disconnected(String peer) {
        disconnectListeners.forEach(listener -> listener.accept(peer));
    }

    void connected(String peer) {
        connectListeners.forEach(listener -> listener.accept(peer));
    }

    TransportSecurity security() {
        return security;
    }

    PeerAddresses addresses() {
        return addresses;
    }

    TransportOptions options() {
        return options;
    }

    Ticker ticker() {
        return ticker;
    }

    EventLoopGroup loops() {
        return loops;
    }

    EventLoop loop() {
        return loop;
    }

    EventExecutorGroup workers() {
        return workers;
    }

    /** Returns the only worker that reports the answers to heartbeats. */
    EventExecutor heartbeatWorker() {
        return heartbeatWorker;
    }

    /** Closes all connections at once, without notice to the peers, and stops the threads. Calls in flight fail. */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        server.closeConnections();
        links.values().forEach(PeerLink::close);
        loops.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS).awaitUninterruptibly(CLOSE_MILLIS);
        var _ = workers.shutdownGracefully(0, CLOSE_MILLIS, TimeUnit.MILLISECONDS);
    }
}
