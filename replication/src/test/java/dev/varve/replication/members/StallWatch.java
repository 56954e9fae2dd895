package dev.varve.replication.members;

import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/** Notices when this whole process stalls, as in a long garbage collection or on an overloaded machine. Thread-safe. */
final class StallWatch implements AutoCloseable {

    private static final long TICK_MILLIS = 10;

    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
    private long tickNanos = System.nanoTime();
    private long longestNanos;

    StallWatch() {
        var _ = timer.scheduleWithFixedDelay(this::tick, 0, TICK_MILLIS, TimeUnit.MILLISECONDS);
    }

    private synchronized void tick() {
        long now = System.nanoTime();
        longestNanos = Math.max(longestNanos, now - tickNanos);
        tickNanos = now;
    }

    /** Returns the length of the longest stall so far. */
    synchronized long longestMillis() {
        tick();
        return TimeUnit.NANOSECONDS.toMillis(longestNanos);
    }

    @Override
    public void close() {
        timer.shutdownNow();
    }
}
