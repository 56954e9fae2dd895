package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import dev.varve.storage.manifest.ManifestState;
import java.util.concurrent.TimeUnit;

/**
 * Limits how often a computation over all files of a large store runs. Otherwise each flush would take more time, the
 * larger the store is. The pause after it grows with the number of files, up to a second. Thread-safe.
 */
final class Cadence {

    /** With fewer tables and segments, the computation takes well below a millisecond. */
    private static final int MANY_FILES = 256;

    /** The computation then takes about a hundredth of the time. */
    private static final long FILE_PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(250);

    private static final long LONGEST_PAUSE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Ticker ticker;
    private volatile long dueNanos;
    private volatile boolean isOwed;

    Cadence(Ticker ticker) {
        this.ticker = ticker;
        this.dueNanos = ticker.nanos();
    }

    static boolean isLarge(ManifestState state) {
        return files(state) >= MANY_FILES;
    }

    private static int files(ManifestState state) {
        return state.tables().size() + state.segments().size() + state.values().size();
    }

    /** Returns true if the computation may run now. Otherwise it is {@linkplain #isOwed owed}. */
    boolean admits(ManifestState state) {
        long now = ticker.nanos();
        boolean admits = !isLarge(state) || now - dueNanos >= 0;
        if (admits) {
            dueNanos = now + Math.min(LONGEST_PAUSE_NANOS, files(state) * FILE_PAUSE_NANOS);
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
