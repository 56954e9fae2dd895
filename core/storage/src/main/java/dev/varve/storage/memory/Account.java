package dev.varve.storage.memory;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one request, run or step of background work. Closing the account frees all of it. An account that has
 * never held memory takes no lock, also when it is closed. Thread-safe: the allocator's lock guards its fields.
 */
public final class Account implements AutoCloseable {

    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Allocator allocator;
    final Purpose purpose;

    volatile long heldBytes;

    /** The part of {@link #heldBytes} that a wait has brought, and that no charge has used yet. */
    long creditBytes;

    /** Null unless the account waits. */
    volatile @Nullable Runnable granted;

    long wantedBytes;
    volatile boolean closed;

    /** Set before the first charge, so that {@link #close} cannot miss a charge on another thread. */
    volatile boolean used;

    Account(Allocator allocator, Purpose purpose) {
        this.allocator = allocator;
        this.purpose = purpose;
    }

    /** What the account holds. */
    public long heldBytes() {
        return heldBytes;
    }

    /**
     * Charges an array, and then creates it.
     *
     * @throws MemoryRefusedException if the memory is not free
     */
    public byte[] allocate(int length) {
        charge(Allocator.sizeOf(length));
        return new byte[length];
    }

    /**
     * Charges bytes that other code is about to allocate, such as a library. See {@link Allocator#sizeOf}.
     *
     * @throws MemoryRefusedException if the memory is not free
     */
    public void charge(long bytes) {
        if (!tryCharge(bytes)) {
            throw allocator.refusal(this, bytes);
        }
    }

    /** Like {@link #charge}, but returns false instead. It never passes an account that waits. */
    public boolean tryCharge(long bytes) {
        return bytes == 0 || allocator.take(this, bytes, false);
    }

    /** Like {@link #tryCharge}, but passes the accounts that wait. It is for work that cannot start again. */
    public boolean tryGrow(long bytes) {
        return bytes == 0 || allocator.take(this, bytes, true);
    }

    /** Lets the account hold at least so many bytes in all. It passes the accounts that wait if it holds some. */
    public boolean tryHold(long bytes) {
        if (bytes <= heldBytes) {
            return true;
        }
        synchronized (allocator) {
            return allocator.take(this, Math.max(0, bytes - heldBytes + creditBytes), heldBytes > 0);
        }
    }

    /** Lets the account hold just so many bytes, by {@link #adopt} or {@link #release}. One thread at a time. */
    public void settle(long bytes) {
        long more = bytes - heldBytes;
        if (more > 0) {
            adopt(more);
        } else {
            release(-more);
        }
    }

    /** Counts memory that exists already, whether it fits or not. The caller must have a bound for it. */
    public void adopt(long bytes) {
        allocator.adopt(this, bytes);
    }

    /** Releases a part of the memory. Does nothing if the account is closed. */
    public void release(long bytes) {
        if (bytes != 0) {
            allocator.release(this, bytes);
        }
    }

    /** Moves memory that outlives this account to another one, which cannot refuse it. */
    public void moveTo(Account next, long bytes) {
        allocator.move(this, next, bytes);
    }

    /**
     * Frees all that the account holds, and waits in turn for an amount. Later charges use that amount first, so they
     * cannot fail until it is spent. Closing the account ends the wait.
     *
     * @param whenGranted runs on a thread of the allocator, without any lock. The account may be closed by then
     * @throws MemoryRefusedException if no wait can help
     */
    public void await(long bytes, Runnable whenGranted) {
        allocator.await(this, bytes, whenGranted);
    }

    /**
     * Like {@link #await}, but blocks the thread.
     *
     * @param cancelled is asked a hundred times a second
     * @return false if the wait was cancelled or the thread interrupted. The account is then closed
     */
    public boolean awaitBlocking(long bytes, BooleanSupplier cancelled) {
        Thread thread = Thread.currentThread();
        await(bytes, () -> LockSupport.unpark(thread));
        while (granted != null) {
            if (cancelled.getAsBoolean() || thread.isInterrupted()) {
                close();
            } else {
                LockSupport.parkNanos(CHECK_NANOS);
            }
        }
        return !closed;
    }

    /** Frees all memory, and ends a wait. Later charges fail. Repeatable. */
    @Override
    public void close() {
        closed = true;
        if (used) {
            allocator.close(this);
        }
    }
}
