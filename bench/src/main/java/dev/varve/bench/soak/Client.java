package dev.varve.bench.soak;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.HdrHistogram.Recorder;

/**
 * A thread that does its work at a given rate. The latency of an operation is measured from the time when it was due.
 * So a stall shows in the latencies of all operations that it delayed.
 */
final class Client {

    private static final long LATENCY_NANOS_MAX = TimeUnit.MINUTES.toNanos(10);

    private final Runnable work;
    private final long intervalNanos;
    private final Recorder latencies;
    private final Consumer<String> errors;
    private final Thread thread;
    private volatile boolean stopped;

    /** The time at which the next or the running operation is due. */
    private volatile long due;

    /**
     * Starts the client.
     *
     * @param perSecond how often to do the work; {@link Double#POSITIVE_INFINITY} for as often as it can
     * @param behindNanos how long ago the first operation was due
     * @param errors receives an exception, which ends the client
     */
    Client(Runnable work, double perSecond, long behindNanos, Recorder latencies, Consumer<String> errors) {
        this.work = work;
        this.intervalNanos = (long) (1e9 / perSecond);
        this.latencies = latencies;
        this.errors = errors;
        this.due = System.nanoTime() - behindNanos;
        this.thread = Thread.ofPlatform().daemon().start(this::run);
    }

    private void run() {
        try {
            while (!stopped) {
                long early = due - System.nanoTime();
                if (early > 0) {
                    LockSupport.parkNanos(early);
                    continue;
                }
                work.run();
                long now = System.nanoTime();
                latencies.recordValue(Math.clamp(now - due, 0, LATENCY_NANOS_MAX));
                due = intervalNanos == 0 ? now : due + intervalNanos;
            }
        } catch (RuntimeException e) {
            errors.accept("a client failed: " + e);
        }
    }

    /** Returns for how long the next or the running operation has been due. */
    long behindNanos() {
        return Math.max(0, System.nanoTime() - due);
    }

    /** Ends the client after its current operation. */
    void stop() {
        stopped = true;
        try {
            thread.join();
        } catch (InterruptedException e) {
            throw new IllegalStateException("unexpected interrupt during a soak", e);
        }
    }
}
