package dev.varve.replication.messages;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.Ticker;

/**
 * Exponential backoff between attempts, or between log lines about them. Each pause is twice as long as the last.
 * Thread-safe.
 */
public final class GrowingPause {

    private final Ticker ticker;
    private final long firstNanos;
    private final long longestNanos;

    @GuardedBy("this")
    private long pauseNanos;

    /** When the last attempt started. Ignored while there is no pause. */
    @GuardedBy("this")
    private long begunNanos;

    public GrowingPause(Ticker ticker, long firstNanos, long longestNanos) {
        this.ticker = ticker;
        this.firstNanos = firstNanos;
        this.longestNanos = longestNanos;
    }

    /**
     * Starts another attempt if the pause is over or there was no attempt yet. Returns whether it did so. The next
     * pause is then longer.
     */
    public synchronized boolean tryBegin() {
        long now = ticker.nanos();
        if (now - begunNanos < pauseNanos) {
            return false;
        }
        begunNanos = now;
        pauseNanos = pauseNanos == 0 ? firstNanos : Math.min(longestNanos, 2 * pauseNanos);
        return true;
    }

    /** Allows the next attempt at once. */
    public synchronized void reset() {
        pauseNanos = 0;
    }
}
