package dev.varve.sharding.replicas;

import dev.varve.replication.members.LeaderTime;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.OwnedThread;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/**
 * Keeps the time of a shard's leader near that of its node's root. The time of a log never goes back. So the leader
 * jumps when it is behind, and its clock runs slower while it is ahead. Thread-safe.
 */
public final class ShardTime {

    /** A smaller difference is usual between the replicas of the root, and not worth a row. */
    static final long BEHIND_MICROS = TimeUnit.MILLISECONDS.toMicros(10);

    /** Pause between two checks whether a new leader may begin. */
    private static final long AGAIN_MILLIS = 10;

    private final ReplicaNode replica;
    private final StateMachine state;
    private final RaftTransport transport;
    private final LongSupplier rootMicros;
    private final BooleanSupplier ready;
    private volatile long setInTerm;

    /**
     * @param rootMicros returns the cluster time of this node's root
     * @param ready returns whether the node has the time of the root, and all else that a leader needs
     */
    public ShardTime(ReplicaNode replica, RaftTransport transport, LongSupplier rootMicros, BooleanSupplier ready) {
        this.replica = replica;
        this.state = replica.state();
        this.transport = transport;
        this.rootMicros = rootMicros;
        this.ready = ready;
    }

    /**
     * Sets the time for a term in which this node leads, as soon as the node is ready. Never blocks.
     *
     * @param then run once the time is set; never if the term ends before
     */
    public void begin(long term, Runnable then) {
        if (replica.leadingTerm() != term) {
            return;
        }
        if (!ready.getAsBoolean()) {
            transport.scheduleOnWorker(() -> begin(term, then), AGAIN_MILLIS);
            return;
        }
        // Reads from disk on a thread of its own, since the pool may have many reads to do first.
        new OwnedThread("varve-leader-time", () -> {
                    if (replica.leadingTerm() == term) {
                        jump(term, isBehind() ? rootMicros.getAsLong() : 0);
                        setInTerm = term;
                        then.run();
                    }
                })
                .start();
    }

    /** Compares the clocks while this node leads. Must be called regularly. May wait for the disk. */
    public void look() {
        long term = replica.leadingTerm();
        if (term == 0 || term != setInTerm) {
            return;
        }
        if (isBehind()) {
            jump(term, rootMicros.getAsLong());
        }
        state.log().clock().slowDown(behindMicros() < 0);
    }

    private boolean isBehind() {
        return behindMicros() >= BEHIND_MICROS;
    }

    /** Reads the root first: a pause between the two readings must not cause a jump. */
    private long behindMicros() {
        return rootMicros.getAsLong() - state.log().clock().micros();
    }

    private void jump(long term, long toMicros) {
        if (ClusterTime.follow(state, toMicros) > LeaderTime.FAR_MICROS && !state.isWithinWrite()) {
            replica.logTime(term);
        }
    }
}
