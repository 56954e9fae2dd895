package dev.varve.service;

import dev.varve.sequencer.sharing.WorkRefusal;
import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import org.jspecify.annotations.Nullable;

/**
 * The memory that a read needs while it runs, beside that of its answer. Each attempt has an account of its own. So a
 * read that its front end gives up between two attempts leaves nothing behind. One thread at a time.
 */
final class ReadMemory {

    /** What a reply may have beside a large row. */
    private static final int ROW_MARGIN_BYTES = 1 << 10;

    private final Allocator allocator;

    // The current attempt.
    private @Nullable Account account;
    private long rowBytes;
    private long storedBytes;
    private long paddingBytes;
    private long scratchBytes;

    /** What the last attempt has lacked; 0 if none has. */
    private long lackedBytes;

    ReadMemory(Allocator allocator) {
        this.allocator = allocator;
    }

    /** Begins an attempt. One that has waited takes its amount at once, and returns false if that is gone again. */
    boolean begin() {
        rowBytes = 0;
        storedBytes = 0;
        paddingBytes = 0;
        scratchBytes = 0;
        account = lackedBytes == 0 ? null : allocator.open(Purpose.WORK);
        return account == null || account.tryGrow(lackedBytes);
    }

    /** Counts a large row. One row at a time exists outside the reply. */
    void countRow(long length) {
        rowBytes = Math.max(rowBytes, length + ROW_MARGIN_BYTES);
    }

    /** The size of a reply that has the largest row so far; 0 if all rows were small. */
    long rowBytes() {
        return rowBytes;
    }

    /** Counts a large string. While it is read, it may also exist compressed. */
    void countValue(long length) {
        countArray(length);
        storedBytes = Math.max(storedBytes, length);
    }

    /** Counts what the regions of a value or a part of a reply take beyond its length. */
    void countArray(long length) {
        paddingBytes += Allocator.sizeOf(length) - length;
    }

    /** Sets the memory of a script. Returns whether it has grown. */
    boolean setScratch(long bytes) {
        boolean grows = bytes > scratchBytes;
        scratchBytes = bytes;
        return grows;
    }

    /**
     * Lets the attempt hold all that was counted. Returns false if it has to wait for that. A row counts again if the
     * reply has it. The distinct arrays fit into the allocator's sure part, so only a script can need more.
     *
     * @param partsBytes the values or parts from which the answer is joined
     * @param requestBytes the memory that the request holds for its arguments and its answer
     * @throws StoreException if the read may not wait
     */
    boolean tryHold(long partsBytes, long requestBytes) {
        long arrayBytes = partsBytes + paddingBytes + Allocator.sizeOf(Math.max(rowBytes, storedBytes));
        if (arrayBytes + scratchBytes < Allocator.LARGE_BYTES) {
            return true;
        }
        long bytes = Math.min(arrayBytes, allocator.sureBytes(Purpose.WORK)) + scratchBytes;
        account = account == null ? allocator.open(Purpose.WORK) : account;
        if (account.tryHold(bytes)) {
            return true;
        }
        StoreException failure = WorkRefusal.failure(allocator, bytes, requestBytes);
        if (failure != null) {
            throw failure;
        }
        lackedBytes = bytes;
        return false;
    }

    /** Frees the memory of the attempt. */
    void end() {
        if (account != null) {
            account.close();
        }
    }

    /** Runs a task on another thread when it is the read's turn, and the memory that it has lacked is free. */
    void await(Runnable then) {
        Account turn = allocator.open(Purpose.WORK);
        turn.await(lackedBytes, () -> {
            turn.close();
            then.run();
        });
    }
}
