package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * Smooths the estimate of the live data, from which the debt of garbage collection follows. The estimate swings by a
 * few percent with each merge of level 0, which would halve and double the writers' rate. A larger change is real, and
 * shows at once. Thread-safe.
 */
final class LiveAverage {

    /** The time constant of the moving average. It spans a few merges of level 0. */
    private static final double NANOS = TimeUnit.SECONDS.toNanos(10);

    /** The result differs from the newest estimate by at most this part. */
    private static final double SWING = 0.04;

    private final Ticker ticker;
    private long lastNanos;

    /** 0 before the first estimate. */
    private double average;

    LiveAverage(Ticker ticker) {
        this.ticker = ticker;
        this.lastNanos = ticker.nanos();
    }

    /** Adds an estimate in bytes, and returns the smoothed one. */
    synchronized long add(long estimate) {
        long now = ticker.nanos();
        double kept = average == 0 ? 0 : Math.exp((lastNanos - now) / NANOS);
        average = estimate + (average - estimate) * kept;
        lastNanos = now;
        double swing = SWING * Math.abs(estimate);
        return (long) Math.clamp(average, estimate - swing, estimate + swing);
    }
}
