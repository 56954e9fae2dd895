package dev.varve.service.feeds;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Checks that this node still gets the writes of its cluster. Without this check, the log of a node that is cut off
 * would look like one without writes.
 *
 * <p>The check is that of a linearizable read: a leader with a majority names its last commit, and this node has
 * applied it. Each log has its own rounds. All callers share them, and there are none while nobody calls.
 *
 * <p>Thread-safe. Times are those of the server's ticker.
 */
public final class LeaderContact {

    private static final long ROUND_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    /** Time beyond this between two rounds is no silence, since nobody has asked. The process may have been paused. */
    private static final long UNASKED_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final NodeLogs logs;
    private final Duration patience;
    private final Map<Integer, Rounds> byLog = new ConcurrentHashMap<>();

    /** The rounds of one log. */
    private final class Rounds {
        final Silence silence = logs.silence(patience);

        /** When the last round began. */
        final AtomicLong askedNanos;

        /** When the newest successful round began. At first a log gets the full time. */
        final AtomicLong confirmedNanos;

        Rounds(long nowNanos) {
            this.askedNanos = new AtomicLong(nowNanos - ROUND_INTERVAL_NANOS);
            this.confirmedNanos = new AtomicLong(nowNanos);
        }

        void askIfDue(KeyRange keys, long nowNanos) {
            long asked = askedNanos.get();
            if (nowNanos - asked >= ROUND_INTERVAL_NANOS && askedNanos.compareAndSet(asked, nowNanos)) {
                confirmedNanos.addAndGet(Math.max(0, nowNanos - asked - UNASKED_NANOS));
                logs.ranges().confirm(List.of(keys), nowNanos + silence.limitNanos(), (_, failure) -> {
                    if (failure == null) {
                        confirmedNanos.accumulateAndGet(nowNanos, LeaderContact::later);
                    }
                });
            }
        }
    }

    /** @param patience how long no round may succeed. {@link Silence} adds to it */
    public LeaderContact(NodeLogs logs, Duration patience) {
        this.logs = logs;
        this.patience = patience;
    }

    /** Returns how long no round may succeed. */
    public long limitNanos() {
        return logs.silence(patience).limitNanos();
    }

    /**
     * Starts the rounds that are due for some keys. Must be called at least once a second.
     *
     * @param sinceNanos when the caller began to need these keys
     * @return a range for which no round has succeeded for too long, or null
     */
    public @Nullable Descriptor silentIn(KeyRange keys, long sinceNanos, long nowNanos) {
        RangeLogs ranges = logs.ranges();
        for (Descriptor range : ranges.rangesIn(keys)) {
            Rounds rounds = rounds(range.id(), nowNanos);
            rounds.askIfDue(range.range(), nowNanos);
            long silentNanos = later(rounds.confirmedNanos.get(), sinceNanos);
            if (nowNanos - silentNanos > 2 * ROUND_INTERVAL_NANOS
                    && rounds.silence.isTooLong(silentNanos, nowNanos, ranges.isHeldByJob(range.id()))) {
                return range;
            }
        }
        return null;
    }

    /** Each new range is a chance to forget those that nobody asks for, such as the sources of merges. */
    private Rounds rounds(int range, long nowNanos) {
        if (!byLog.containsKey(range)) {
            byLog.values().removeIf(old -> nowNanos - old.askedNanos.get() > old.silence.limitNanos());
        }
        return byLog.computeIfAbsent(range, _ -> new Rounds(nowNanos));
    }

    private static long later(long oneNanos, long otherNanos) {
        return oneNanos - otherNanos > 0 ? oneNanos : otherNanos;
    }
}
