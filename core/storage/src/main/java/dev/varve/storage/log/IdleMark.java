package dev.varve.storage.log;

import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.concurrent.TimeUnit;

/**
 * Writes the durable mark when the log has not grown for a second. Each record proves only that earlier ones were
 * durable. Without the mark, {@link LogRecovery} would take damage to the last records for a torn write, and drop them.
 *
 * <p>One pause costs one small write and one fsync, however long it lasts. Used by one thread.
 */
public final class IdleMark {

    private static final long IDLE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final Log log;
    private final Ticker ticker;

    /** The {@link LogPosition} of the end of the log, and when it was first seen. */
    private long end;

    private long sinceNanos;
    private boolean isMarked;

    public IdleMark(Log log, Ticker ticker) {
        this.log = log;
        this.ticker = ticker;
        this.end = end();
        this.sinceNanos = ticker.nanos();
    }

    private long end() {
        Segment last = log.activeSegment();
        return LogPosition.of(last.number(), last.end());
    }

    /** Writes the mark if it is due. Must be called about once a second. */
    public void look() {
        long now = end();
        if (now != end) {
            end = now;
            sinceNanos = ticker.nanos();
            isMarked = false;
        } else if (!isMarked && log.failure() == null && ticker.nanos() - sinceNanos >= IDLE_NANOS) {
            try {
                isMarked = log.markDurable();
            } catch (IOException e) {
                // The log has failed, and has reported that.
            }
        }
    }
}
