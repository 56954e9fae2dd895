package dev.varve.testkit.history;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Measures the times of calls and checks the revisions in their responses. A write must have a higher revision than
 * every call that ended before it began. A read must have at least that revision. So a stale read is detected even if
 * it returns the right value. With shards, a read may have the revision of an idle shard, so only writes are
 * compared with each other. Thread-safe.
 */
public final class Recorder {

    /** Further reversals are not kept. */
    private static final int REVERSALS_MAX = 100;

    private final Ticker ticker;
    private final boolean comparesReads;
    private final long originNanos;
    private final AtomicLong highestEnded = new AtomicLong();
    private final ConcurrentLinkedQueue<String> reversals = new ConcurrentLinkedQueue<>();

    public Recorder(Ticker ticker) {
        this(ticker, true);
    }

    /** @param comparesReads false to check only the revisions of writes */
    public Recorder(Ticker ticker, boolean comparesReads) {
        this.ticker = ticker;
        this.comparesReads = comparesReads;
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
            if (revision > 0 && (comparesReads || !operation.kind().reads())) {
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
