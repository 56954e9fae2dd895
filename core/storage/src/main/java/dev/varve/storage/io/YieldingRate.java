package dev.varve.storage.io;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * A rate in bytes per second for background work, which yields to foreground work. Threads that waited for an fsync of
 * the log, or for a write, report the duration. If a wait took twice as long as an undisturbed one, the rate falls;
 * otherwise it rises a little. TCP finds its share of a link in this way (Chiu and Jain, "Analysis of the increase and
 * decrease algorithms for congestion avoidance", 1989).
 *
 * <p>Thread-safe.
 */
public final class YieldingRate {

    private static final double SUFFERING = 2;
    private static final double MORE = 1.02;

    /** Weight of a shorter wait in the average of undisturbed waits, and the largest weight of a longer wait. */
    private static final double FOLLOWS = 0.1;

    /** After this time without a wait, the background work is alone. */
    private static final long ALONE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    private final Ticker ticker;
    private final double slowest;
    private final double fastest;
    private final double less;
    private final double forgetsNanos;

    /** Average duration of an undisturbed wait; 0 before the first wait. Guarded by this. */
    private double calmNanos;

    /** Guarded by this. */
    private double rate;

    /** Number of waits that have begun and not ended. Guarded by this. */
    private int waiting;

    /** Time of the last reported wait. Guarded by this. */
    private long lastWaited;

    /**
     * @param slowest lowest rate in bytes per second, however long others wait
     * @param fastest highest rate in bytes per second, used when nobody waits
     * @param less factor for the rate after a long wait; with 0.9 the rate falls as soon as one wait in six is long,
     *     with 0.8 one in twelve
     * @param forgets time after which most of the average of undisturbed waits is replaced if all waits are longer,
     *     since a disk may have become slower for good
     */
    public YieldingRate(Ticker ticker, double slowest, double fastest, double less, Duration forgets) {
        this.ticker = ticker;
        this.slowest = slowest;
        this.fastest = fastest;
        this.less = less;
        this.forgetsNanos = forgets.toNanos();
        this.rate = fastest;
        this.lastWaited = ticker.nanos() - ALONE_NANOS;
    }

    /** Reports the start of a wait. The caller must report its end by {@link #ended}. */
    public synchronized void began() {
        waiting++;
    }

    /** Reports the end and the duration of a wait that {@link #began}. */
    public synchronized void ended(long nanos) {
        waiting--;
        waited(nanos);
    }

    /** Reports the duration of a wait. */
    public synchronized void waited(long nanos) {
        long now = ticker.nanos();
        double follows = nanos < calmNanos ? FOLLOWS : Math.min(FOLLOWS, (now - lastWaited) / forgetsNanos);
        calmNanos = calmNanos == 0 ? nanos : calmNanos + follows * (nanos - calmNanos);
        rate = Math.clamp(rate * (nanos > SUFFERING * calmNanos ? less : MORE), slowest, fastest);
        lastWaited = now;
    }

    /** True if no thread waits, or has waited recently. */
    public synchronized boolean isAlone() {
        return waiting == 0 && ticker.nanos() - lastWaited >= ALONE_NANOS;
    }

    /** Returns the current rate for the background work. */
    public synchronized double bytesPerSecond() {
        return isAlone() ? fastest : rate;
    }
}
