package dev.varve.sequencer;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.SharedObjects;
import dev.varve.sequencer.operations.ValueLimits;
import java.util.Arrays;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The limits of a {@link WriteView}. It counts what the operations of one {@link Run} write, keep and copy, and
 * refuses the command at a limit. It is a superclass so that a write allocates no object for it. Not thread-safe.
 */
abstract class LimitedView implements KeyView {

    final PriorState prior;
    final StateReader state;

    /** The size of the values, rows and messages that the operations have set, and not replaced or deleted since. */
    private long changedBytes;

    /** The memory that the operations {@linkplain #hold keep} themselves. */
    private long heldBytes;

    private @Nullable SharedObjects shared;

    LimitedView(PriorState prior, StateReader state) {
        this.prior = prior;
        this.state = state;
    }

    // ---- For the changes ----

    /** Returns the size of the changes that delete the rows of replaced collections. */
    abstract long deadRowBytes();

    /** Returns the memory that the changes and the open collections take besides {@link #writtenBytes}. */
    abstract long overheadBytes();

    /** Lets rows leave a write that has become too large. */
    abstract void makeRoom();

    /** Counts a value, rows or a message without a check. The size is negative if they leave the write. */
    final void countWritten(long bytes) {
        changedBytes += bytes;
    }

    /** Refuses a write that is too large, and reserves the memory of any other. */
    final void checkSize() {
        checkStored();
        prior.hold(prior.readBytes + writtenBytes() + heldBytes);
    }

    /** Refuses a write that is too large. */
    final void checkStored() {
        makeRoom();
        prior.check("store", writtenBytes());
        holdView();
    }

    /** Reserves the memory of a large run. It will have the written bytes a second time, when they are encoded. */
    final void holdView() {
        if (prior.countsView()) {
            prior.holdView(2 * writtenBytes() + overheadBytes() + heldBytes, writtenBytes());
        }
    }

    /** Frees the memory of rows that have left the write, but keeps enough for the next pieces and the last write. */
    final void holdForPieces() {
        prior.holdLess(prior.readBytes
                + heldBytes
                + (1 + PendingCommand.LOG_COPIES) * (writtenBytes() + 2L * state.pieceBytes()));
    }

    // ---- For operations ----

    @Override
    public final void noteTaker() {
        if (prior.charge != null) {
            prior.charge.takers++;
        }
    }

    @Override
    public final void requireQuota(byte[] key, long bytes) {
        if (prior.charge != null) {
            prior.charge.requireRoom(key, bytes);
        }
    }

    @Override
    public final void spend(int steps) {
        prior.spend(steps, 0);
    }

    @Override
    public final void hold(long bytes) {
        long wanted = Math.max(0, heldBytes + Math.min(bytes, 2 * ValueMemory.LARGE_BYTES_MAX)); // Cannot overflow.
        prior.checkKept(wanted);
        heldBytes = wanted;
        holdView();
        if (bytes > 0) {
            prior.spend(0, bytes);
            prior.hold(prior.readBytes + writtenBytes() + heldBytes);
            prior.beforeArray(heldBytes); // The parts of a reply are joined at its end.
        }
    }

    @Override
    public final void holdScratch(long bytes) {
        prior.holdScratch(bytes);
    }

    @Override
    public final long heldBytes() {
        return heldBytes;
    }

    @Override
    public final long diskNanos() {
        return prior.diskNanos();
    }

    @Override
    public final <T> T shared(Class<T> type, Supplier<T> initial) {
        T object = SharedObjects.find(shared, type);
        if (object == null) {
            object = initial.get();
            shared = new SharedObjects(object, shared);
        }
        return object;
    }

    @Override
    public final byte[] copy(byte[] value, int length) {
        prior.spend(0, length);
        prior.hold(prior.readBytes + changedBytes + length);
        return Arrays.copyOf(value, length);
    }

    @Override
    public final ValueLimits limits() {
        return state.limits();
    }

    // ---- For the run ----

    /** Returns the size of the new values, rows and messages. */
    final long writtenBytes() {
        return changedBytes + deadRowBytes();
    }

    /** Returns the memory that the results may take: they are values that were read, or replies that are held. */
    final long keptBytes() {
        return Math.max(prior.readBytes, heldBytes);
    }
}
