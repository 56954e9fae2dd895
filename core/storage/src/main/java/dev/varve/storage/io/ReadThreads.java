package dev.varve.storage.io;

import java.io.Closeable;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * A pool of threads that read in parallel, since a disk has several times the throughput with many requests at once.
 * Idle threads end after a while. Thread-safe.
 */
public final class ReadThreads implements Closeable, Executor {

    private static final int THREADS = 16;
    private static final int QUEUED = 256;
    private static final long IDLE_SECONDS = 10;

    private final ThreadPoolExecutor threads;

    /** Creates a pool that refuses single tasks when too many wait. */
    public ReadThreads() {
        this(QUEUED);
    }

    /**
     * Creates a pool.
     *
     * @param queued the number of tasks that may wait for a thread
     */
    public ReadThreads(int queued) {
        this.threads = new ThreadPoolExecutor(
                THREADS,
                THREADS,
                IDLE_SECONDS,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(queued),
                Thread.ofPlatform().daemon().name("varve-reader-", 0).factory());
        threads.allowCoreThreadTimeOut(true);
    }

    /**
     * Runs all tasks, and returns when the last has ended. Tasks must not throw. An interrupt does not end the wait,
     * and the caller's interrupt flag stays set.
     */
    public void run(List<Runnable> tasks) {
        CountDownLatch others = new CountDownLatch(tasks.size() - 1);
        for (Runnable task : tasks.subList(1, tasks.size())) {
            Runnable counted = () -> {
                try {
                    task.run();
                } finally {
                    others.countDown();
                }
            };
            try {
                threads.execute(counted);
            } catch (RejectedExecutionException | OutOfMemoryError e) {
                counted.run(); // The queue is full, the store is closing, or the system has no more threads.
            }
        }
        tasks.getFirst().run();
        await(others);
    }

    /** Runs a task. Refuses it if too many are waiting, or if this was closed. */
    @Override
    public void execute(Runnable task) {
        threads.execute(task);
    }

    private static void await(CountDownLatch others) {
        await(others::await, () -> others.getCount() == 0);
    }

    /** Something that ends, or is interrupted. */
    private interface Wait {
        void run() throws InterruptedException;
    }

    private static void await(Wait wait, BooleanSupplier ended) {
        boolean interrupted = false;
        while (!ended.getAsBoolean()) {
            try {
                wait.run();
            } catch (InterruptedException e) {
                interrupted = true;
            }
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    /** Accepts no more tasks; callers then run them themselves. Tasks that were accepted still run. */
    @Override
    public void close() {
        threads.shutdown();
    }

    /**
     * Waits until all accepted tasks have ended, once this was closed. An interrupt does not end the wait, and the
     * caller's interrupt flag stays set.
     */
    public void join() {
        await(() -> threads.awaitTermination(1, TimeUnit.MINUTES), threads::isTerminated);
    }
}
