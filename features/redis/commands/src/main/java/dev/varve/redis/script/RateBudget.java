package dev.varve.redis.script;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/** A {@link FairBudget} that is full again in each period. Thread-safe. */
final class RateBudget {

    private final long capacity;
    private final long reserve;
    private final long periodNanos;

    /** Guarded by this, like the number of its {@link #period}. */
    private @Nullable FairBudget budget;

    private long period;

    RateBudget(long capacity, long reserve, Duration period) {
        this.capacity = capacity;
        this.reserve = reserve;
        this.periodNanos = period.toNanos();
    }

    /** Takes an amount, and returns whether the present period has it for this tenant. */
    synchronized boolean tryTake(Tenant tenant, long amount, long nowNanos) {
        if (budget == null || period != nowNanos / periodNanos) {
            budget = new FairBudget(capacity, reserve);
            period = nowNanos / periodNanos;
        }
        return budget.tryTake(tenant, amount);
    }
}
