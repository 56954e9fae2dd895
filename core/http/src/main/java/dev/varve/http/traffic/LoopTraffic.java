package dev.varve.http.traffic;

import java.util.function.Supplier;

/**
 * Decides which requests of one event loop are sampled, and which are logged as slow. Both have a bounded rate, so an
 * overloaded server does not get slower by recording it. Used only on that loop.
 */
public final class LoopTraffic {

    /** So many slow requests may be logged for each tick. What is not used is saved, up to the size of the log. */
    static final int SLOW_PER_TICK = 5;

    private final Traffic traffic;
    private final SlowLog slow;
    private final Sampler sampler;
    private int slowCredit = SlowLog.CAPACITY;

    /** The longest request that was logged since the last tick. */
    private long longestNanos;

    LoopTraffic(Traffic traffic, Sampler sampler) {
        this.traffic = traffic;
        this.slow = traffic.slow();
        this.sampler = sampler;
    }

    /** Returns whether to sample a request with so many bytes, its answer included. Then call {@link #sample}. */
    public boolean picks(long bytes) {
        return sampler.picks(bytes);
    }

    /** Adds the request that was just picked. */
    public void sample(RequestFacts request, long nowNanos) {
        traffic.busiest().add(request, sampler.take(request.bytes() + request.answerBytes()), nowNanos);
    }

    /** Returns whether a request of this duration is slow. */
    public boolean isSlow(long nanos) {
        return slow.isSlow(nanos);
    }

    /** Counts a slow request, and logs it unless there are too many. One that stands out is always logged. */
    public void addSlow(Supplier<RequestFacts> request, Span span, ClientWaits waits) {
        slow.count();
        if (slowCredit > 0 || span.nanos() > 2 * longestNanos) {
            slowCredit = Math.max(0, slowCredit - 1);
            longestNanos = Math.max(longestNanos, span.nanos());
            traffic.addSlow(request.get(), span, waits);
        }
    }

    /** Called twenty times a second. */
    public void tick() {
        sampler.tick();
        slowCredit = Math.min(SlowLog.CAPACITY, slowCredit + SLOW_PER_TICK);
        longestNanos = 0;
    }

    /** Looks for new pauses of the garbage collector. Called at each tick while the loop has connections. */
    public void pollPauses(long nowNanos) {
        traffic.pauses().poll(nowNanos);
    }
}
