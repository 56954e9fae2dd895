package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.YieldingRate;
import dev.varve.storage.versions.TimeLine;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Slows merges when they delay writers that wait for the disk. Each fsync of the log reports its duration, and a
 * {@link YieldingRate} derives the rate of merges from these. Urgent merges have a minimum rate, and are not slowed
 * at all while writers wait for them. Without fsyncs merges are not slowed, since nobody waits for the disk. Flushes
 * are never slowed.
 *
 * <p>Thread-safe.
 */
public final class MergePacer {

    /** Largest rate of merges, in bytes read a second. */
    static final double FASTEST = 512 << 20;

    /** Smallest rate of merges, when fsyncs are delayed and nothing is urgent, in bytes read a second. */
    static final double SLOWEST = 16 << 20;

    private static final double LESS = 0.9;
    private static final Duration FORGETS = Duration.ofMinutes(1);

    /** Throttled writers pause for up to a second between two fsyncs, and a slow fsync reports only at its end. */
    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final Ticker ticker;
    private final TimeLine time;
    private final YieldingRate rate;
    private final BooleanSupplier writersWait;
    private volatile long forcedNanos;

    /** @param writersWait true while writers are slowed because merges or collection are behind */
    public MergePacer(Ticker ticker, BooleanSupplier writersWait) {
        this.ticker = ticker;
        this.forcedNanos = ticker.nanos() - IDLE_NANOS;
        this.writersWait = writersWait;
        this.time = new TimeLine(ticker);
        this.rate = new YieldingRate(ticker, SLOWEST, FASTEST, LESS, FORGETS);
    }

    /** Reports the duration of an fsync for which a writer waited. */
    public void forced(long nanos) {
        rate.waited(nanos);
        forcedNanos = ticker.nanos();
    }

    /** True if no writer has waited for an fsync in the last two seconds. */
    public boolean logIsIdle() {
        return ticker.nanos() - forcedNanos >= IDLE_NANOS;
    }

    /**
     * Waits as long as a merge should that has just read the given bytes.
     *
     * @param urgency from 0 (can wait) to 1 (must not be slowed)
     */
    void pace(long bytes, double urgency) {
        long nanos = delayNanos(bytes, urgency);
        if (nanos > 0) {
            LockSupport.parkNanos(this, nanos);
        }
    }

    /** How long a merge should wait that has just read the given bytes. */
    long delayNanos(long bytes, double urgency) {
        if (urgency >= 1 || (urgency > 0 && writersWait.getAsBoolean()) || rate.isAlone()) {
            return 0;
        }
        return time.take(bytes, Math.max(rate.bytesPerSecond(), TimeLine.between(SLOWEST, FASTEST, urgency)));
    }
}
