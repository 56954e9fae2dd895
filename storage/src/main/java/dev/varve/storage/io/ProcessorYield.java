package dev.varve.storage.io;

import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Lets the threads run first that wait for this processor, so that work gathers for the caller. With a free processor
 * that takes no time. A thread that computes for long keeps the processor for a whole time slice, so there is a pause
 * after a slow yield. Not thread-safe.
 */
public final class ProcessorYield {

    static final long SLOW_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

    /** The pause is so many times as long as the slow yield. */
    static final int PAUSE_FACTOR = 32;

    static final long PAUSE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    /** A client on the same machine sends its next request within this time. */
    static final long POLL_NANOS = TimeUnit.MICROSECONDS.toNanos(200);

    private final LongSupplier ticker;
    private final Runnable systemCall;
    private long pauseEndNanos;
    private boolean polls;

    public ProcessorYield(LongSupplier ticker) {
        this(ticker, Thread::yield);
    }

    ProcessorYield(LongSupplier ticker, Runnable systemCall) {
        this.ticker = ticker;
        this.systemCall = systemCall;
        this.pauseEndNanos = ticker.getAsLong();
    }

    /** Yields, except during a pause. Returns how long that took. */
    public long offer() {
        long begin = ticker.getAsLong();
        if (begin - pauseEndNanos < 0) {
            return 0;
        }
        systemCall.run();
        long nanos = ticker.getAsLong() - begin;
        if (nanos > SLOW_NANOS) {
            pauseEndNanos = begin + Math.min(PAUSE_NANOS_MAX, PAUSE_FACTOR * nanos);
        }
        return nanos;
    }

    /**
     * Waits for work. If the last wait was short, this one starts with yields, since waking a thread takes long.
     *
     * @param sleep returns when there is work, or earlier
     */
    public void await(BooleanSupplier hasWork, Runnable sleep) {
        long begin = ticker.getAsLong();
        long left = polls ? POLL_NANOS : 0;
        while (left > 0 && !hasWork.getAsBoolean()) {
            long nanos = offer();
            left = nanos > 0 ? left - nanos : 0;
        }
        if (!hasWork.getAsBoolean()) {
            sleep.run();
        }
        long waited = ticker.getAsLong() - begin;
        polls = waited > 0 && waited < POLL_NANOS;
    }
}
