package dev.varve.storage.versions;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Limits a rate that several threads share. Each thread reserves time for its bytes, after the time that others have
 * reserved, and waits until that time is over. Thread-safe.
 */
public final class TimeLine {

    /** A shorter wait is not worth a context switch. It adds to the next one. */
    private static final long SHORTEST_NANOS = TimeUnit.MICROSECONDS.toNanos(100);

    /** Upper limit of a single wait. */
    private static final long LONGEST_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Ticker ticker;

    /** The end of the reserved time. */
    private final AtomicLong taken;

    public TimeLine(Ticker ticker) {
        this.ticker = ticker;
        this.taken = new AtomicLong(ticker.nanos());
    }

    /** Reserves the time that a number of bytes needs at a rate. Returns how long to wait. */
    public long take(long bytes, double bytesPerSecond) {
        return take(bytes, bytesPerSecond, SHORTEST_NANOS);
    }

    /** Like {@link #take(long, double)}, but a wait below {@code shortestNanos} adds to the next one. */
    public long take(long bytes, double bytesPerSecond, long shortestNanos) {
        long cost = (long) (bytes * TimeUnit.SECONDS.toNanos(1) / bytesPerSecond);
        long now = ticker.nanos();
        long end = taken.updateAndGet(before -> Math.min(Math.max(before, now) + cost, now + LONGEST_NANOS));
        return end - now < shortestNanos ? 0 : end - now;
    }

    /** Interpolates geometrically between two rates, by a share from 0 to 1. */
    public static double between(double from, double to, double share) {
        return from * Math.pow(to / from, Math.clamp(share, 0, 1));
    }
}
