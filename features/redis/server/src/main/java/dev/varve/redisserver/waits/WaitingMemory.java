package dev.varve.redisserver.waits;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;

/**
 * The memory of blocked commands and subscriptions. They can last for days, so they may take only a third of the budget
 * for requests. One tenant may take a quarter of that budget, and the rest is for tenants who hold little. Thread-safe.
 */
public final class WaitingMemory {

    private final FairBudget requests;
    private final FairBudget waits;

    /** Creates a part of the budget for requests. */
    public WaitingMemory(FairBudget requests) {
        this.requests = requests;
        this.waits = new FairBudget(requests.capacity() / 4, requests.capacity() / 12);
        requests.setLasting(waits::used);
    }

    /**
     * Reserves memory for a tenant.
     *
     * @throws ServiceException of kind {@code TOO_LARGE} if the tenant alone would exceed the limit, and
     *     {@code OVERLOADED} if others hold the memory
     */
    void hold(Tenant tenant, long bytes) {
        if (bytes == 0) {
            return;
        }
        if (!waits.tryTake(tenant, bytes)) {
            long held = waits.held(tenant);
            if (held + bytes <= waits.capacity()) {
                throw overloaded();
            }
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "your blocked commands and subscriptions use " + held + " bytes, and your share of"
                            + " this node has no room for " + bytes + " more. Wait for fewer keys or channels, or start"
                            + " the server with a larger --memory");
        }
        if (!requests.tryOverdraw(tenant, bytes, requests.capacity() / 2)) {
            waits.release(tenant, bytes);
            throw overloaded();
        }
    }

    private static ServiceException overloaded() {
        return new ServiceException(
                ServiceException.Kind.OVERLOADED,
                "the server has too little free memory for the command (--memory). Send it again later");
    }

    void release(Tenant tenant, long bytes) {
        waits.release(tenant, bytes);
        requests.release(tenant, bytes);
    }

    /** What the waits of one tenant may take. */
    long capacityBytes() {
        return waits.capacity();
    }

    /** The memory that is reserved now. */
    public long heldBytes() {
        return waits.used();
    }
}
