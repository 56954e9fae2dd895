package dev.varve.replication.raft;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import java.util.function.ObjLongConsumer;
import java.util.function.Supplier;

/**
 * Tells the followers of a commit that no other write follows. JRaft sends the commit index only with the next entries
 * or the next heartbeat. Until then a follower's watches, subscribers and blocked clients would wait.
 *
 * <p>Thread-safe. Only {@link #committed} and {@link #hurry} run outside the thread of the timer.
 */
final class CommitNotices {

    /** A client that writes one key after the other sends the next one within this time, and so causes no notice. */
    private static final long PAUSE_MILLIS_MIN = 1;

    /** The pauses double up to this, so that the timer costs little while writes go on. */
    private static final long PAUSE_MILLIS_MAX = 4;

    /** A follower that still lacks the entry after so many pauses gets the usual heartbeat. */
    private static final int PAUSES_MAX = 10;

    /** Another member, as its leader sees it. */
    interface Follower {
        /** Sends a heartbeat if it has acknowledged an entry, and returns whether it did. Must not block. */
        boolean tryNotice(long index);
    }

    private final LongSupplier lastIndex;
    private final Supplier<List<Follower>> followers;
    private final ObjLongConsumer<Runnable> timer;
    private final AtomicBoolean isTimerSet = new AtomicBoolean();

    private volatile long committedIndex;

    /** The commit of the last notice, and the followers that have yet to get it. */
    private long noticedIndex;

    private List<Follower> left = new ArrayList<>();
    private int pauses;

    /**
     * @param lastIndex returns the end of the leader's log. It must not wait for the disk
     * @param timer runs a task after some milliseconds, always on the same thread
     */
    CommitNotices(LongSupplier lastIndex, Supplier<List<Follower>> followers, ObjLongConsumer<Runnable> timer) {
        this.lastIndex = lastIndex;
        this.followers = followers;
        this.timer = timer;
    }

    /** Reports that the leader has committed the entries up to an index. */
    void committed(long index) {
        committedIndex = index;
        if (!isTimerSet.get() && isTimerSet.compareAndSet(false, true)) {
            lookAfter(index, PAUSE_MILLIS_MIN);
        }
    }

    /** Sends a pending notice at once, because a follower waits for it. */
    void hurry() {
        if (isTimerSet.get()) {
            timer.accept(() -> tell(committedIndex), 0);
        }
    }

    private void lookAfter(long seen, long millis) {
        timer.accept(() -> look(seen, millis), millis);
    }

    private void look(long seen, long pauseMillis) {
        long index = committedIndex;
        // If entries follow the commit, their own commit gets the notice.
        if (index != seen || (lastIndex.getAsLong() == index && !tell(index) && pauses++ < PAUSES_MAX)) {
            lookAfter(index, Math.min(2 * pauseMillis, PAUSE_MILLIS_MAX));
            return;
        }
        isTimerSet.set(false);
        long newest = committedIndex;
        if (newest != index && isTimerSet.compareAndSet(false, true)) {
            lookAfter(newest, PAUSE_MILLIS_MIN);
        }
    }

    /** Returns whether all followers have got the notice. */
    private boolean tell(long index) {
        if (index != noticedIndex) {
            noticedIndex = index;
            left = new ArrayList<>(followers.get());
            pauses = 0;
        }
        left.removeIf(follower -> follower.tryNotice(index));
        return left.isEmpty();
    }
}
