package dev.varve.service.watch;

import dev.varve.commands.Consistency;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ServiceException;
import dev.varve.storage.StoreException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Checks that this node still gets the writes of its cluster. Without this check, the watches of a node that is cut
 * off would look like those of keys that nobody changes.
 *
 * <p>The check is that of a linearizable read: a leader with a majority names its last commit, and this node has
 * applied it. All watches of the node share these rounds, and there are none while no watch is open.
 *
 * <p>Thread-safe. Times are those of the server's ticker.
 */
final class LeaderContact {

    /** A watch ends after this time without a successful round. An election usually takes less. */
    private static final long SILENCE_NANOS_MAX = TimeUnit.SECONDS.toNanos(4);

    /** How long a new watch waits for a leader. The client can then try another node. */
    private static final long OPEN_NANOS_MAX = TimeUnit.SECONDS.toNanos(3);

    private static final long ROUND_INTERVAL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);
    private static final long NEVER = Long.MIN_VALUE;

    private final ServedStore served;

    /** When the last round began. */
    private final AtomicLong askedNanos = new AtomicLong(NEVER);

    /** When the newest successful round began. */
    private final AtomicLong confirmedNanos = new AtomicLong(NEVER);

    LeaderContact(ServedStore served) {
        this.served = served;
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
    void check(long openedNanos, long nowNanos) {
        if (!isNeeded()) {
            return;
        }
        long asked = askedNanos.get();
        if (isOlder(asked, nowNanos, ROUND_INTERVAL_NANOS) && askedNanos.compareAndSet(asked, nowNanos)) {
            served.replica().awaitCurrent(Consistency.LINEARIZABLE, nowNanos + SILENCE_NANOS_MAX, failure -> {
                if (failure == null) {
                    confirmedNanos.updateAndGet(last -> isOlder(last, nowNanos, 0) ? nowNanos : last);
                }
            });
        }
        if (isOlder(openedNanos, nowNanos, SILENCE_NANOS_MAX)
                && isOlder(confirmedNanos.get(), nowNanos, SILENCE_NANOS_MAX)) {
            throw new ServiceException(
                    ServiceException.Kind.NO_LEADER, "no leader confirms that this node has the newest writes");
        }
    }

    private static boolean isOlder(long thenNanos, long nowNanos, long ageNanos) {
        return thenNanos == NEVER || nowNanos - thenNanos > ageNanos;
    }
}
