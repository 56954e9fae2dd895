package dev.varve.replication.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs tasks one after the other on a pool, and has a thread only while there are tasks. The queue has no limit of its
 * own: each task belongs to a call, and calls are limited. Thread-safe.
 */
final class OrderedTasks implements Executor {

    private static final Logger logger = LoggerFactory.getLogger(OrderedTasks.class);

    private final Executor pool;

    @GuardedBy("this")
    private final Queue<Runnable> waiting = new ArrayDeque<>();

    @GuardedBy("this")
    private boolean running;

    @GuardedBy("this")
    private @Nullable Thread runner;

    /** @param pool must not run a task on the calling thread */
    OrderedTasks(Executor pool) {
        this.pool = pool;
    }

    @Override
    public synchronized void execute(Runnable task) {
        if (!running) {
            pool.execute(this::run);
            running = true;
        }
        waiting.add(task);
    }

    /** Returns whether the caller is one of the tasks. */
    synchronized boolean isRunningHere() {
        return Thread.currentThread().equals(runner);
    }

    private void run() {
        for (Runnable task = next(); task != null; task = next()) {
            try {
                task.run();
            } catch (RuntimeException | Error e) { // The later tasks would wait for ever.
                logger.error("unexpected error while a message of a shard was processed", e);
            }
        }
    }

    private synchronized @Nullable Runnable next() {
        Runnable task = waiting.poll();
        running = task != null;
        runner = running ? Thread.currentThread() : null;
        return task;
    }
}
