package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;

/**
 * Computes how far flushing is behind, for the {@link WritePacer}.
 *
 * <p>The debt is the backlog beyond one memtable. The backlog consists of the frozen memtables and the filled part of
 * the active one, without the part that the running flush has done. That part is estimated from the duration of the
 * last flush. So the debt stays the same while writers fill memtables as fast as they are flushed, and does not drop
 * when a flush ends. Otherwise writers would fill a memtable at full speed, and then stand still until the next flush.
 *
 * <p>Only the flusher's thread reports flushes. Any thread may ask for the debt.
 */
final class FlushDebt {

    /** A quicker flush counts as done from its start. Writers do not notice its rhythm, and need not be slowed. */
    private static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final Ticker ticker;

    /** True from the start of a flush until no memtable is frozen, or a flush fails. */
    private volatile boolean running;

    private volatile long beganNanos;

    /** The duration of the last flush; 0 if it has failed. */
    private volatile long lastNanos;

    FlushDebt(Ticker ticker) {
        this.ticker = ticker;
    }

    /** Reports the start of a flush. If its memtable had to wait, the flush counts from the end of the last one. */
    void began(long nowNanos) {
        if (!running) {
            beganNanos = nowNanos;
            running = true;
        }
    }

    /** @param more true if another memtable is frozen */
    void ended(long nowNanos, boolean more) {
        lastNanos = nowNanos - beganNanos;
        beganNanos = nowNanos;
        running = more;
    }

    void failed() {
        running = false;
        lastNanos = 0;
    }

    /**
     * Returns the debt, which is 1 or more when all memtables are full.
     *
     * @param fill the filled part of the active memtable
     */
    double of(int frozen, double fill) {
        long last = lastNanos;
        double done = running && last >= SLOW_NANOS ? Math.min(1, (double) (ticker.nanos() - beganNanos) / last) : 1;
        return Math.max(0, frozen + Math.min(1, fill) - 1 - done);
    }
}
