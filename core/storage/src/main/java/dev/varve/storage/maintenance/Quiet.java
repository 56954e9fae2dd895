package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Tells whether clients have hardly used the store for ten seconds. Unlike {@link Idleness} it counts reads, and it
 * tolerates a few writes. It only knows the moments at which it is asked. Thread-safe.
 */
public final class Quiet {

    private static final long DELAY_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long WINDOW_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The most load in one window, counted in reads. */
    private static final long MOST_LOAD = 1_000;

    private final Ticker ticker;
    private final LongSupplier load;
    private final BooleanSupplier held;

    /** The start of the current window, and the load up to then. Guarded by this, like the following field. */
    private long windowNanos;

    private long windowLoad;

    /** When the store was last seen in use. */
    private long usedNanos;

    /**
     * @param load returns the load of clients so far, counted in reads
     * @param held returns true while the files should stay as they are. This counts as use
     */
    public Quiet(Ticker ticker, LongSupplier load, BooleanSupplier held) {
        this.ticker = ticker;
        this.load = load;
        this.held = held;
        this.windowNanos = ticker.nanos();
        this.windowLoad = load.getAsLong();
        this.usedNanos = windowNanos;
    }

    /** True if the store is quiet now. Must be called about once a second. */
    public synchronized boolean lasts() {
        long now = ticker.nanos();
        long total = load.getAsLong();
        boolean used = total - windowLoad > MOST_LOAD || held.getAsBoolean();
        if (used) {
            usedNanos = now;
        }
        if (used || now - windowNanos >= WINDOW_NANOS) {
            windowNanos = now;
            windowLoad = total;
        }
        return now - usedNanos >= DELAY_NANOS;
    }
}
