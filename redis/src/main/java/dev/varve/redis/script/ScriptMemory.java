package dev.varve.redis.script;

import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.HeapBudget;
import dev.varve.commands.sharing.Tenant;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;

/**
 * Bounds the memory of all running scripts together. They take it from a common part, of which some is kept for tenants
 * who hold little. A run that needs more waits for the <em>reserve</em>, with which one run at a time may grow to the
 * limit for a script. Tenants take turns at the reserve. Thread-safe.
 */
final class ScriptMemory {

    private static final long CHECK_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final FairBudget common;
    private final FairBudget reserve = new FairBudget(1, 0);
    private volatile HeapBudget heap = new HeapBudget(Long.MAX_VALUE);

    /** Written by the run that has the reserve. */
    private volatile long reserveBytes;

    /** @param commonBytes what a tenant who is alone may take. Other tenants have a quarter as much beyond that */
    ScriptMemory(long commonBytes) {
        this.common = new FairBudget(commonBytes, commonBytes / 4);
    }

    void shareHeap(HeapBudget shared) {
        heap = shared;
        shared.count(this, () -> common.used() + reserveBytes);
    }

    /** Takes bytes from the common part. Returns false if it, or the heap, has too few. */
    boolean tryTake(Tenant tenant, long bytes) {
        if (!common.tryTake(tenant, bytes)) {
            return false;
        } else if (heap.mayKeep(common.held(tenant))) {
            return true;
        }
        common.release(tenant, bytes);
        return false;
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

    /** Lets the run that has the reserve grow to a size. Fails if the heap has no room for that. */
    void growReserve(long bytes) {
        reserveBytes = bytes;
        if (!heap.mayKeep(bytes)) {
            throw HeapBudget.full();
        }
    }

    void releaseReserve(Tenant tenant) {
        reserveBytes = 0;
        reserve.release(tenant, 1);
    }
}
