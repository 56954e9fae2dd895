package dev.varve.replication.transport;

import com.alipay.sofa.jraft.rpc.InvokeCallback;
import com.alipay.sofa.jraft.rpc.RpcProcessor;
import com.alipay.sofa.jraft.rpc.impl.ConnectionClosedEventListener;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.util.concurrent.EventExecutorGroup;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Calls other nodes, handles their calls, and runs delayed tasks. JRaft's messages and our own calls share the links.
 *
 * <p>The transport that {@link #start} returns owns the port and the connections. A replica gets a {@link #child}, so
 * that its handlers and tasks end with it while the connections stay open. The transport of a
 * {@linkplain #serving shard} has the handlers of that shard, and calls that shard on other nodes. It uses other
 * connections and threads than the root. Thread-safe.
 */
public final class RaftTransport implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(RaftTransport.class);

    /** A request up to this size is also charged for the copy that its handler decodes. A larger one needs a turn. */
    public static final int DECODED_BYTES_MAX = 9 << 20;

    /** The pause before a task is offered to overloaded workers again. */
    private static final long OVERLOADED_MILLIS = 10;

    final Network network;

    /** The shard whose calls this transport makes and handles; null for the root. */
    final @Nullable Envelope envelope;

    /** Reports the answers to the heartbeats of a shard; null for the root. */
    private final @Nullable OrderedTasks heartbeats;

    final Map<Integer, CallHandler> handlers = new ConcurrentHashMap<>();

    /** By the name of the class of their requests. */
    final Map<String, RpcProcessor<?>> processors = new ConcurrentHashMap<>();

    final List<Consumer<String>> connectListeners = new CopyOnWriteArrayList<>();
    final List<Consumer<String>> disconnectListeners = new CopyOnWriteArrayList<>();
    final List<ConnectionClosedEventListener> closedListeners = new CopyOnWriteArrayList<>();

    /** See {@link #borrowFrom}. */
    volatile EntryLender lender = EntryLender.NONE;

    /** See {@link #limitApart}; -1 for no message. */
    volatile int limitedApart = -1;

    /** See {@link #take}. */
    volatile Shortcut shortcut = Shortcut.NONE;

    /** See {@link #exchangeDebts}. */
    volatile DoubleSupplier debt = () -> 0;

    volatile AcknowledgementListener acknowledgements = (_, _, _) -> {};

    private final boolean ownsNetwork;
    private final AtomicBoolean closed = new AtomicBoolean();

    private RaftTransport(Network network, boolean ownsNetwork) {
        this.network = network;
        this.ownsNetwork = ownsNetwork;
        this.envelope = null;
        this.heartbeats = null;
        network.transports.add(this);
    }

    private RaftTransport(Network network, Envelope envelope) {
        this.network = network;
        this.ownsNetwork = false;
        this.envelope = envelope;
        this.heartbeats = new OrderedTasks(network::runForShard);
    }

    /** Like the other method, with unlimited memory. */
    public static RaftTransport start(
            TransportIdentity identity,
            TransportSecurity security,
            PeerAddresses addresses,
            InetSocketAddress listen,
            TransportOptions options,
            Ticker ticker)
            throws IOException {
        return start(identity, security, addresses, listen, options, ticker, Allocator.unlimited());
    }

    /**
     * Starts the network of a node.
     *
     * @param identity the identity of the node
     * @param security how nodes prove their identity
     * @param addresses the addresses of the other nodes
     * @param listen the address to listen on; port 0 selects a free port: see {@link #address}
     * @param allocator is charged for large frames
     * @throws IOException if it cannot listen there
     */
    public static RaftTransport start(
            TransportIdentity identity,
            TransportSecurity security,
            PeerAddresses addresses,
            InetSocketAddress listen,
            TransportOptions options,
            Ticker ticker,
            Allocator allocator)
            throws IOException {
        RaftTransport transport =
                new RaftTransport(new Network(identity, security, addresses, listen, options, ticker, allocator), true);
        try {
            transport.network.server.bind();
        } catch (IOException | RuntimeException e) {
            transport.close();
            throw e;
        }
        return transport;
    }

    /** Returns a transport on the same connections that can be closed alone. */
    public RaftTransport child() {
        return new RaftTransport(network, false);
    }

    /**
     * Returns a {@link #child} that handles the calls for a shard, and calls that shard on other nodes.
     *
     * @throws IllegalStateException if an open transport handles them already
     */
    public RaftTransport serving(Envelope shard) {
        RaftTransport child = new RaftTransport(network, shard);
        if (network.shards.putIfAbsent(shard.shard(), child) != null) {
            throw new IllegalStateException("shard " + shard.shard() + " has a transport on this node already");
        }
        return child;
    }

    /** Returns a transport that calls a shard on other nodes. It gets no calls, and need not be closed. */
    public RaftTransport calling(Envelope shard) {
        return new RaftTransport(network, shard);
    }

    /** Returns the id of the shard whose calls this transport makes; 0 for the root and for the node itself. */
    public int shard() {
        return envelope == null ? 0 : envelope.shard();
    }

    /** Returns the beginning of a line in the log about this group: the shard, or nothing for the root. */
    public String logPrefix() {
        return shard() == 0 ? "" : "shard " + shard() + ": ";
    }

    public boolean isClosed() {
        return closed.get();
    }

    /** Returns the address on which this node listens. */
    public InetSocketAddress address() {
        return network.server.address();
    }

    /** Returns the identity of this node. */
    public TransportIdentity identity() {
        return network.identity;
    }

    /**
     * Registers the handler for calls with a message number. Calls without a handler fail.
     *
     * @param number {@value MessageNumbers#FIRST_OWN} or above
     */
    public void handle(int number, CallHandler handler) {
        handlers.put(number, handler);
    }

    /** Returns the handler that would get a call of this transport if it came from another node, or null. */
    public @Nullable CallHandler ownHandler(int number) {
        if (envelope != null) {
            RaftTransport owner = network.shards.get(envelope.shard());
            return owner == null ? null : owner.handlers.get(number);
        }
        return network.transports.stream()
                .map(each -> each.handlers.get(number))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(null);
    }

    /** Gives one message of a shard its own limits, so that other calls cannot keep it out. */
    public void limitApart(int number) {
        limitedApart = number;
    }

    /** Registers one of JRaft's processors, and tells it of closed connections if it listens for them. */
    public void handle(RpcProcessor<?> processor) {
        if (processor instanceof ConnectionClosedEventListener listener) {
            closedListeners.add(listener);
        }
        processors.put(processor.interest(), processor);
    }

    /**
     * Calls another node. Calls from one thread to one node arrive in order.
     *
     * @param number the number of the message, for which the peer has a {@link #handle handler}
     * @param callback called once, usually on a thread of the transport
     */
    public void call(String peer, int number, byte[] body, long timeoutMillis, CallCallback callback) {
        call(callLink(peer), request(number, body), timeoutMillis, callback);
    }

    /** Like the other method. It sends the pieces of a large body without joining them. */
    public void call(String peer, int number, BodyWriter body, long timeoutMillis, CallCallback callback) {
        ByteBuf frame = FrameFormat.encode(
                UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, network.nextCall(), envelope, number, body);
        call(callLink(peer), frame, timeoutMillis, callback);
    }

    private PeerLink callLink(String peer) {
        return network.link(peer, envelope == null ? Lane.ROOT : Lane.CALLS);
    }

    /**
     * Like {@link #call}, for a small request whose handler returns quickly. That of a shard travels with the Raft
     * messages, so it may overtake other calls, and does not count against their limits.
     */
    public void callUrgently(String peer, int number, byte[] body, long timeoutMillis, CallCallback callback) {
        call(raftLink(peer), request(number, body), timeoutMillis, callback);
    }

    private ByteBuf request(int number, byte[] body) {
        return FrameFormat.encode(
                UnpooledByteBufAllocator.DEFAULT, MessageKind.REQUEST, network.nextCall(), envelope, number, body);
    }

    private void call(PeerLink link, ByteBuf frame, long timeoutMillis, CallCallback callback) {
        try {
            send(link, frame, network.charge(frame), timeoutMillis, new Call.Patient() {
                @Override
                public boolean isStillAwaited() {
                    return callback.isStillAwaited();
                }

                @Override
                public void complete(@Nullable Object answer, @Nullable Throwable failure) {
                    if (answer instanceof byte[] bytes) {
                        callback.answered(bytes);
                    } else {
                        fail(callback, failure);
                    }
                }
            });
        } catch (NotSentException e) {
            try {
                workers().execute(() -> fail(callback, e));
            } catch (RejectedExecutionException stopped) {
                fail(callback, e);
            }
        }
    }

    private static void fail(CallCallback callback, @Nullable Throwable failure) {
        String why = failure == null ? "no answer" : String.valueOf(failure.getMessage());
        if (failure instanceof NotSentException refusal && refusal.isBusy) {
            callback.busy(why);
        } else {
            callback.failed(failure instanceof NotSentException, why);
        }
    }

    /**
     * Sends a request. Its number must come from {@link Network#nextCall}.
     *
     * @param release runs once when the frame is no longer needed, also if this method fails
     */
    void send(PeerLink link, ByteBuf frame, @Nullable Runnable release, long timeoutMillis, InvokeCallback callback)
            throws NotSentException {
        try {
            reserve(link, frame);
        } catch (NotSentException e) {
            if (release != null) {
                release.run();
            }
            throw e;
        }
        long deadline = network.ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
        link.send(new Call(FrameFormat.call(frame), frame, release, deadline, callback, workers()));
    }

    private void reserve(PeerLink link, ByteBuf frame) throws NotSentException {
        if (closed.get()) {
            throw new NotSentException("the transport is closed");
        }
        if (frame.readableBytes() > network.options.maxFrameBytes()) {
            throw new NotSentException("a message of " + frame.readableBytes() + " bytes exceeds the limit of "
                    + network.options.maxFrameBytes() + " (maxFrameBytes)");
        }
        link.reserve();
    }

    /** Returns the link for the Raft messages to a peer. */
    PeerLink raftLink(String peer) {
        return network.link(peer, raftLane());
    }

    private Lane raftLane() {
        return envelope == null ? Lane.ROOT : Lane.RAFT;
    }

    EventExecutorGroup workers() {
        return envelope == null ? network.workers : network.shardWorkers();
    }

    /** Returns the executor that reports the answers to heartbeats, one after the other. */
    Executor heartbeatWorker() {
        return heartbeats == null ? network.heartbeatWorker : heartbeats;
    }

    boolean isHeartbeatWorker() {
        return heartbeats == null ? network.heartbeatWorker.inEventLoop() : heartbeats.isRunningHere();
    }

    /** Runs a task on the event loop after a delay. The task must not block. */
    public void schedule(Runnable task, long delayMillis) {
        scheduleNanos(task, TimeUnit.MILLISECONDS.toNanos(delayMillis));
    }

    private void scheduleNanos(Runnable task, long delayNanos) {
        try {
            var _ = network.loop.schedule(ifOpen(task), delayNanos, TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            logger.debug("the transport is closed; dropped a delayed task", e);
        }
    }

    /**
     * Runs a task at once, and then again and again on the event loop. The task must not block. If it fails, it is run
     * again all the same. It runs at the multiples of its pause, so the tasks of all replicas share their wake-ups.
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
        long period = TimeUnit.MILLISECONDS.toNanos(pauseMillis);
        long untilTick = period - Math.floorMod(network.ticker.nanos(), period);
        scheduleNanos(() -> repeat(ended, pauseMillis, task), untilTick < period / 2 ? untilTick + period : untilTick);
    }

    /** Like {@link #repeat}, on a worker. A run is left out while the workers are overloaded. */
    public void repeatOnWorker(BooleanSupplier ended, long pauseMillis, Runnable task) {
        repeat(ended, pauseMillis, () -> workers().execute(ifOpen(task)));
    }

    /**
     * Runs a task on a worker after a delay. The task may wait for JRaft's lock. It runs later if the workers are
     * overloaded, and is dropped only if the transport closes. A regular task needs {@link #repeatOnWorker}.
     */
    public void scheduleOnWorker(Runnable task, long delayMillis) {
        try {
            var _ = workers().schedule(ifOpen(task), delayMillis, TimeUnit.MILLISECONDS);
        } catch (RejectedExecutionException e) {
            schedule(() -> scheduleOnWorker(task, 0), Math.max(delayMillis, OVERLOADED_MILLIS));
        }
    }

    /**
     * Returns why there is no connection to a peer, in words. Returns an empty string if there is one, or if none was
     * needed.
     */
    public String trouble(String peer) {
        PeerLink link = network.links(raftLane()).get(peer);
        return link == null ? "" : link.trouble();
    }

    /** Returns whether there is a connection to a peer. If there is none, starts to connect. */
    public boolean connect(String peer) {
        PeerLink link = raftLink(peer);
        boolean ready = link.ready();
        if (!ready) {
            link.connectSoon();
        }
        return ready;
    }

    /** Runs a task at once. The event loop and a virtual thread pass it to a worker instead, if one has room. */
    public void offLoop(Runnable task) {
        if (network.loop.inEventLoop() || Thread.currentThread().isVirtual()) {
            try {
                workers().execute(task);
                return;
            } catch (RejectedExecutionException e) {
                logger.debug("no worker is free, so this thread runs a task", e);
            }
        }
        task.run();
    }

    /** Lets the event loop offer this group's Raft messages to a shortcut from now on. */
    public void take(Shortcut newShortcut) {
        shortcut = newShortcut;
    }

    /**
     * Lets this group's replies to a leader carry a debt.
     *
     * @param own returns the debt of this node; must not block
     * @param listener gets the replies of followers while this node leads
     */
    public void exchangeDebts(DoubleSupplier own, AcknowledgementListener listener) {
        debt = own;
        acknowledgements = listener;
    }

    private Runnable ifOpen(Runnable task) {
        return () -> {
            if (!closed.get()) {
                task.run();
            }
        };
    }

    /** Sets the source of this group's large entries. */
    public void borrowFrom(EntryLender newLender) {
        lender = newLender;
    }

    /** Adds a listener that is called on the event loop when a connection that a peer made to this node ends. */
    public void onDisconnect(Consumer<String> listener) {
        disconnectListeners.add(listener);
    }

    /**
     * Removes the handlers and listeners, drops the delayed tasks, and fails the calls that the handlers have not
     * answered. Unless this is a {@link #child}, it also closes all connections, without notice to the peers. Blocks.
     */
    @Override
    public void close() {
        if (!closed.compareAndSet(false, true)) {
            return;
        }
        if (ownsNetwork) {
            network.close();
        } else {
            network.transports.remove(this);
            network.shards.remove(shard(), this);
            network.server.failCallsOf(this);
        }
    }
}
