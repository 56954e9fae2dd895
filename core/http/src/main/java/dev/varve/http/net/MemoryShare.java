package dev.varve.http.net;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import org.jspecify.annotations.Nullable;

/**
 * Memory that one connection keeps beyond a request, such as answers that its client has not read. It is a part of the
 * budget for large requests, and never all of it. Used only on the connection's event loop.
 */
public final class MemoryShare {

    /** The share grows and shrinks in such steps, so that it seldom needs the budget, which all threads use. */
    private static final long STEP_BYTES = 32 << 10;

    private final Connection connection;
    private final RequestMemory memory;

    /** Who is charged for {@link #heldBytes}. */
    private Tenant tenant = Tenant.ANONYMOUS;

    private long heldBytes;

    private FairBudget.@Nullable Waiter waiter;
    private long waits;

    /** The connection's memory that only the end of the wait frees. */
    private long stalledBytes;

    public MemoryShare(Connection connection) {
        this.connection = connection;
        this.memory = connection.loop().network().memory();
    }

    /** The memory that is reserved. */
    public long heldBytes() {
        return heldBytes;
    }

    /**
     * Reserves memory until the share has so many bytes. It never waits.
     *
     * @param urgent whether the share may pass requests that wait, and exceed the budget as they may
     * @return false if the bytes are not free, or exceed {@link RequestMemory#shareBytes} without being urgent
     */
    public boolean tryHold(long bytes, boolean urgent) {
        if (bytes <= heldBytes) {
            return true;
        }
        long more = steps(bytes) - heldBytes;
        chargeTo(connection.tenant());
        if ((!urgent && bytes > memory.shareBytes())
                || !(urgent
                        ? RequestMemory.tryGrow(memory.large(), tenant, more)
                        : memory.large().tryTake(tenant, more) || (heldBytes > 0 && memory.tryExtend(tenant, more)))) {
            return false;
        }
        heldBytes += more;
        return true;
    }

    /** Adds bytes to the share, and then runs a task. Waits if there is too little memory. */
    public void add(long wanted, Runnable then) {
        FairBudget budget = memory.large();
        Tenant asking = connection.tenant();
        chargeTo(asking);
        if (wanted == 0 || budget.tryTake(asking, wanted)) {
            heldBytes += wanted;
            then.run();
            return;
        }
        long wait = ++waits;
        waiter = budget.await(
                asking,
                wanted,
                () -> connection.later(() -> {
                    if (waits == wait) {
                        endWait();
                        chargeTo(asking);
                        heldBytes += wanted;
                        then.run();
                    } else {
                        budget.release(asking, wanted);
                    }
                }));
    }

    /** Adds bytes that are in use already, whether they fit or not. */
    public void charge(long bytes) {
        memory.large().charge(tenant, bytes);
        heldBytes += bytes;
    }

    /** Returns whether {@link #add} waits. */
    public boolean isWaiting() {
        return waiter != null;
    }

    /**
     * Lets {@link #add} pass the queue for memory, and exceed the budget as a growing request may.
     *
     * @param keptBytes what the connection holds until the wait ends, beyond its shared {@link GrowthPermit}
     * @return false if the wait could deadlock. The caller must end it
     */
    public boolean hurry(long keptBytes) {
        FairBudget.Waiter waiting = waiter;
        if (waiting == null) {
            return true;
        } else if (keptBytes > stalledBytes) {
            if (!memory.tryStall(keptBytes - stalledBytes, waiting.amount())) {
                return false;
            }
            stalledBytes = keptBytes;
        }
        RequestMemory.hurry(memory.large(), waiting);
        return true;
    }

    /** Ends the wait of {@link #add}, whose task then never runs. */
    public void cancel() {
        if (waiter != null) {
            var _ = memory.large().cancel(waiter);
            endWait();
            waits++;
        }
    }

    private void endWait() {
        waiter = null;
        memory.endStall(stalledBytes);
        stalledBytes = 0;
    }

    /** Frees what the share holds beyond so many bytes. */
    public void reduce(long bytes) {
        long kept = steps(Math.max(0, bytes));
        if (kept < heldBytes) {
            long freed = heldBytes - kept;
            heldBytes = kept;
            memory.large().release(tenant, freed);
        }
    }

    /** Takes over the memory of the current request, if that is a large one. */
    public void takeFrom(Intake intake) {
        if (RequestMemory.isLarge(intake.leaseBytes())) {
            chargeTo(intake.leaseTenant());
            heldBytes += intake.takeLease();
        }
    }

    /** Makes all that the share holds the memory of the current request. */
    public void giveTo(Intake intake) {
        if (RequestMemory.isLarge(heldBytes)) {
            intake.releaseLease();
            chargeTo(intake.leaseTenant());
            intake.addToLease(heldBytes);
            heldBytes = 0;
        }
    }

    /** Returns whether requests wait for the memory that shares hold. */
    public boolean isWanted() {
        return heldBytes > 0 && memory.large().waiting() > 0;
    }

    /** Moves what the share holds to a tenant, since the connection may have logged in meanwhile. */
    private void chargeTo(Tenant next) {
        if (heldBytes > 0 && !next.equals(tenant)) {
            memory.large().charge(next, heldBytes);
            memory.large().release(tenant, heldBytes);
        }
        tenant = next;
    }

    private static long steps(long bytes) {
        return Math.ceilDiv(bytes, STEP_BYTES) * STEP_BYTES;
    }
}
