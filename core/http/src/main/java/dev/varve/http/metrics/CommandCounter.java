package dev.varve.http.metrics;

import java.util.concurrent.atomic.AtomicLong;

/** Counts one Redis command or HTTP route on one event loop. Only that loop writes; any thread may read. */
public final class CommandCounter {

    /**
     * The counts at some time.
     *
     * @param carriedOut requests that were not rejected
     * @param failed those of them that were answered with an error
     * @param nanos the sum of their durations
     * @param rejected requests that were refused before they ran, as Redis counts them
     */
    public record Counts(long carriedOut, long failed, long nanos, long rejected) {

        public static final Counts NONE = new Counts(0, 0, 0, 0);

        Counts plus(Counts other) {
            return new Counts(
                    carriedOut + other.carriedOut,
                    failed + other.failed,
                    nanos + other.nanos,
                    rejected + other.rejected);
        }

        public Counts minus(Counts other) {
            return plus(new Counts(-other.carriedOut, -other.failed, -other.nanos, -other.rejected));
        }
    }

    private final String name;
    private final AtomicLong carriedOut = new AtomicLong();
    private final AtomicLong failed = new AtomicLong();
    private final AtomicLong nanos = new AtomicLong();
    private final AtomicLong rejected = new AtomicLong();

    CommandCounter(String name) {
        this.name = name;
    }

    /** The label of the command or route. */
    public String name() {
        return name;
    }

    public void answered(boolean withError, long latencyNanos) {
        add(carriedOut, 1);
        add(nanos, latencyNanos);
        if (withError) {
            add(failed, 1);
        }
    }

    public void rejected() {
        add(rejected, 1);
    }

    Counts counts() {
        return new Counts(carriedOut.get(), failed.get(), nanos.get(), rejected.get());
    }

    private static void add(AtomicLong counter, long amount) {
        counter.lazySet(counter.getPlain() + amount);
    }
}
