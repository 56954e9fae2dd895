package dev.varve.sequencer;

import dev.varve.sequencer.Run.Wait;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The steps, the time and the thread of one {@link Run}. It stops a quick run that needs the disk or has spent its
 * steps, and fails a slow run that takes too long. It is a superclass of {@link PriorState}, so that a write allocates
 * no object for it. Not thread-safe.
 */
abstract class RunBudget implements RunState {

    /** Copying or encoding so many bytes takes about as long as a read from memory, which is one step. */
    private static final int STEP_BYTES = 256;

    /** A slow run holds its keys and a thread, so it may compute only so long. One script may add its limit. */
    private static final int COMPUTE_SECONDS_MAX = 30;

    /** Its reads may take so much longer. The time in a cursor counts as such, also if its rows are in memory. */
    private static final int READ_SECONDS_MAX = 90;

    /** A slow run reads the clock after so many steps. */
    private static final int CLOCK_STEPS = 10_000;

    /** What a run needs from the sequencer. */
    interface Host {
        /** See {@link Overlay#use}. */
        boolean use(PendingCommand command, HeldKey key, boolean slow);

        /** See {@link Overlay#lastWriteIn}. Only a slow run calls this. */
        @Nullable
        PendingCommand lastWriteIn(RangeSet ranges);

        /** Called when a slow run reads a key from disk. */
        void readsDisk();

        /** Called now and then by a slow run that computes, reads or writes pieces; see {@link Progress}. */
        void progressed(PendingCommand command, long nowNanos);

        /** Writes rows for a slow run, and waits for their commit. Returns why they were not written, or null. */
        @Nullable
        StoreException writePiece(PendingCommand command, WriteBatch rows);

        /** Waits until all members can take a large value, or throws why they cannot. */
        void allowValue(int bytes);

        /** Returns the threads of the read pool that may write pieces. */
        ThreadShare largeRuns();

        /** Returns what deletes the keys that have expired. */
        KeyExpiry expiry();
    }

    /** Ends a run. It is an error, so that operations and scripts do not catch it. */
    static final class Stop extends Error {
        private static final long serialVersionUID = 1L;

        private Stop() {
            super("the run has to wait", null, false, false);
        }
    }

    final PendingCommand command;
    final StateReader state;
    final Host host;
    final boolean slow;
    private long stepsLeft;

    private long diskNanos;
    private long diskSinceNanos;

    /** When the run first read the clock, less its waits for the disk until then; null before that. */
    private @Nullable Long computesSinceNanos;

    /** The waits for the disk until the last piece that has restarted the clock. */
    private long earlierDiskNanos;

    /** The index of the operation that has written the first piece, or -1. */
    private int largeOperation = -1;

    /** The index of the operation that is being applied. */
    int operation;

    /** Why the run has failed in a way that no operation may catch, or null. */
    @Nullable
    StoreException failure;

    /** Why the run has stopped, or null. */
    @Nullable
    Wait wait;

    /** @param steps the budget of a quick run */
    RunBudget(PendingCommand command, StateReader state, Host host, boolean slow, int steps) {
        this.command = command;
        this.state = state;
        this.host = host;
        this.slow = slow;
        this.stepsLeft = steps;
    }

    /** Returns the error that stops the run. */
    Stop stop(Wait reason) {
        wait = wait == null ? reason : wait;
        return new Stop();
    }

    @Override
    public Error stopForLocks() {
        return stop(Wait.SHARD);
    }

    /** Returns the error that ends the run with a failure. */
    Stop abort(StoreException reason) {
        failure = reason;
        return new Stop();
    }

    /** Stops a quick run before a read from disk. */
    void needDisk() {
        if (!slow) {
            throw stop(Wait.DISK);
        }
        host.readsDisk();
    }

    @Override
    public void beforeDisk() {
        needThread();
        diskSinceNanos = state.nanos();
    }

    @Override
    public void afterDisk() {
        host.progressed(command, afterWait());
    }

    @Override
    public long afterWait() {
        long now = state.nanos();
        diskNanos += now - diskSinceNanos;
        WaitObserver observer = command.command.observer();
        if (observer != null) {
            observer.readDisk(diskSinceNanos, now);
        }
        return now;
    }

    /** Returns for how long the run has waited for the disk. */
    long diskNanos() {
        return diskNanos;
    }

    /** Stops a quick run. */
    @Override
    public void needThread() {
        if (!slow) {
            throw stop(Wait.THREAD);
        }
    }

    /** Counts work against the budget of a quick run: some steps, and bytes that are copied. */
    @Override
    public void spend(int steps, long bytes) {
        stepsLeft -= steps + bytes / STEP_BYTES;
        if (stepsLeft < 0) {
            needThread();
            stepsLeft = CLOCK_STEPS;
            progressed();
        }
    }

    /** Reports progress, unless the run must end. */
    private void progressed() {
        if (!command.waiting) {
            throw stop(Wait.TURN); // Its epoch has ended, and it has failed.
        }
        long now = state.nanos();
        requireTime(now);
        host.progressed(command, now);
    }

    private void requireTime(long nowNanos) {
        long nanos = nowNanos - Math.min(diskNanos - earlierDiskNanos, TimeUnit.SECONDS.toNanos(READ_SECONDS_MAX));
        computesSinceNanos = computesSinceNanos == null ? Long.valueOf(nanos) : computesSinceNanos;
        long excessNanos = nanos - computesSinceNanos - TimeUnit.SECONDS.toNanos(COMPUTE_SECONDS_MAX);
        if (excessNanos > 0 && !command.command.has(operation -> operation.extraNanos() >= excessNanos)) {
            throw new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the write has computed for more than " + COMPUTE_SECONDS_MAX + " s, which is the limit beside "
                            + READ_SECONDS_MAX + " s for reads; nothing was written");
        }
    }

    // ---- Large writes ----

    /** Returns whether an earlier run of the command has needed pieces for this operation, or an earlier one. */
    boolean neededPieces() {
        return command.largeRuns != null && operation >= command.largeOperation;
    }

    /** One operation of a command may take any time while it writes pieces. Any further ones share the time limit. */
    void wrotePiece() {
        largeOperation = largeOperation < 0 ? operation : largeOperation;
        if (largeOperation == operation) {
            computesSinceNanos = null;
            earlierDiskNanos = diskNanos;
        }
        progressed();
    }
}
