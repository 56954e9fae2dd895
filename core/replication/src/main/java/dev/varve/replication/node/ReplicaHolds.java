package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.time.Duration;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The reads for which the deletion of a replica waits. A streamed range cannot go on in another one. Thread-safe. */
final class ReplicaHolds {

    @GuardedBy("this")
    private final Set<Object> holds = new HashSet<>();

    @GuardedBy("this")
    private long leavingSinceNanos;

    /** Written under the monitor. */
    private volatile boolean leaving;

    /** See {@link ShardReplica#tryHold}. */
    synchronized @Nullable Runnable tryHold() {
        if (leaving) {
            return null;
        }
        Object hold = new Object();
        holds.add(hold);
        return () -> release(hold);
    }

    private synchronized void release(Object hold) {
        holds.remove(hold);
    }

    /**
     * Refuses all further holds, and returns whether the replica may be deleted now.
     *
     * @param patience the holds count for so long after the first call
     */
    synchronized boolean leave(long nowNanos, Duration patience) {
        if (!leaving) {
            leaving = true;
            leavingSinceNanos = nowNanos;
        }
        return holds.isEmpty() || Duration.ofNanos(nowNanos - leavingSinceNanos).compareTo(patience) >= 0;
    }

    boolean isLeaving() {
        return leaving;
    }
}
