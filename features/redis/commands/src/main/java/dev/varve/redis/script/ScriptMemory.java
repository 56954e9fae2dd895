package dev.varve.redis.script;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * Bounds the memory of all running scripts together. They take it from a common part, of which some is kept for tenants
 * who hold little. A run that needs more waits for the <em>reserve</em>, with which one run at a time may grow to the
 * limit for a script. Tenants take turns at the reserve. The view of each run charges the node's allocator.
 * Thread-safe.
 */
final class ScriptMemory {

    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final FairBudget common;
    private final FairBudget reserve = new FairBudget(1, 0);
    /** @param commonBytes what a tenant who is alone may take. Other tenants have a quarter as much beyond that */
    ScriptMemory(long commonBytes) {
        this.common = new FairBudget(commonBytes, commonBytes / 4);
    }

    /** Takes bytes from the common part. Returns false if it has too few. */
    boolean tryTake(Tenant tenant, long bytes) {
        return common.tryTake(tenant, bytes);
    }

    void release(Tenant tenant, long bytes) {
        common.release(tenant, bytes);
    }

    /** @param check is called while the run waits, and may end the wait by an exception */
    void awaitReserve(Tenant tenant, Runnable check) {
        Thread thread = Thread.currentThread();
        AtomicBoolean granted = new AtomicBoolean();
        FairBudget.Waiter waiter = reserve.await(tenant, 1, () -> {
            granted.set(true);
            LockSupport.unpark(thread);
        });
        try {
            while (!granted.get()) {
                check.run();
                LockSupport.parkNanos(CHECK_NANOS);
            }
        } catch (RuntimeException | Error e) {
            if (!reserve.cancel(waiter)) {
                releaseReserve(tenant);
            }
            throw e;
        }
    }

    void releaseReserve(Tenant tenant) {
        reserve.release(tenant, 1);
    }
}
