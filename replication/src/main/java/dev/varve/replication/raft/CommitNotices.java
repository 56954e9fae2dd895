package dev.varve.replication.raft;

import dev.varve.storage.io.OwnedThread;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Tells the followers of a commit that no other write follows. JRaft sends the commit index only with the next entries
 * or the next heartbeat. Until then a follower's watches, subscribers and blocked clients would wait. Thread-safe.
 */
final class CommitNotices {

    /** A client that writes one key after the other sends the next one within this time, and so causes no notice. */
    private static final long PAUSE_NANOS_MIN = TimeUnit.MICROSECONDS.toNanos(200);

    /** The pauses double up to this, so that the thread costs little while writes go on. */
    private static final long PAUSE_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(4);

    /** A follower that still lacks the entry after so many pauses gets the usual heartbeat. */
    private static final int PAUSES_MAX = 10;

    /** Another member, as its leader sees it. */
    interface Follower {

        /** Returns whether it has acknowledged an entry. A heartbeat commits no later one. */
        boolean has(long index);

        void sendHeartbeat();
    }

    private final LongSupplier lastIndex;
    private final Supplier<List<Follower>> followers;
    private final OwnedThread thread = new OwnedThread("varve-commit-notices", this::run);

    private volatile long committedIndex;

    /** Whether the thread needs to be woken. While writes go on, it does not. */
    private volatile boolean idle;

    /** @param lastIndex returns the end of the leader's log */
    CommitNotices(LongSupplier lastIndex, Supplier<List<Follower>> followers) {
        this.lastIndex = lastIndex;
        this.followers = followers;
    }

    void start() {
        thread.start();
    }

    /** Reports that the leader has committed the entries up to an index. */
    void committed(long index) {
        committedIndex = index;
        if (idle) {
            thread.wake();
        }
    }

    private void run() {
        long seen = 0;
        long pauseNanos = PAUSE_NANOS_MIN;
        while (!thread.isStopping()) {
            if (committedIndex == seen) {
                idle = true;
                if (committedIndex == seen) {
                    thread.await(Long.MAX_VALUE);
                }
                idle = false;
                pauseNanos = PAUSE_NANOS_MIN;
                continue;
            }
            seen = committedIndex;
            if (thread.pause(pauseNanos) && lastIndex.getAsLong() == seen) {
                tell(seen);
                pauseNanos = PAUSE_NANOS_MIN;
            } else { // The commit of the later entries gets the notice.
                pauseNanos = longer(pauseNanos);
            }
        }
    }

    private void tell(long index) {
        List<Follower> left = new ArrayList<>(followers.get());
        long pauseNanos = PAUSE_NANOS_MIN;
        for (int pauses = 0; pauses <= PAUSES_MAX && committedIndex == index; pauses++) {
            List<Follower> ready =
                    left.stream().filter(follower -> follower.has(index)).toList();
            ready.forEach(Follower::sendHeartbeat);
            left.removeAll(ready);
            if (left.isEmpty() || !thread.pause(pauseNanos)) {
                return;
            }
            pauseNanos = longer(pauseNanos);
        }
    }

    private static long longer(long pauseNanos) {
        return Math.min(2 * pauseNanos, PAUSE_NANOS_MAX);
    }

    /** Ends the thread, without waiting: it may be waiting for a lock of JRaft. */
    void stop() {
        thread.stop();
    }
}
