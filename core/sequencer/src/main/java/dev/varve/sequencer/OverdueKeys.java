package dev.varve.sequencer;

import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreReader;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.DeadlineRow;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Hides keys whose deadline has passed from readers, until {@link KeyExpiry} has deleted them. The log decides, not a
 * clock: a key is absent at a revision if its deadline is indexed or has a {@link DeadlineRow}, and the
 * {@link ExpiryTime} has reached that.
 *
 * <p>A reader that meets a deadline asks {@link #mayBeOverdue}, which costs a look at the clock. Only if so, it lets
 * the leader log its time if that is {@linkplain #needsTime needed}, and reads again through a {@link #snapshot}. A
 * stale read never waits, and goes by the clock of its node. Thread-safe.
 *
 * <p>A follower's clock is behind the leader's by its lag, but never behind the logged time that it has applied. So it
 * hides each key that any read has found expired. A node that has just started asks the leader before it trusts its
 * clock.
 */
public final class OverdueKeys {

    /** Behind about so many hidden versions of keys, logging the time is cheaper than looking further. */
    private static final int HIDDEN_MAX = 256;

    private final StateMachine state;
    private final NoteReader notes;

    /** False until the leader has told its time. Before, the clock of a member may lack the time that it was off. */
    private volatile boolean clockIsSet;

    /** The time up to which a single server takes deadlines as passed, because it could not log that. */
    private final AtomicLong assumedMicros = new AtomicLong();

    /** Keys that the logged time has not reached have no earlier deadline, apart from the store's new ones. */
    private volatile long earliestMicros;

    private OverdueKeys(Store store, boolean clockIsSet) {
        this.state = store.state();
        this.notes = new NoteReader(store);
        this.clockIsSet = clockIsSet;
    }

    /** Hides keys in the store of a member. */
    public static OverdueKeys ofMember(Store store) {
        return new OverdueKeys(store, false);
    }

    /** Hides keys in a store without a cluster. */
    static OverdueKeys ofSingle(Store store) {
        return new OverdueKeys(store, true);
    }

    /** Returns whether a key with this deadline, 0 for none, may have expired. Never blocks. */
    public boolean mayBeOverdue(long deadlineMicros, Consistency consistency) {
        return deadlineMicros != 0 && deadlineMicros <= latestMicros(consistency);
    }

    /** Returns the latest deadline that may have passed. The logged time is never later. */
    public long latestMicros(Consistency consistency) {
        return clockIsSet || consistency == Consistency.STALE
                ? state.log().clock().micros()
                : Long.MAX_VALUE - 1;
    }

    /** Returns false if {@link #needsTime} would. Never blocks. */
    public boolean mayNeedTime(long micros) {
        return micros != 0 && Math.min(state.newDeadlines().earliest(), earliestMicros) <= micros;
    }

    /** Returns whether a key has a deadline up to a time that the logged time has not reached. May read the disk. */
    public synchronized boolean needsTime(long micros) {
        state.newDeadlines().take(deadline -> earliestMicros = Math.min(earliestMicros, deadline));
        if (earliestMicros <= micros) {
            long from = Math.max(earliestMicros, Math.max(assumedMicros.get(), loggedMicros(Long.MAX_VALUE)) + 1);
            earliestMicros = from > micros ? from : firstMicros(from, micros + 1);
        }
        return earliestMicros <= micros;
    }

    /** Returns a lower bound for the first deadline from a time on. Up to a second time it is exact, if cheap. */
    private long firstMicros(long fromMicros, long toMicros) {
        byte[] from = DeadlineRow.of(fromMicros);
        for (int limit = 1; ; limit *= 4) {
            DueKeys due =
                    DueKeys.of(notes.indexedKeys(from, toMicros, limit, true), notes::keys, from, toMicros, limit);
            from = due.nextBefore(toMicros);
            boolean found = due.all().findAny().isPresent() || due.unreadMicros() != Long.MAX_VALUE;
            if (found || from == null || limit >= HIDDEN_MAX) {
                return Math.min(due.firstMicros(), due.unreadMicros());
            }
        }
    }

    /** Called when this member has applied an entry with the present time of the leader. */
    public void clockIsSet() {
        clockIsSet = true;
    }

    /** Takes the deadlines up to a time as passed, although the log cannot say so. */
    void assumeTime(long micros) {
        assumedMicros.accumulateAndGet(micros, Math::max);
    }

    private long loggedMicros(long revision) {
        return ExpiryTime.of(notes.lookup(ExpiryTime.KEY, revision, false).entry());
    }

    /** Returns the time up to which deadlines have passed at a revision that a snapshot keeps. May read the disk. */
    public long passedMicros(long revision) {
        return Math.max(assumedMicros.get(), loggedMicros(revision));
    }

    /** Returns a snapshot of the store without the keys that have expired. */
    public Snapshot snapshot(Store store, Consistency consistency) {
        long byClockMicros = consistency == Consistency.STALE ? latestMicros(consistency) : assumedMicros.get();
        return store.reader().snapshot(new StoreReader.Expired() {
            private volatile long passedMicros = -1;

            @Override
            public boolean hasPassed(long deadlineMicros, long revision) {
                if (passedMicros < 0) {
                    passedMicros = Math.max(byClockMicros, loggedMicros(revision));
                }
                return deadlineMicros <= passedMicros;
            }

            @Override
            public boolean isSurelyAhead(long deadlineMicros) {
                return deadlineMicros > byClockMicros && !mayBeOverdue(deadlineMicros, consistency);
            }
        });
    }

    /** Returns a snapshot without the keys that have expired by a time. The log must have decided their deadlines. */
    public static Snapshot snapshotAt(Store store, long micros) {
        return store.reader().snapshot(new StoreReader.Expired() {
            @Override
            public boolean hasPassed(long deadlineMicros, long revision) {
                return deadlineMicros <= micros;
            }

            @Override
            public boolean isSurelyAhead(long deadlineMicros) {
                return deadlineMicros > micros;
            }
        });
    }

    /** Returns the revision of a key, or 0 if it is absent or has expired. May read the disk. */
    public long revision(Store store, byte[] key, Consistency consistency) {
        try (Snapshot now = snapshot(store, consistency)) {
            Stored found = StoredKeys.of(now).find(key, false);
            return found == null ? 0 : found.revision();
        }
    }
}
