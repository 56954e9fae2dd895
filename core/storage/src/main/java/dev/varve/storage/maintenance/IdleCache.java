package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Empties the cache of keys and blocks when clients have not used the store for 15 minutes in a row. A shorter pause
 * keeps it, so that the next burst of reads does not meet a cold cache.
 *
 * <p>Scans and checks for existence show only as lookups in the cache. Periodic background work makes such lookups,
 * too, so a small number of them does not count as use. Used by one thread.
 */
public final class IdleCache {

    static final long IDLE_NANOS = TimeUnit.MINUTES.toNanos(15);

    private static final long MINUTE_NANOS = TimeUnit.MINUTES.toNanos(1);

    /** The most lookups in an idle minute. */
    static final long LOOKUPS_MAX = 10_000;

    private final Ticker ticker;
    private final LongSupplier load;
    private final LongSupplier lookups;
    private final Runnable clear;

    /** The start of the current minute, and the counters at that time. */
    private long startNanos;

    private long startLoad;
    private long startLookups;

    /** When the store was last seen in use, or the cache was last emptied. */
    private long idleSinceNanos;

    /**
     * Starts the first minute.
     *
     * @param load returns a number that grows with the point reads and writes of clients
     * @param lookups returns the number of lookups in the cache so far
     * @param clear empties the cache
     */
    public IdleCache(Ticker ticker, LongSupplier load, LongSupplier lookups, Runnable clear) {
        this.ticker = ticker;
        this.load = load;
        this.lookups = lookups;
        this.clear = clear;
        this.startNanos = ticker.nanos();
        this.idleSinceNanos = startNanos;
        this.startLoad = load.getAsLong();
        this.startLookups = lookups.getAsLong();
    }

    /** Empties the cache if that is due. To be called about once a second. */
    public void look() {
        long now = ticker.nanos();
        long loadNow = load.getAsLong();
        long lookupsNow = lookups.getAsLong();
        if (loadNow != startLoad || lookupsNow - startLookups > LOOKUPS_MAX) {
            idleSinceNanos = now;
        } else if (now - idleSinceNanos >= IDLE_NANOS) {
            idleSinceNanos = now;
            clear.run();
        } else if (now - startNanos < MINUTE_NANOS) {
            return;
        }
        startNanos = now;
        startLoad = loadNow;
        startLookups = lookupsNow;
    }
}
