package dev.varve.storage.maintenance;

import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.YieldingRate;
import dev.varve.storage.versions.TimeLine;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Slows merges when they delay writers that wait for the disk. Each fsync of the log reports its duration, and a
 * {@link YieldingRate} derives the rate of merges from these. Urgent merges have a minimum rate, and are not slowed
 * at all while writers wait for them. Flushes are never slowed.
 *
 * <p>While clients read and nobody writes, a merge also {@linkplain Pauses pauses} between its steps.
 *
 * <p>Thread-safe.
 */
public final class MergePacer {

    /** Largest rate of merges, in bytes read a second. */
    static final double FASTEST = 512 << 20;

    /** Smallest rate of merges, when fsyncs are delayed and nothing is urgent, in bytes read a second. */
    static final double SLOWEST = 16 << 20;

    private static final double LESS = 0.9;
    private static final Duration FORGETS = Duration.ofMinutes(1);

    /** Fewer lookups a second leave enough of the processors to merges. */
    private static final double BUSY_LOOKUPS = 2_000;

    /** A merge that gives way to readers pauses so many times as long as it has worked. */
    private static final int PAUSE_FACTOR = 4;

    private static final long PAUSE_NANOS_MAX = 20_000_000;

    private final Ticker ticker;
    private final TimeLine time;
    private final YieldingRate rate;
    private final BooleanSupplier writersWait;
    private final LongSupplier lookups;
    private final LongSupplier revision;

    /**
     * @param writersWait true while writers are slowed because merges or collection are behind
     * @param lookups returns the number of clients' lookups so far
     * @param revision returns the last visible revision
     */
    public MergePacer(Ticker ticker, BooleanSupplier writersWait, LongSupplier lookups, LongSupplier revision) {
        this.ticker = ticker;
        this.writersWait = writersWait;
        this.lookups = lookups;
        this.revision = revision;
        this.time = new TimeLine(ticker);
        this.rate = new YieldingRate(ticker, SLOWEST, FASTEST, LESS, FORGETS);
    }

    /** Reports the duration of an fsync for which a writer waited. */
    public void forced(long nanos) {
        rate.waited(nanos);
    }

    /**
     * How long a merge should wait that has just read the given bytes.
     *
     * @param urgency from 0 (can wait) to 1 (must not be slowed)
     */
    long delayNanos(long bytes, double urgency) {
        if (urgency >= 1 || (urgency > 0 && writersWait.getAsBoolean()) || rate.isAlone()) {
            return 0;
        }
        return time.take(bytes, Math.max(rate.bytesPerSecond(), TimeLine.between(SLOWEST, FASTEST, urgency)));
    }

    /**
     * The pauses of one merge for readers. Without writes no more work arrives, so the merge can take its time. Used by
     * the thread of the merge.
     */
    final class Pauses {
        private long lookedNanos = ticker.nanos();
        private long resumedNanos = lookedNanos;
        private long seenLookups = lookups.getAsLong();
        private long seenRevision = revision.getAsLong();

        /**
         * How long the merge should wait after a step. It must do so before its next step.
         *
         * @param urgency from 0 (can wait) to 1 (must not be slowed)
         */
        long afterStep(double urgency) {
            long now = ticker.nanos();
            long lookupsNow = lookups.getAsLong();
            long revisionNow = revision.getAsLong();
            boolean givesWay = revisionNow == seenRevision
                    && (lookupsNow - seenLookups) * 1e9 > BUSY_LOOKUPS * (now - lookedNanos)
                    && !writersWait.getAsBoolean();
            long worked = Math.max(0, now - resumedNanos);
            long pause = givesWay ? (long) ((1 - urgency) * Math.min(PAUSE_NANOS_MAX, PAUSE_FACTOR * worked)) : 0;
            lookedNanos = now;
            resumedNanos = now + pause;
            seenLookups = lookupsNow;
            seenRevision = revisionNow;
            return pause;
        }
    }
}
