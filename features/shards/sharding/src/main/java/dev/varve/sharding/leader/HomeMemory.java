package dev.varve.sharding.leader;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import org.jspecify.annotations.Nullable;

/**
 * The memory that the keys of one {@link SpanningWrite} take in its home. The command keeps it through all attempts. It
 * waits for that memory without a lock, a place in a queue or other memory, so no holder waits for it. Guarded by the
 * sequencer's lock.
 */
final class HomeMemory {

    private final FairBudget budget;
    private final Tenant tenant;

    /** What the command holds, or waits for. */
    private long bytes;

    private FairBudget.@Nullable Waiter waiter;

    HomeMemory(FairBudget budget, Tenant tenant) {
        this.budget = budget;
        this.tenant = tenant;
    }

    /** Lets the command hold at least so many bytes. Returns false if it has to wait for them. */
    boolean tryHold(long wanted) {
        if (wanted > bytes && budget.tryTake(tenant, wanted - bytes)) {
            bytes = wanted;
        }
        return wanted <= bytes;
    }

    /**
     * Frees what the command holds, and queues it.
     *
     * @param granted may run under the lock of any sequencer
     */
    void await(long wanted, Runnable granted) {
        release();
        bytes = wanted;
        waiter = budget.await(tenant, wanted, granted);
    }

    /** Frees the memory, or ends the wait for it. Repeatable. */
    void release() {
        if (bytes > 0 && (waiter == null || !budget.cancel(waiter))) {
            budget.release(tenant, bytes);
        }
        bytes = 0;
        waiter = null;
    }
}
