package dev.varve.server.net;

import io.netty.channel.EventLoop;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** The event loops of a server, which run the connections of all its ports. Thread-safe. */
public final class EventLoops {

    private final NetworkContext network;
    private final MultiThreadIoEventLoopGroup group;
    private final Map<EventExecutor, EventLoopContext> loops = new HashMap<>();

    /** Starts the threads. */
    public EventLoops(NetworkContext network, int count) {
        this.network = network;
        group = new MultiThreadIoEventLoopGroup(
                count, new DefaultThreadFactory("varve-http", true), NioIoHandler.newFactory());
        for (EventExecutor executor : group) {
            loops.put(executor, new EventLoopContext(network, (EventLoop) executor));
        }
        loops.values().forEach(EventLoopContext::start);
    }

    /** The context of each event loop. */
    public Collection<EventLoopContext> all() {
        return loops.values();
    }

    public NetworkContext network() {
        return network;
    }

    MultiThreadIoEventLoopGroup group() {
        return group;
    }

    EventLoopContext of(EventLoop loop) {
        return Objects.requireNonNull(loops.get(loop), "a connection has a loop of this server");
    }

    /**
     * Asks the connections to finish their requests in progress, and waits at most the given time. The ports must be
     * closed already.
     */
    public void drain(long timeoutNanos) {
        for (EventLoopContext loop : loops.values()) {
            loop.eventLoop().execute(loop::drain);
        }
        long begun = network.now();
        while (network.connections() > 0 && network.now() - begun < timeoutNanos) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    /** Closes the remaining connections, and stops the threads. */
    public void close() {
        for (EventLoopContext loop : loops.values()) {
            loop.eventLoop().execute(loop::abort);
        }
        group.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
    }
}
