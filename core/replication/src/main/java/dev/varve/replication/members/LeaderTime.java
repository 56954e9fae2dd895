package dev.varve.replication.members;

import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.OwnedThread;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Sets cluster time when this node becomes leader: it may jump forward to the median of the members' wall clocks, each
 * less its {@linkplain dev.varve.storage.engine.ClockLag lag}. So one wrong clock does no harm, and only the time in
 * which the cluster was off counts. Thread-safe.
 */
public final class LeaderTime {

    /** Pause before another attempt while fewer than a majority of the members have reported their clocks. */
    private static final long AGAIN_MILLIS = 50;

    /** Interval of the checks whether the log needs an entry with the time. */
    private static final long LOOK_MILLIS = 10_000;

    /** After a longer jump the followers get the new time at once, and not with the next write. */
    public static final long FAR_MICROS = TimeUnit.SECONDS.toMicros(1);

    private final ReplicaNode replica;
    private final StateMachine state;
    private final PeerStatusTable statuses;
    private final Supplier<List<String>> voters;
    private final RaftTransport transport;
    private final Executor blocking;
    private volatile long setInTerm;
    private volatile boolean closed;

    /**
     * @param voters returns the ids of the voting members
     * @param blocking runs tasks that may block
     */
    public LeaderTime(
            ReplicaNode replica,
            PeerStatusTable statuses,
            Supplier<List<String>> voters,
            RaftTransport transport,
            Executor blocking) {
        this.replica = replica;
        this.state = replica.state();
        this.statuses = statuses;
        this.voters = voters;
        this.transport = transport;
        this.blocking = blocking;
    }

    /** Sets the time of the jump; see {@link ClusterTime}. */
    private interface Jump {
        long to(StateMachine state, long wallMicros);
    }

    /**
     * Sets the time for a term in which this node leads. Never blocks.
     *
     * @param then run once the time is set, perhaps at once; never if the term ends before
     */
    public void begin(long term, Runnable then) {
        if (setInTerm == term) {
            then.run();
        } else {
            jump(term, ClusterTime::jump, then, () -> {});
        }
    }

    /**
     * Sets the time when the level of the cluster has begun to allow that; see {@link ClusterTime#jumpFirst}.
     *
     * @param then run once the time is set, or if this node no longer leads: then its successor sets it
     */
    public void allowed(Runnable then) {
        jump(replica.leadingTerm(), ClusterTime::jumpFirst, then, then);
    }

    /** Reads from disk on a thread of its own, since {@code blocking} may have many reads to do first. */
    private void jump(long term, Jump jump, Runnable then, Runnable ended) {
        new OwnedThread("varve-leader-time", () -> {
                    List<String> members = voters.get();
                    OptionalLong wall = statuses.wallMicros(members);
                    if (closed || term == 0 || replica.leadingTerm() != term) {
                        ended.run();
                    } else if (wall.isEmpty()) {
                        statuses.askAgain(members);
                        transport.schedule(() -> jump(term, jump, then, ended), AGAIN_MILLIS);
                    } else {
                        long jumped = jump.to(state, wall.getAsLong());
                        setInTerm = term;
                        if (jumped > FAR_MICROS) {
                            replica.logTime(term);
                        }
                        then.run();
                    }
                })
                .start();
    }

    /**
     * Starts to log the time while there are no writes, as long as this node leads; see {@link ClusterTime#isDue}. A
     * sharded root logs it at each check, since the leaders of the shards go by the clocks of its replicas.
     */
    public void start() {
        transport.repeat(() -> closed, LOOK_MILLIS, () -> {
            long term = replica.leadingTerm();
            if (term != 0) {
                blocking.execute(() -> {
                    if (state.isSharded() ? !state.isWithinWrite() : ClusterTime.isDue(state)) {
                        replica.logTime(term);
                    }
                });
            }
        });
    }

    public void close() {
        closed = true;
    }
}
