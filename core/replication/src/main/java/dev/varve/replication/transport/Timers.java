package dev.varve.replication.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.util.concurrent.DefaultEventExecutor;
import io.netty.util.concurrent.DefaultThreadFactory;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs delayed tasks for the life of a node. Those of a {@link RaftTransport} end with its port, and a node that is
 * rebuilt gets a new port. The thread starts with the first task. Thread-safe.
 */
public final class Timers implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Timers.class);

    private final String node;

    /** Null until the first task. Written under the monitor. */
    private volatile @Nullable EventExecutor thread;

    @GuardedBy("this")
    private boolean closed;

    public Timers(String node) {
        this.node = node;
    }

    /** Runs a task after a delay, unless the timers are closed before. The task must not block. */
    public void schedule(Runnable task, long delayMillis) {
        EventExecutor running = thread == null ? start() : thread;
        try {
            if (running != null) {
                var _ = running.schedule(() -> run(task), delayMillis, TimeUnit.MILLISECONDS);
            }
        } catch (RejectedExecutionException e) {
            logger.debug("the node has stopped; dropped a delayed task", e);
        }
    }

    private synchronized @Nullable EventExecutor start() {
        if (thread == null && !closed) {
            thread = new DefaultEventExecutor(new DefaultThreadFactory("varve-shard-timer-" + node, true));
        }
        return thread;
    }

    private static void run(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) { // The future of the task is never read.
            logger.error("unexpected error in a delayed task", e);
        }
    }

    @Override
    public synchronized void close() {
        closed = true;
        EventExecutor running = thread;
        if (running != null) {
            var _ = running.shutdownGracefully(0, 0, TimeUnit.MILLISECONDS);
        }
    }
}
