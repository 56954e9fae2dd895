package dev.varve.replication.repair;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.ReadRounds;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.io.Ticker;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads that wait until this node's store has reached a revision. Thread-safe. */
public final class RevisionWaits {

    private static final Logger logger = LoggerFactory.getLogger(RevisionWaits.class);
    private static final long SWEEP_MILLIS = 20;

    private final LongSupplier revision;
    private final Ticker ticker;
    private final ReadRounds.Delay delay;
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private final NavigableMap<Long, List<Wait>> waiting = new TreeMap<>();

    /** True while a check of the deadlines is scheduled. */
    @GuardedBy("lock")
    private boolean sweepDue;

    @GuardedBy("lock")
    private boolean closed;

    private record Wait(long deadlineNanos, Consumer<@Nullable StoreException> callback) {

        /**
         * Calls the callback. A stopped server no longer accepts answers; its exception must not reach the thread that
         * applies the log.
         */
        void tell(@Nullable StoreException failure) {
            try {
                callback.accept(failure);
            } catch (RuntimeException e) {
                logger.warn("cannot answer a read that waited for a revision", e);
            }
        }
    }

    /**
     * Creates the waits.
     *
     * @param revision returns the revision of the last visible write
     */
    public RevisionWaits(LongSupplier revision, Ticker ticker, ReadRounds.Delay delay) {
        this.revision = revision;
        this.ticker = ticker;
        this.delay = delay;
    }

    /** Waits for a revision. The callback receives null, or a failure after the deadline. */
    public void await(long wanted, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        Wait wait = new Wait(deadlineNanos, callback);
        boolean refused;
        boolean sweeps;
        lock.lock();
        try {
            refused = closed;
            if (!refused) {
                waiting.computeIfAbsent(wanted, each -> new ArrayList<>(1)).add(wait);
            }
            sweeps = !sweepDue;
            sweepDue = true;
        } finally {
            lock.unlock();
        }
        if (refused) {
            wait.tell(stopping());
            return;
        }
        if (sweeps) {
            delay.run(this::sweep, SWEEP_MILLIS);
        }
        advanced(); // The revision may have been reached since the caller checked it.
    }

    /** Fails all waiting reads and every later one. */
    public void close() {
        List<Wait> left = new ArrayList<>();
        lock.lock();
        try {
            closed = true;
            waiting.values().forEach(left::addAll);
            waiting.clear();
        } finally {
            lock.unlock();
        }
        StoreException failure = stopping();
        left.forEach(wait -> wait.tell(failure));
    }

    private static StoreException stopping() {
        return new StoreException(Kind.CLOSED, "the node stops, or replaces its store");
    }

    /** Completes the reads whose revision is now visible. */
    public void advanced() {
        List<Wait> reached = new ArrayList<>();
        lock.lock();
        try {
            if (waiting.isEmpty()) {
                return;
            }
            NavigableMap<Long, List<Wait>> there = waiting.headMap(revision.getAsLong(), true);
            there.values().forEach(reached::addAll);
            there.clear();
        } finally {
            lock.unlock();
        }
        reached.forEach(wait -> wait.tell(null));
    }

    private void sweep() {
        long now = ticker.nanos();
        List<Wait> late = new ArrayList<>();
        boolean more;
        lock.lock();
        try {
            for (Iterator<List<Wait>> each = waiting.values().iterator(); each.hasNext(); ) {
                List<Wait> waits = each.next();
                waits.removeIf(wait -> now - wait.deadlineNanos() >= 0 && late.add(wait));
                if (waits.isEmpty()) {
                    each.remove();
                }
            }
            more = !waiting.isEmpty();
            sweepDue = more;
        } finally {
            lock.unlock();
        }
        if (more) {
            delay.run(this::sweep, SWEEP_MILLIS);
        }
        if (!late.isEmpty()) {
            StoreException failure = new StoreException(
                    Kind.NO_LEADER,
                    "the node did not reach the requested revision before the deadline; it is at revision "
                            + revision.getAsLong());
            late.forEach(wait -> wait.tell(failure));
        }
    }
}
