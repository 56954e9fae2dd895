package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * When an undecided command last advanced. A slow run advances when it starts, computes, reads, writes a piece or ends.
 * A command that waits advances with the runs that it waits for. So a sender can tell long work from a stalled disk;
 * see {@link WaitObserver#advanced}.
 *
 * <p>A run only notes the time. Some times a second, one of the runs then {@linkplain #spread spreads} these times to
 * the commands that wait, also in the other shards of the node. A command that is decided at once has no such object.
 *
 * <p>Thread safety: the sequencer's lock guards the state of a command that waits, and a slow run owns its own.
 */
public final class Progress {

    /** The least time between two calls of {@link #spread}. */
    static final long SPREAD_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private static final long NEVER = Long.MIN_VALUE;

    /** The state of a command that is first on all its keys. */
    enum State {
        RUNNING,
        AWAITS_THREAD,
        AWAITS_MEMORY,
        /** It must advance the {@link ExpiryTime}, which a run has pinned. */
        AWAITS_PIN,
        /** It waits for something that no run brings nearer, such as a commit. */
        OTHER
    }

    /** The latest progress of the runs that hold a thread, a thread of a share, and memory. */
    record Runs(long any, long inShare, long withMemory) {

        static final Runs NONE = new Runs(NEVER, NEVER, NEVER);

        Runs and(Runs others) {
            return new Runs(
                    Math.max(any, others.any),
                    Math.max(inShare, others.inShare),
                    Math.max(withMemory, others.withMemory));
        }
    }

    volatile State state = State.OTHER;
    private volatile long nanos = NEVER;

    Progress() {}

    /**
     * Notes that the run has advanced. Returns true if it had not for a while, so that its sender may be about to time
     * out.
     */
    boolean advance(long nowNanos) {
        long before = nanos;
        nanos = nowNanos;
        if (state != State.RUNNING) {
            state = State.RUNNING;
            return false;
        }
        return nowNanos - before >= SPREAD_NANOS;
    }

    /** Returns how long ago the command has advanced, or {@code never}. */
    public int idleMillis(long nowNanos, int never) {
        long latest = nanos;
        return latest == NEVER ? never : Math.clamp(TimeUnit.NANOSECONDS.toMillis(nowNanos - latest), 0, never);
    }

    /** Notes that work in another shard, for which the command waits, has advanced so long ago. Returns when. */
    public long advancedBefore(long nowNanos, int idleMillis) {
        long then = nowNanos - TimeUnit.MILLISECONDS.toNanos(idleMillis);
        inherit(then);
        return then;
    }

    /**
     * Passes the progress of the runs on to the commands that wait for them, and notifies all observers.
     *
     * @param waiting in the order of their entry, so that each comes after those ahead of it on its keys
     * @param others the runs of other shards, which use the same threads and memory
     * @return these together with the runs among the commands
     */
    static Runs spread(Collection<PendingCommand> waiting, Runs others) {
        long anyRun = others.any;
        long runInShare = others.inShare;
        long runWithMemory = others.withMemory;
        for (PendingCommand command : waiting) {
            Progress run = command.progress;
            if (run != null && run.state == State.RUNNING) {
                anyRun = Math.max(anyRun, run.nanos);
                runInShare = isInShare(command) ? Math.max(runInShare, run.nanos) : runInShare;
                runWithMemory = ValueMemory.isHeldBy(command) ? Math.max(runWithMemory, run.nanos) : runWithMemory;
            }
        }
        for (PendingCommand command : waiting) {
            Progress own = command.progress();
            own.inherit(
                    command.behind > 0
                            ? ahead(command)
                            : switch (own.state) {
                                case AWAITS_THREAD -> isInShare(command) ? runInShare : anyRun;
                                case AWAITS_MEMORY -> runWithMemory;
                                case AWAITS_PIN -> anyRun;
                                case RUNNING, OTHER -> NEVER;
                            });
            long latest = own.nanos;
            for (PendingCommand inRange : command.blocked) {
                inRange.progress().inherit(latest);
            }
            if (command.claims != null) {
                command.claims.blocked.forEach(claimed -> claimed.progress().inherit(latest));
            }
            WaitObserver observer = command.command.observer();
            if (observer != null && latest != NEVER) {
                observer.advanced(latest);
            }
        }
        return new Runs(anyRun, runInShare, runWithMemory);
    }

    private static boolean isInShare(PendingCommand command) {
        return command.largeRuns != null || Operation.shareOf(command.command.operations()) != null;
    }

    /** Returns the latest progress of the commands that own the keys of a command. */
    private static long ahead(PendingCommand command) {
        long latest = NEVER;
        for (HeldKey held : command.queuedOn) {
            ArrayDeque<PendingCommand> queue = held.queue;
            latest = Math.max(latest, queue == null ? NEVER : of(queue.getFirst().progress));
        }
        return latest;
    }

    private static long of(@Nullable Progress progress) {
        return progress == null ? NEVER : progress.nanos;
    }

    private void inherit(long otherNanos) {
        if (otherNanos > nanos) {
            nanos = otherNanos;
        }
    }
}
