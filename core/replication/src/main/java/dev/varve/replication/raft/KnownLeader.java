package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The leader as far as a node knows. Thread-safe.
 *
 * <p>Before it votes, a node waits for its disk. If the others are a majority, they elect the leader meanwhile. JRaft
 * still stores the late vote, and forgets the leader until its next message arrives. But a term has only one leader. So
 * this class forgets it only if no message arrives for an election timeout.
 */
final class KnownLeader {

    private final BooleanSupplier confirmed;
    private final Consumer<Runnable> afterTimeout;
    private volatile @Nullable String name;

    /** How often the leader was set. */
    @GuardedBy("this")
    private long changes;

    /**
     * @param confirmed returns whether JRaft knows a leader; may block
     * @param afterTimeout runs a task that may block after an election timeout
     */
    KnownLeader(BooleanSupplier confirmed, Consumer<Runnable> afterTimeout) {
        this.confirmed = confirmed;
        this.afterTimeout = afterTimeout;
    }

    /** Returns the name of the leader, or null if none is known. */
    @Nullable
    String name() {
        return name;
    }

    synchronized void set(@Nullable String leader) {
        changes++;
        name = leader;
    }

    /** Called when the node has voted in a term that has a leader. */
    synchronized void votedLate() {
        long seen = changes;
        afterTimeout.accept(() -> forgetUnlessConfirmed(seen));
    }

    private void forgetUnlessConfirmed(long seen) {
        if (confirmed.getAsBoolean()) {
            return;
        }
        synchronized (this) {
            if (changes == seen) {
                set(null);
            }
        }
    }
}
