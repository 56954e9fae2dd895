package dev.varve.service.watch;

import dev.varve.commands.Consistency;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Outage;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.service.feeds.Silence;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that this node still gets the writes of its cluster. Without this check, the watches of a node that is cut
 * off would look like those of keys that nobody changes.
 *
 * <p>The check is that of a linearizable read: a leader with a majority names its last commit, and this node has
 * applied it. All watches of the node share these rounds, and there are none while no watch is open. With
 * shards, each has its own rounds, and a watch needs those of its keys.
 *
 * <p>Thread-safe. Times are those of the server's ticker.
 */
final class LeaderContact {

    /** A watch ends after this time without a successful round. {@link Silence} adds to it. */
    private static final Duration SILENCE_MAX = Duration.ofSeconds(4);

    /** How long a new watch waits for a leader. The client can then try another node. */
    static final long OPEN_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    private static final long ROUND_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long NEVER = Long.MIN_VALUE;

    private final ShardLogs logs;
    private final ServedStore served;
    private final Rounds ofRoot;
    private final Map<Integer, Rounds> ofShards = new ConcurrentHashMap<>();

    /** The rounds of one group. */
    private final class Rounds {

        final Silence silence = logs.silence(SILENCE_MAX);

        /** When the last round began. */
        final AtomicLong askedNanos = new AtomicLong(NEVER);

        /** When the newest successful round began. */
        final AtomicLong confirmedNanos;

        Rounds(long confirmedNanos) {
            this.confirmedNanos = new AtomicLong(confirmedNanos);
        }

        /** Returns whether the caller must begin a round. */
        boolean isDue(long nowNanos) {
            long asked = askedNanos.get();
            return isOlder(asked, nowNanos, ROUND_INTERVAL_NANOS) && askedNanos.compareAndSet(asked, nowNanos);
        }

        void ended(long beganNanos, @Nullable RuntimeException failure) {
            if (failure == null) {
                confirmedNanos.updateAndGet(last -> isOlder(last, beganNanos, 0) ? beganNanos : last);
            }
        }

        void requireRecent(int shard, long openedNanos, long nowNanos) {
            long confirmed = confirmedNanos.get();
            long sinceNanos = isOlder(confirmed, openedNanos, 0) ? openedNanos : confirmed;
            if (isOlder(sinceNanos, nowNanos, 2 * ROUND_INTERVAL_NANOS)
                    && silence.isTooLong(sinceNanos, nowNanos, logs.isHeldByJob(shard))) {
                throw new ServiceException(
                        ServiceException.Kind.NO_LEADER,
                        shard == Descriptor.ROOT
                                ? "no leader confirms that this node has the newest writes"
                                : Outage.of(shard));
            }
        }
    }

    LeaderContact(ShardLogs logs) {
        this.logs = logs;
        this.served = logs.served();
        this.ofRoot = new Rounds(NEVER);
        logs.forgetGoneIn(ofShards);
    }

    /** Returns whether there are other nodes whose writes this one can miss. */
    boolean isNeeded() {
        return !served.replica().isCurrent(Consistency.LINEARIZABLE);
    }

    /**
     * Runs a round for a new watch.
     *
     * @param callback receives null or the failure, on any thread
     */
    void confirm(long nowNanos, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        long waitNanos = Math.min(deadlineNanos - nowNanos, OPEN_NANOS_MAX);
        served.replica().awaitCurrent(Consistency.LINEARIZABLE, nowNanos + waitNanos, callback);
    }

    /**
     * Starts a round if one is due.
     *
     * @param openedNanos when the watch began
     * @throws ServiceException of kind {@code NO_LEADER} if no round has succeeded for too long
     */
    void check(KeyRange keys, long openedNanos, long nowNanos) {
        long deadlineNanos = nowNanos + ofRoot.silence.limitNanos();
        if (logs.isSharded()) {
            for (Descriptor shard : logs.shardsIn(keys)) {
                // A watch that is older than a shard gives it the full time.
                Rounds rounds = ofShards.computeIfAbsent(shard.id(), id -> new Rounds(nowNanos));
                if (rounds.isDue(nowNanos)) {
                    logs.confirm(
                            List.of(shard.range()), deadlineNanos, (found, failure) -> rounds.ended(nowNanos, failure));
                }
                rounds.requireRecent(shard.id(), openedNanos, nowNanos);
            }
        } else if (isNeeded()) {
            if (ofRoot.isDue(nowNanos)) {
                served.replica()
                        .awaitCurrent(
                                Consistency.LINEARIZABLE, deadlineNanos, failure -> ofRoot.ended(nowNanos, failure));
            }
            ofRoot.requireRecent(Descriptor.ROOT, openedNanos, nowNanos);
        }
    }

    private static boolean isOlder(long thenNanos, long nowNanos, long ageNanos) {
        return thenNanos == NEVER || nowNanos - thenNanos > ageNanos;
    }
}
