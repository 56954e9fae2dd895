package dev.varve.sharding.replicas;

import dev.varve.replication.node.RootReplica;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The root as the shards of its node see it: its users and its time. The shards run on while the root's replica is
 * replaced. Thread-safe.
 */
final class RootView implements RootUsers {

    /** A round includes a write, and its answer is lost if it comes after this deadline. Disks may be slow. */
    static final long ROUND_NANOS = TimeUnit.MINUTES.toNanos(1);

    private static final long RETRY_MILLIS = 100;

    private volatile RootReplica latest;

    /** A closed replica that had applied more than the latest one, which was opened at a checkpoint; or null. */
    private volatile @Nullable RootReplica ahead;

    private final Ticker ticker;
    private final long openedNanos;

    private volatile boolean hasTime;
    private volatile long start;

    RootView(RootReplica root) {
        this.latest = root;
        this.ticker = root.store().state().environment().ticker();
        this.openedNanos = ticker.elapsedNanos();
    }

    synchronized void replace(RootReplica next) {
        ahead = furthest();
        latest = next;
    }

    /** Returns the last replica of the root that has started. */
    RootReplica replica() {
        return latest;
    }

    private RootReplica furthest() {
        return ahead == null ? latest : compare();
    }

    private synchronized RootReplica compare() {
        RootReplica before = ahead;
        if (before != null && before.store().revision() > latest.store().revision()) {
            return before;
        }
        ahead = null;
        return latest;
    }

    @Override
    public Users known() {
        return furthest().users().known();
    }

    @Override
    public long revision() {
        StateMachine state = furthest().store().state();
        long revision = state.visibleRevision();
        state.users().awaitReported();
        return revision;
    }

    @Override
    public void await(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        latest.awaitRevision(revision, deadlineNanos, callback);
    }

    /**
     * Returns the cluster time by the root's clock. It lacks the time while the node was off until {@link #hasTime}.
     */
    long micros() {
        return furthest().timeMicros();
    }

    /** Returns whether the root has applied an entry with the present time of its leader, and all entries before. */
    boolean hasTime() {
        return hasTime;
    }

    /**
     * Returns the revision at which this node has started, or the root if that was later; 0 until {@link #hasTime}.
     * The files of this node may be old copies that lack writes below it.
     */
    long start() {
        return start;
    }

    private long findStart() {
        long nowMicros = micros(); // It is read first, so that a pause puts no valid revision before the start.
        long runMicros = TimeUnit.NANOSECONDS.toMicros(ticker.elapsedNanos() - openedNanos);
        return Math.max(nowMicros - runMicros, furthest().store().state().gaps().end());
    }

    /** Asks the root's leader to log its time. Retries until this node has applied that, or the transport is closed. */
    void askForTime(RaftTransport transport) {
        RootReplica root = latest;
        root.awaitTime(ticker.nanos() + ROUND_NANOS, failure -> {
            if (failure == null) {
                start = findStart();
                hasTime = true;
            } else {
                transport.schedule(() -> askForTime(transport), RETRY_MILLIS);
            }
        });
    }
}
