package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import dev.varve.storage.manifest.ManifestState;
import java.util.concurrent.TimeUnit;

/**
 * Limits a computation over all files of a large store to once a second. Otherwise each flush would take more time, the
 * larger the store is. Thread-safe.
 */
final class Cadence {

    /** With fewer tables and segments, the computation takes well below a millisecond. */
    private static final int MANY_FILES = 256;

    private static final long PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Ticker ticker;
    private volatile long dueNanos;
    private volatile boolean isOwed;

    Cadence(Ticker ticker) {
        this.ticker = ticker;
        this.dueNanos = ticker.nanos();
    }

    static boolean isLarge(ManifestState state) {
        return state.tables().size() + state.segments().size() + state.values().size() >= MANY_FILES;
    }

    /** Returns true if the computation may run now. Otherwise it is {@linkplain #isOwed owed}. */
    boolean admits(ManifestState state) {
        long now = ticker.nanos();
        boolean admits = !isLarge(state) || now - dueNanos >= 0;
        if (admits) {
            dueNanos = now + PAUSE_NANOS;
        }
        isOwed = !admits;
        return admits;
    }

    /** Admits the next computation at once. */
    void hurry() {
        dueNanos = ticker.nanos();
    }

    /** Records that the computation is needed. */
    void owe() {
        isOwed = true;
    }

    /** True if the computation was needed, and has not run since. */
    boolean isOwed() {
        return isOwed;
    }
}
