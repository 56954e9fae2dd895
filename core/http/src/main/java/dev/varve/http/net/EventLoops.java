package dev.varve.http.net;

import dev.varve.http.metrics.LoopMetrics;
import dev.varve.replication.transport.RestingIoHandler;
import dev.varve.storage.io.DeviceQueue;
import io.netty.channel.EventLoop;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerFactory;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import io.netty.util.concurrent.ThreadAwareExecutor;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * The event loops of a server. They own all its ports, run their connections, and provide a timer. Two steps close
 * them, {@link #drain} and {@link #close}, so that requests in progress can finish. Thread-safe.
 */
public final class EventLoops {

    /** The bytes that the loops have read from the device take at most this fraction of the heap: 1/64. */
    private static final int DIRECT_HEAP_PARTS = 64;

    private final NetworkContext network;
    private final MultiThreadIoEventLoopGroup group;
    private final Map<EventExecutor, EventLoopContext> loops = new HashMap<>();
    private final List<Port> ports = new CopyOnWriteArrayList<>();
    private final EventLoop timer;
    private final DescriptorGuard descriptors;

    /** Netty's own factory lets loops be suspended, and so makes them read the clock three more times in each round. */
    private record Handlers(Map<Executor, LoopRounds> counters, long directBytes) implements IoHandlerFactory {
        @Override
        public IoHandler newHandler(ThreadAwareExecutor executor) {
            LoopRounds rounds = new LoopRounds(new DeviceQueue(directBytes));
            counters.put(executor, rounds);
            return new RestingIoHandler(executor, rounds);
        }

        @Override
        public boolean isChangingThreadSupported() {
            return false;
        }
    }

    /** Starts the threads. */
    public EventLoops(NetworkContext network, int count) {
        this.network = network;
        Map<Executor, LoopRounds> counters = new HashMap<>();
        long directBytes = Runtime.getRuntime().maxMemory() / DIRECT_HEAP_PARTS / count;
        group = new MultiThreadIoEventLoopGroup(
                count, new DefaultThreadFactory("varve-http", true), new Handlers(counters, directBytes));
        for (EventExecutor executor : group) {
            LoopRounds rounds = Objects.requireNonNull(counters.get(executor));
            loops.put(executor, new EventLoopContext(network, (EventLoop) executor, rounds));
        }
        loops.values().forEach(EventLoopContext::start);
        timer = loops.values().iterator().next().eventLoop();
        descriptors = DescriptorGuard.ofProcess(
                network::connections, new ConnectionShedder(loops.values())::shed, network.ticker());
    }

    /** Binds a port, without accepting connections yet. Throws the operating system's error if that fails. */
    public Port open(InetSocketAddress address, PortSecurity security, Port.Protocol protocol) {
        Port port = new Port(this, address, security, protocol);
        ports.add(port);
        return port;
    }

    /** Runs a task after a pause, unless the loops are closed by then. The task must not block. */
    public void later(Runnable task, long millis) {
        if (!timer.isShuttingDown()) {
            var _ = timer.schedule(task, millis, TimeUnit.MILLISECONDS);
        }
    }

    /** Runs a task after each pause, until the loops are closed or the task throws. The task must not block. */
    public void repeat(Runnable task, long pauseMillis) {
        var _ = timer.scheduleWithFixedDelay(task, pauseMillis, pauseMillis, TimeUnit.MILLISECONDS);
    }

    /** The metrics of each event loop. */
    public List<LoopMetrics> metrics() {
        return loops.values().stream().map(EventLoopContext::metrics).toList();
    }

    /** The context of each event loop. */
    public Collection<EventLoopContext> all() {
        return loops.values();
    }

    public NetworkContext network() {
        return network;
    }

    /** Leaves a descriptor for a file that the store is about to open. If necessary, that closes connections. */
    public void makeRoomForFile() {
        descriptors.makeRoomForFile();
    }

    DescriptorGuard descriptors() {
        return descriptors;
    }

    MultiThreadIoEventLoopGroup group() {
        return group;
    }

    EventLoopContext of(EventLoop loop) {
        return Objects.requireNonNull(loops.get(loop), "a connection has a loop of this server");
    }

    /** Stops accepting connections, and waits at most the given time until requests in progress are answered. */
    public void drain(long timeoutNanos) {
        network.startDraining();
        ports.forEach(Port::close);
        for (EventLoopContext loop : loops.values()) {
            loop.eventLoop().execute(loop::drain);
        }
        long begun = network.now();
        while (network.connections() > 0 && network.now() - begun < timeoutNanos) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    /** Closes the ports and the remaining connections, and stops the threads. */
    public void close() {
        for (EventLoopContext loop : loops.values()) {
            loop.eventLoop().execute(loop::abort);
        }
        group.shutdownGracefully(0, 5, TimeUnit.SECONDS).syncUninterruptibly();
        loops.values().forEach(EventLoopContext::stopped);
    }
}
