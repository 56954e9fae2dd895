package dev.varve.sequencer.sharing;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link FairBudget} of bytes holds in the node's allocator. That is its used amount, rounded down to whole
 * steps, so small requests seldom reach the allocator. Guarded by the budget.
 */
final class BudgetAccount {

    private static final long STEP_BYTES = Allocator.LARGE_BYTES;

    private final Allocator allocator;
    private final Purpose purpose;
    private final Runnable retry;
    private final Account held;

    /** Keeps the place of the budget's next request in the allocator's queue; or null. */
    private @Nullable Account next;

    private long nextBytes;

    /** @param retry runs when the memory for the next request is there */
    BudgetAccount(Allocator allocator, Purpose purpose, Runnable retry) {
        this.allocator = allocator;
        this.purpose = purpose;
        this.retry = retry;
        this.held = allocator.open(purpose);
    }

    /** Charges for a used amount. Returns false if the allocator refuses. */
    boolean tryCover(long used, boolean passes) {
        long more = steps(used) - held.heldBytes();
        return more <= 0 || (passes ? held.tryGrow(more) : held.tryCharge(more));
    }

    /** Like {@link #tryCover}, for the request that is next. After a refusal it waits for the allocator. */
    boolean coverOrAwait(long used, long amount) {
        long wanted = Math.min(Math.ceilDiv(amount, STEP_BYTES) * STEP_BYTES, allocator.clientBytes());
        if (next != null && next.heldBytes() > 0) {
            next.moveTo(held, next.heldBytes());
            endWait();
        } else if (wanted != nextBytes) {
            endWait();
        }
        if (tryCover(used, false)) {
            endWait();
            return true;
        } else if (next == null) {
            next = allocator.open(purpose);
            nextBytes = wanted;
            next.await(wanted, retry);
        }
        return false;
    }

    /** Ends the wait of {@link #coverOrAwait}, if there is one. */
    void endWait() {
        if (next != null) {
            next.close();
            next = null;
        }
    }

    /** Holds just the memory for a used amount, whether it fits or not. */
    void settle(long used) {
        held.settle(steps(used));
    }

    private static long steps(long used) {
        return used / STEP_BYTES * STEP_BYTES;
    }
}
