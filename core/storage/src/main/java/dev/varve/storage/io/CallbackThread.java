package dev.varve.storage.io;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs the callbacks of a program's writes one after the other, apart from the thread that commits. So a callback may
 * make a blocking write, and may close the store.
 *
 * <p>A callback that waits for a later one would wait for ever. The {@linkplain #newFuture futures} of writes refuse
 * such a wait. Other waits cannot be refused, so a watchdog hands the later callbacks to a new thread in two cases:
 *
 * <ul>
 * <li>The callback is in {@link System#exit}, which waits for the shutdown hooks. These may use and close the store.
 * <li>The callback waits without a time limit for {@link #WAITING_CHECKS} checks in a row, and has submitted a write or
 *     waits for a future, such as that of {@link CompletableFuture#allOf}.
 * </ul>
 *
 * <p>A waiting callback may keep its write in memory, so the store refuses further ones while the thread
 * {@linkplain #isBehind is behind}. Thread-safe.
 */
public final class CallbackThread implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(CallbackThread.class);

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
    private static final int WAITING_CHECKS = 5;

    /** The backlog that is allowed beyond one group of writes, whose callbacks arrive together. */
    private static final long BACKLOG_BYTES = 64 << 20;

    /** The estimated memory of a waiting callback without its write. */
    private static final int CALLBACK_BYTES = 64;

    private final OwnedThread watchdog;
    private final long backlogBytesMax;

    /** The size of the waiting callbacks. Written under the lock. */
    private volatile long backlogBytes;

    /** The thread that runs the callbacks; null once it has ended after the close. Written under the lock. */
    private volatile @Nullable Thread runner;

    // Guarded by this.
    private final Queue<Waiting> callbacks = new ArrayDeque<>();
    private boolean closed;

    /** Whether the running callback has submitted a write. */
    private boolean hasSubmitted;

    /** The number of checks in a row at which the running callback was waiting. */
    private int waitingChecks;

    private record Waiting(Runnable callback, long bytes) {}

    /**
     * Starts the thread.
     *
     * @param groupBytes the size of the writes that the store may commit together
     */
    public CallbackThread(long groupBytes) {
        this.backlogBytesMax = groupBytes + BACKLOG_BYTES;
        this.watchdog = new OwnedThread("varve-callback-watchdog", this::watch);
        startRunner();
        watchdog.start();
    }

    /** Returns a future for the result of a write. It and its stages throw if a callback would wait for them. */
    public <T> CompletableFuture<T> newFuture() {
        return new WriteFuture<>();
    }

    private final class WriteFuture<T> extends CompletableFuture<T> {

        @Override
        public <U> CompletableFuture<U> newIncompleteFuture() {
            return new WriteFuture<>();
        }

        @Override
        public T join() {
            refuseDeadlock();
            return super.join();
        }

        @Override
        public T get() throws InterruptedException, ExecutionException {
            refuseDeadlock();
            return super.get();
        }

        private void refuseDeadlock() {
            if (isCurrent() && !isDone()) {
                throw new IllegalStateException("a callback cannot wait for the future of another write, which"
                        + " completes only after it. That write goes on. Use a blocking method or thenCompose");
            }
        }
    }

    private boolean isCurrent() {
        return Thread.currentThread().equals(runner);
    }

    /** Notes that the current thread submits a write whose callback will run here. */
    public void submitting() {
        if (isCurrent()) {
            synchronized (this) {
                hasSubmitted = true;
            }
        }
    }

    /** Returns whether so many callbacks wait that no write should be submitted. */
    public boolean isBehind() {
        return backlogBytes > backlogBytesMax;
    }

    /** Runs the callback of a write after all earlier ones. After the close, runs it on the current thread. */
    public void execute(long writeBytes, Runnable callback) {
        // One huge write must not cause a refusal by itself.
        Waiting waiting = new Waiting(callback, CALLBACK_BYTES + Math.min(writeBytes, BACKLOG_BYTES / 2));
        synchronized (this) {
            if (runner != null) {
                callbacks.add(waiting);
                backlogBytes = backlogBytes + waiting.bytes;
                notifyAll();
                return;
            }
        }
        call(callback);
    }

    private synchronized void startRunner() {
        Thread next = Thread.ofPlatform().name("varve-callbacks").daemon().start(this::run);
        runner = next;
    }

    private void run() {
        for (Runnable callback = take(); callback != null; callback = take()) {
            call(callback);
        }
    }

    /** Waits for the next callback. Returns null if the current thread is to end. */
    private synchronized @Nullable Runnable take() {
        if (!isCurrent()) {
            return null;
        }
        hasSubmitted = false;
        waitingChecks = 0;
        while (callbacks.isEmpty() && !closed) {
            var _ = awaitChange();
        }
        var _ = Thread.interrupted(); // The flag was meant for an earlier callback.
        Waiting next = callbacks.poll();
        if (next == null) {
            runner = null;
            watchdog.stop();
            notifyAll();
            return null;
        }
        backlogBytes = backlogBytes - next.bytes;
        return next.callback;
    }

    private static void call(Runnable callback) {
        try {
            callback.run();
        } catch (RuntimeException | Error e) {
            logger.error("the callback of a write threw an exception", e);
        }
    }

    /** Returns whether the thread was interrupted. */
    @SuppressWarnings("WaitNotInLoop") // The callers have the loops.
    private synchronized boolean awaitChange() {
        try {
            wait();
            return false;
        } catch (InterruptedException e) {
            return true;
        }
    }

    private void watch() {
        while (watchdog.pause(CHECK_INTERVAL.toNanos())) {
            check();
        }
    }

    private synchronized void check() {
        Thread thread = runner;
        if (thread == null || (callbacks.isEmpty() && !closed)) {
            return;
        }
        boolean mayWaitForWrite = thread.getState() == Thread.State.WAITING
                && (hasSubmitted || isIn(thread, CompletableFuture.class, "join", "get"));
        waitingChecks = mayWaitForWrite ? waitingChecks + 1 : 0;
        if (waitingChecks == WAITING_CHECKS) {
            logger.warn("a callback seems to wait for another write; later callbacks now run beside it");
            startRunner();
        } else if (isIn(thread, Runtime.class, "exit")) {
            startRunner();
        }
    }

    private static boolean isIn(Thread thread, Class<?> type, String... methods) {
        return Arrays.stream(thread.getStackTrace())
                .anyMatch(frame -> frame.getClassName().equals(type.getName())
                        && Arrays.asList(methods).contains(frame.getMethodName()));
    }

    /**
     * Waits until all callbacks so far have run. In a callback it returns at once, and the others run afterwards. The
     * caller's interrupt flag stays set.
     */
    @Override
    public synchronized void close() {
        closed = true;
        notifyAll();
        boolean interrupted = false;
        while (runner != null && !isCurrent()) {
            interrupted |= awaitChange();
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
