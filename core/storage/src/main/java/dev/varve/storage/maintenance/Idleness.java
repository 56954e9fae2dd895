package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Tells whether nobody has written for a second. It only knows the moments at which it is asked. Not thread-safe. */
public final class Idleness {

    /** The time without a write after which the store is idle. */
    static final long NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Ticker ticker;
    private final LongSupplier revision;

    /** The last known revision, and when it was first seen. */
    private long lastRevision;

    private long sinceNanos;

    /** @param revision returns the revision of the last write */
    public Idleness(Ticker ticker, LongSupplier revision) {
        this.ticker = ticker;
        this.revision = revision;
        this.lastRevision = revision.getAsLong();
        this.sinceNanos = ticker.nanos();
    }

    boolean isThere() {
        return lasts(NANOS);
    }

    /** True if nobody has written for so long. */
    boolean lasts(long nanos) {
        long now = ticker.nanos();
        long visible = revision.getAsLong();
        if (visible != lastRevision) {
            lastRevision = visible;
            sinceNanos = now;
        }
        return now - sinceNanos >= nanos;
    }
}
