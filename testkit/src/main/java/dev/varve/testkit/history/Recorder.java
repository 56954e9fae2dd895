package dev.varve.testkit.history;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures the times of calls and checks the revisions in their responses. A write must have a higher revision than
 * every call that ended before it began. A read must have at least that revision. So a stale read is detected even if
 * it returns the right value. Thread-safe.
 */
public final class Recorder {

    /** With shards most calls are reversals, since each shard counts its own revisions. */
    private static final int REVERSALS_MAX = 100;

    private final Ticker ticker;
    private final long originNanos;
    private final AtomicLong highestEnded = new AtomicLong();
    private final ConcurrentLinkedQueue<String> reversals = new ConcurrentLinkedQueue<>();

    public Recorder(Ticker ticker) {
        this.ticker = ticker;
        this.originNanos = ticker.nanos();
    }

    /** A call in progress. For one client. */
    public final class Begun {

        private final int client;
        private final Operation operation;
        private final long beginNanos;
        private final long floor;

        Begun(int client, Operation operation) {
            this.client = client;
            this.operation = operation;
            this.floor = highestEnded.get();
            this.beginNanos = nanos();
        }

        /**
         * Ends the call and returns it.
         *
         * @param revision the revision in the response, or 0 if it had none
         */
        public Call end(Outcome outcome, long revision) {
            Call call = new Call(client, operation, outcome, beginNanos, nanos(), revision);
            if (revision > 0) {
                boolean isLow = operation.kind().reads() ? revision < floor : revision <= floor;
                if (isLow && reversals.size() < REVERSALS_MAX) {
                    reversals.add(call + ", although revision " + floor + " had been seen before it began");
                }
                highestEnded.accumulateAndGet(revision, Math::max);
            }
            return call;
        }
    }

    /** Starts a call. Must be called before anything is sent. */
    public Begun begin(int client, Operation operation) {
        return new Begun(client, operation);
    }

    /** Returns the nanoseconds since this recorder was created. */
    public long nanos() {
        return ticker.nanos() - originNanos;
    }

    /** Returns the first calls whose revision was too low for their time. */
    public Iterable<String> reversals() {
        return reversals;
    }
}
