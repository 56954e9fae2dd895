package dev.varve.backup.tasks;

import dev.varve.storage.io.OwnedThread;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A thread that repeats a step, at lower CPU priority than a server on the same machine. Its owner calls
 * {@link #check}, so that the thread cannot die unnoticed.
 */
final class Loop {

    @FunctionalInterface
    interface Step {
        /** Returns the time until the next step. */
        Duration run() throws IOException;
    }

    private final Step step;
    private final OwnedThread thread;
    private final CountDownLatch ended = new CountDownLatch(1);
    private volatile @Nullable Throwable failure;

    Loop(String name, Step step) {
        this.step = step;
        this.thread = OwnedThread.patient(name, this::repeat);
    }

    void start() {
        thread.start();
    }

    /** Ends the current or the next wait between two steps. */
    void wake() {
        thread.wake();
    }

    private void repeat() {
        try {
            while (!thread.isStopping()) {
                thread.await(TimeUnit.NANOSECONDS.convert(step.run()));
            }
        } catch (IOException | RuntimeException | Error e) {
            failure = e;
        } finally {
            ended.countDown();
        }
    }

    /** Waits until a stopped thread has ended its step. */
    void join() {
        thread.join();
    }

    /** Throws the failure that has ended the thread, if any. */
    void check() throws IOException {
        switch (failure) {
            case IOException e -> throw e;
            case RuntimeException e -> throw e;
            case Error e -> throw e;
            case null, default -> {}
        }
    }

    /** Stops the thread, and waits for its current step at most so long. The caller's interrupt flag stays set. */
    void stop(Duration wait) {
        thread.stop();
        boolean interrupted = Thread.interrupted();
        try {
            var _ = ended.await(wait.toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException e) {
            interrupted = true;
        }
        if (interrupted) {
            Thread.currentThread().interrupt();
        }
    }
}
