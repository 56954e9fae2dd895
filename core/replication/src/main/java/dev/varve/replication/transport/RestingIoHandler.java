package dev.varve.replication.transport;

import io.netty.channel.IoHandle;
import io.netty.channel.IoHandler;
import io.netty.channel.IoHandlerContext;
import io.netty.channel.IoRegistration;
import io.netty.channel.SelectStrategy;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.ThreadAwareExecutor;
import java.io.IOException;
import java.net.ProtocolFamily;
import java.nio.channels.DatagramChannel;
import java.nio.channels.Pipe;
import java.nio.channels.Selector;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.channels.spi.AbstractSelector;
import java.nio.channels.spi.SelectorProvider;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * Netty's NIO handler without its needless polls. That handler polls without a pause during the last half millisecond
 * before each timer. It also wakes itself once more after each wake-up, and lets other threads wake it while it runs.
 * Here timers are rounded up to the next millisecond, and only a sleeping loop is woken, once.
 */
public final class RestingIoHandler implements IoHandler {

    /** Netty rounds the time until the next timer to the nearest millisecond. */
    private static final long ROUND_UP_NANOS = 500_000;

    private final ThreadAwareExecutor loop;
    private final Selectors selectors = new Selectors();
    private final IoHandler nio;
    private final Context context = new Context();

    /** Set before the loop looks for tasks for the last time. The thread that clears it wakes the selector. */
    private final AtomicBoolean sleeps = new AtomicBoolean();

    /** Creates the handler of one loop. */
    public RestingIoHandler(ThreadAwareExecutor loop, SelectStrategy strategy) {
        this.loop = loop;
        this.nio = NioIoHandler.newFactory(selectors, () -> strategy).newHandler(loop);
    }

    @Override
    public int run(IoHandlerContext ofLoop) {
        context.ofLoop = ofLoop;
        sleeps.set(ofLoop.canBlock());
        try {
            return nio.run(context);
        } finally {
            sleeps.set(false);
        }
    }

    @Override
    public void wakeup() {
        if (sleeps.get() && !loop.isExecutorThread(Thread.currentThread()) && sleeps.compareAndSet(true, false)) {
            selectors.wakeNewest();
        }
    }

    @Override
    public void initialize() {
        nio.initialize();
    }

    @Override
    public void prepareToDestroy() {
        nio.prepareToDestroy();
    }

    @Override
    public void destroy() {
        nio.destroy();
    }

    @Override
    public IoRegistration register(IoHandle handle) throws Exception {
        return nio.register(handle);
    }

    @Override
    public boolean isCompatible(Class<? extends IoHandle> type) {
        return nio.isCompatible(type);
    }

    /** What Netty's handler sees of the loop. */
    private final class Context implements IoHandlerContext {
        @SuppressWarnings("NullAway.Init") // Each round sets it first.
        private IoHandlerContext ofLoop;

        @Override
        public boolean canBlock() {
            return sleeps.get() && ofLoop.canBlock();
        }

        @Override
        public long delayNanos(long nowNanos) {
            long nanos = ofLoop.delayNanos(nowNanos);
            return nanos > Long.MAX_VALUE - ROUND_UP_NANOS ? nanos : nanos + ROUND_UP_NANOS;
        }

        @Override
        public long deadlineNanos() {
            return ofLoop.deadlineNanos();
        }
    }

    /** Remembers the selector, which Netty's handler does not show, and may replace. */
    private static final class Selectors extends SelectorProvider {
        private volatile @Nullable Selector newest;

        void wakeNewest() {
            Selector selector = newest;
            if (selector != null) {
                selector.wakeup();
            }
        }

        @Override
        public AbstractSelector openSelector() throws IOException {
            AbstractSelector selector = provider().openSelector();
            newest = selector;
            return selector;
        }

        @Override
        public DatagramChannel openDatagramChannel() throws IOException {
            return provider().openDatagramChannel();
        }

        @Override
        public DatagramChannel openDatagramChannel(ProtocolFamily family) throws IOException {
            return provider().openDatagramChannel(family);
        }

        @Override
        public Pipe openPipe() throws IOException {
            return provider().openPipe();
        }

        @Override
        public ServerSocketChannel openServerSocketChannel() throws IOException {
            return provider().openServerSocketChannel();
        }

        @Override
        public SocketChannel openSocketChannel() throws IOException {
            return provider().openSocketChannel();
        }
    }
}
