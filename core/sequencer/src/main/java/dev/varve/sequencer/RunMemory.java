package dev.varve.sequencer;

import dev.varve.sequencer.Run.Wait;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.sharing.WorkRefusal;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one {@link Run}. It reserves that memory in the {@link ValueMemory}, and lets a script or transaction
 * pass the limits of a request. It is a superclass of {@link PriorState}, so that a write allocates no object for it.
 * Not thread-safe.
 */
abstract class RunMemory extends RunBudget {

    /** A row may exceed the limit for a value by its own fields, such as a deadline. */
    private static final int ROW_MARGIN_BYTES = 1 << 10;

    /** What a command reads, returns or holds may exceed its limit by this part. A value comes with a key. */
    private static final int MARGIN_DIVISOR = 64;

    private final ValueMemory memory;

    /** The size of the values that the run keeps. */
    long readBytes;

    /** Null until the operations have computed so many keys that the run claims further ones. */
    @Nullable
    KeyClaims claims;

    /** The memory of the claimed keys that the run keeps, and of those that expire first. */
    long keptKeyBytes;

    /** Null unless the store is a shard. Set before the run begins. */
    @Nullable
    ForeignKeys foreign;

    /** The memory of the view, once it {@linkplain #countsView counts}. */
    private long viewBytes;

    /** The part of that memory which is needed only after all scripts have ended. Until then they may use it. */
    private long encodedBytes;

    /** Whether the run has passed a limit of a request, so that the memory of the server is its limit. */
    private boolean large;

    /** Whether the run has met a large value. It then shares the budget of large runs, but keeps its limits. */
    private boolean hasLargeValue;

    /** What the run last asked for, for values and keys. */
    private long valueBytes;

    /** What the regions of the values that it has read take beyond their lengths. */
    private long paddingBytes;

    /** The largest array that exists only for a moment: a row that is read, or a reply that is joined. */
    private long passingBytes;

    /** See {@link KeyView#holdScratch}. */
    private long scratchBytes;

    /** The length of a chunked string that exceeds the limit for values, and is held whole. No limit counts it. */
    long longStringBytes;

    /** Whether it may do so; null until that matters. */
    private @Nullable Boolean mayGrow;

    /** Null unless the run has {@linkplain #beforeFrames borrowed} memory. */
    private @Nullable Account loan;

    RunMemory(PendingCommand command, StateReader state, Host host, ValueMemory memory, boolean slow, int steps) {
        super(command, state, host, slow, steps);
        this.memory = memory;
    }

    /** Returns whether the run belongs to a spanning write. */
    boolean spans() {
        return foreign != null && foreign.spans();
    }

    /** Refuses a command that uses more bytes than a request may, unless it {@link #grows}. */
    void check(String verb, long bytes) {
        if (bytes > state.limits().writeBytesMax() && !grows()) {
            if (foreign != null && foreign.spans()) {
                throw foreign.tooLarge(verb, bytes, state.limits().writeBytesMax());
            }
            state.limits().check(verb, bytes);
            hasLargeValue = true;
        }
    }

    /** Like {@link #check}, for what a command reads or returns. Whatever could be stored can be taken out again. */
    void checkTaken(String verb, long bytes) {
        if (bytes > state.limits().writeBytesMax() && !grows() && bytes > withMargin()) {
            check(verb, bytes);
        }
    }

    /**
     * Returns the size of the largest usual value with all that surrounds it in a row or a reply. A pipeline needs no
     * margin, since it is repeated command by command.
     */
    private long withMargin() {
        long bytes = state.limits().writeBytesMax();
        return command.command.isPipeline() ? bytes : bytes + bytes / MARGIN_DIVISOR;
    }

    /** Counts bytes that the run reads and keeps. */
    void countRead(long bytes) {
        readBytes += bytes;
        paddingBytes += Allocator.sizeOf(bytes) - bytes;
        checkTaken("read", readBytes - longStringBytes);
        spend(0, bytes);
        hold(readBytes);
    }

    /** Refuses a command that would assemble a longer string than the node has memory for. */
    void admitString(int length) {
        if (spans()) {
            ChunkedString.requireWithin(state.limits(), length);
        } else if (length > state.limits().valueBytesMax()) {
            ChunkedString.requireWhole(state.limits(), memory.node().allocator, length);
            longStringBytes = Math.max(longStringBytes, length);
            hasLargeValue = true;
        }
    }

    /** Like {@link #countRead}, for a cache. Returns false if the run would then have used over half a batch. */
    boolean tryCountRead(long bytes) {
        boolean fits = readBytes + bytes <= state.batchBytesMax() / 2;
        if (fits) {
            countRead(bytes);
        }
        return fits;
    }

    /** Refuses a command whose operations keep more than the largest value and a reply that has it, unless it grows. */
    void checkKept(long keptBytes) {
        long bytes = keptBytes - 2 * longStringBytes;
        ValueLimits limits = state.limits();
        if (bytes > 2L * limits.writeBytesMax() && !grows() && bytes > 2 * withMargin()) {
            if (bytes > 2L * limits.usedBytesMax()) {
                throw new StoreException(
                        StoreException.Kind.TOO_LARGE,
                        "the command would keep more than " + 2L * limits.usedBytesMax()
                                + " bytes in memory, which is twice " + limits.options() + "; raise that limit");
            }
            hasLargeValue = true;
        }
    }

    /** Ends the run unless this node and its cluster take the largest value of a write. Reserves memory for it. */
    void admitValues(WriteBatch write) {
        ValueLimits limits = state.limits();
        int bytes = CollectionChanges.largestValueBytes(write);
        if (bytes <= limits.writeBytesMax()) {
            return;
        } else if (bytes - ROW_MARGIN_BYTES > limits.valueBytesMax()) {
            throw abort(new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the value has " + bytes + " bytes, the limit is " + limits.valueBytesMax() + " (option "
                            + ValueLimits.VALUE_OPTIONS + ")"));
        } else if (foreign != null && foreign.spans()) {
            throw abort(foreign.tooLarge("store", bytes, limits.writeBytesMax()));
        } else if (limits.hasLargeValues()) {
            beforeDisk();
            try {
                host.allowValue(Math.min(bytes, limits.valueBytesMax()));
            } catch (StoreException e) {
                throw abort(e);
            }
            afterDisk();
            holdLargeValue(bytes);
        }
    }

    /** Reserves the memory for the copies that the log makes of a large value, or stops the run. */
    void holdLargeValue(long bytes) {
        hasLargeValue = true;
        hold(PendingCommand.LOG_COPIES * bytes);
    }

    /** Ends a run whose events exceed a batch, unless it {@link #grows}. No script may go on without its event. */
    void checkEvents(long bytes) {
        if (bytes > state.limits().writeBytesMax() && !grows()) {
            throw abort(new StoreException(
                    StoreException.Kind.TOO_LARGE,
                    "the keyspace events of the write would take at least " + bytes + " bytes, the limit is "
                            + state.limits().writeBytesMax() + " (--max-batch-bytes); nothing was written. Write"
                            + " fewer keys at once, or turn classes of notify-keyspace-events off"));
        }
    }

    /**
     * Lets a script, a transaction or {@code MSET} pass a limit of a request. Returns false for any other command, and
     * for one that spans shards. A pipeline is repeated command by command instead.
     */
    boolean grows() {
        mayGrow = mayGrow == null ? Boolean.valueOf(!spans() && isScriptOrTransaction(command.command)) : mayGrow;
        if (mayGrow && !large) {
            needThread();
            large = true;
        }
        return large;
    }

    private static boolean isScriptOrTransaction(Command command) {
        return (command.operations().size() > 1
                        || Operation.shareOf(command.operations()) != null
                        || command.has(EncodedOperation::setsMany))
                && command.onFailure() == Command.OnFailure.CONTINUE
                && command.hasEncoded()
                && !command.isPipeline();
    }

    boolean isLarge() {
        return large;
    }

    /** Returns whether the run has so many keys or bytes that the whole memory of its view matters. */
    boolean countsView() {
        return large || claims != null;
    }

    /**
     * Lets the command hold the memory of its view, or stops the run.
     *
     * @param laterBytes the part that it needs only when its changes are encoded
     */
    void holdView(long bytes, long laterBytes) {
        viewBytes = bytes;
        encodedBytes = laterBytes;
        hold(0);
    }

    /** Returns the memory of a run that needs at least so much for values. */
    private long withKeys(long bytes) {
        long own = countsView()
                ? Math.max(bytes, readBytes + viewBytes) + keptKeyBytes + (claims == null ? 0 : claims.sizeBytes())
                : bytes;
        return foreign == null ? own : own + foreign.sizeBytes();
    }

    /** Frees the memory beyond so many bytes. A command that has had to wait keeps it, or it might never end. */
    void holdLess(long bytes) {
        if (!memory.hasWaited(command)) {
            reduce(bytes);
        }
    }

    /** Lets the command hold at least so much memory for values, or stops the run. */
    void hold(long bytes) {
        ValueMemory.Share share = Objects.requireNonNull(command.valueShare);
        long all = withKeys(bytes);
        if (large && all > memory.runBytesMax() + memory.runBytesMax() / MARGIN_DIVISOR) {
            throw tooLarge(memory.runBytesMax());
        } else if (!memory.tryTakeTurn(share, all, large || hasLargeValue)) {
            throw stop(Wait.MEMORY);
        }
        valueBytes = Math.max(valueBytes, all);
        charge();
    }

    @Override
    public void beforeArray(long bytes) {
        if (bytes >= Allocator.LARGE_BYTES && bytes > passingBytes) {
            passingBytes = bytes;
            charge();
        }
    }

    /** Charges the copies of a piece's largest row before it is encoded, unless the run holds that much already. */
    void beforePiece(WriteBatch piece) {
        beforeArray(PendingCommand.LOG_COPIES * (long) CollectionChanges.largestValueBytes(piece) - valueBytes);
    }

    /**
     * Borrows the node's own memory for frames that do not fit into the sure part. {@code LMOVE} of the largest element
     * has that element and its reply by now. The heap has room for a third copy, or for a large entry of Raft.
     *
     * @param madeBytes the size of the replies and the computed values
     */
    void beforeFrames(long madeBytes, long frameBytes) {
        Allocator allocator = memory.node().allocator;
        if (frameBytes < Allocator.LARGE_BYTES
                || readBytes + paddingBytes + madeBytes + frameBytes <= allocator.sureBytes(Purpose.WORK)) {
            return;
        }
        beforeDisk();
        loan = allocator.open(Purpose.NODE);
        boolean granted = loan.awaitBlocking(
                Allocator.sizeOf(frameBytes), () -> !command.waiting || command.isLateAt(state.nanos()));
        afterWait();
        if (!granted) {
            throw stop(Wait.TURN); // The sequencer fails a command that is late.
        }
    }

    /** Called once the run is proposed or dropped. A commit may need that memory, and Raft counts its own entries. */
    void endLoan() {
        if (loan != null) {
            loan.close();
        }
    }

    /** See {@link KeyView#holdScratch}. */
    void holdScratch(long bytes) {
        boolean grows = bytes > scratchBytes;
        scratchBytes = bytes;
        if (grows) {
            charge();
        }
    }

    /**
     * Charges the allocator, or stops the run. The sum counts an array again for each role that it has, as a row, a
     * reply and a change, and the request holds the arguments and the reply too. What is left of the largest command
     * fits into the sure part, apart from its {@linkplain #beforeFrames frames}. So only a script can need more.
     */
    private void charge() {
        long arrays = valueBytes + paddingBytes + passingBytes;
        if (arrays + scratchBytes < Allocator.LARGE_BYTES) {
            return;
        }
        Allocator allocator = memory.node().allocator;
        long bytes = Math.min(Allocator.sizeOf(arrays), allocator.sureBytes(Purpose.WORK))
                + Math.max(0, scratchBytes - encodedBytes);
        if (!memory.tryCharge(Objects.requireNonNull(command.valueShare), bytes)) {
            StoreException refusal = WorkRefusal.failure(allocator, bytes, requestBytes(allocator));
            throw refusal == null ? stop(Wait.MEMORY) : abort(refusal);
        }
    }

    /** Returns what the request of a script holds: its arguments twice, and the memory for its reply. */
    private long requestBytes(Allocator allocator) {
        long argumentBytes = command.sizeBytes
                + command.command.operations().stream()
                        .mapToLong(Operation::paddingBytes)
                        .sum();
        int resultBytes = command.command.resultBytesMax();
        return Math.min(2 * argumentBytes, allocator.sureBytes(Purpose.REQUEST))
                + (resultBytes == Integer.MAX_VALUE ? 0 : Allocator.sizeOf(resultBytes));
    }

    private static StoreException tooLarge(long bytesMax) {
        return new StoreException(
                StoreException.Kind.TOO_LARGE,
                "the script, transaction or MSET needs more than the limit of " + bytesMax
                        + " bytes of memory for its keys, changes and reply; nothing was written. "
                        + (bytesMax < ValueMemory.LARGE_BYTES_MAX
                                ? "Start the server with a larger --memory"
                                : "No --memory raises this limit further"));
    }

    /** Lets the command hold just so much memory for values, or stops the run. */
    void holdExactly(long bytes) {
        reduce(bytes);
        hold(bytes);
    }

    private void reduce(long bytes) {
        valueBytes = Math.min(valueBytes, withKeys(bytes));
        passingBytes = 0;
        memory.reduce(command, withKeys(bytes), scratchBytes + Allocator.sizeOf(withKeys(bytes) + paddingBytes));
    }

    /** Stops a run that is outside a share of the read pool, so that large writes leave threads for other work. */
    void needLargeShare() {
        if (command.largeRuns == null && Operation.shareOf(command.command.operations()) == null) {
            command.largeRuns = host.largeRuns();
            command.largeOperation = operation;
            memory.reduce(command, 0);
            throw stop(Wait.THREAD);
        }
        needThread();
    }
}
