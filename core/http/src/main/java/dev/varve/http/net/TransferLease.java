package dev.varve.http.net;

import dev.varve.http.traffic.ClientWaits;
import dev.varve.protocol.Problem;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import org.jspecify.annotations.Nullable;

/**
 * The memory of one upload or download. A transfer can last for hours, so its memory comes from
 * {@linkplain RequestMemory#transfers a budget} for which no other request waits. Used only on the connection's event
 * loop.
 */
public final class TransferLease {

    private final Connection connection;
    private final FairBudget budget;
    private final Tenant tenant;

    private long heldBytes;
    private FairBudget.@Nullable Waiter waiter;

    /** Creates a lease that holds nothing. Its owner must {@link #close} it. */
    public TransferLease(Connection connection) {
        this.connection = connection;
        this.budget = connection.loop().network().memory().transfers();
        this.tenant = connection.tenant();
    }

    /** Returns the answer to a transfer whose deadline passes while it waits. */
    public static Problem noMemory() {
        return Refusals.overloaded(
                "Other uploads and downloads have held all memory for transfers (--memory) until the deadline.");
    }

    /** Reserves memory until the lease has this many bytes. Returns false if that would need a wait. */
    public boolean tryHold(long bytes) {
        if (bytes > heldBytes && waiter == null && budget.tryTake(tenant, bytes - heldBytes)) {
            heldBytes = bytes;
        }
        return bytes <= heldBytes;
    }

    /** Waits for the first memory of this lease, and then runs a task. The task never runs within this call. */
    public void await(long bytes, Runnable then) {
        connection.waits().begin(ClientWaits.Kind.INTAKE_MEMORY);
        waiter = budget.await(
                tenant,
                bytes,
                () -> connection.later(() -> {
                    if (waiter == null) { // The lease is closed.
                        budget.release(tenant, bytes);
                    } else {
                        endWait();
                        heldBytes = bytes;
                        then.run();
                    }
                }));
    }

    public boolean isWaiting() {
        return waiter != null;
    }

    private void endWait() {
        waiter = null;
        connection.waits().end(ClientWaits.Kind.INTAKE_MEMORY);
    }

    /** Frees what the lease holds beyond this many bytes. */
    public void reduce(long bytes) {
        long freed = heldBytes - bytes;
        if (freed > 0) {
            heldBytes = bytes;
            budget.release(tenant, freed);
        }
    }

    /** Frees everything, and ends a wait. May be called again. */
    public void close() {
        if (waiter != null) {
            var _ = budget.cancel(waiter);
            endWait();
        }
        reduce(0);
    }
}
