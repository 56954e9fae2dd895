package dev.varve.http.net;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;

/**
 * Lets a connection hold large memory although it may need more, for further arguments or for a reply. If all such
 * connections took what is free, none could finish. So a command gets a permit before it gets memory:
 *
 * <ul>
 *   <li><em>Shared</em> permits cover {@link RequestMemory#sharedBytes} in all. Any request is served beside that much,
 *       so their holders wait for more as if they held nothing.
 *   <li>The one <em>sole</em> permit covers any amount. Its holder passes the queue for memory, and never waits for
 *       what the shared permits cover.
 * </ul>
 *
 * <p>A command that outgrows its shared permit keeps it, and waits for the sole one. A permit reserves no memory. Used
 * only on the connection's event loop.
 */
public final class GrowthPermit {

    private final Connection connection;
    private final RequestMemory memory;

    /** Who is charged while a permit is held. */
    private Tenant tenant = Tenant.ANONYMOUS;

    private long sharedBytes;
    private boolean isSole;

    public GrowthPermit(Connection connection) {
        this.connection = connection;
        this.memory = connection.loop().network().memory();
    }

    /** Returns whether the connection has a permit of either kind. */
    public boolean isHeld() {
        return isSole || sharedBytes > 0;
    }

    /** Returns how much of an amount that the connection holds no shared permit covers. */
    public long unsharedBytes(long heldBytes) {
        return Math.max(0, heldBytes - sharedBytes);
    }

    /** Takes a shared permit for at least this amount, in place of any other. Returns false if none is left. */
    public boolean tryShare(long bytes) {
        if (bytes > sharedBytes) {
            if (!memory.sharedPermits().tryTake(owner(), bytes - sharedBytes)) {
                return false;
            }
            sharedBytes = bytes;
        }
        if (isSole) {
            isSole = false;
            memory.solePermit().release(tenant, 1);
        }
        return true;
    }

    /** Takes the sole permit in place of a shared one, and then runs a task. The current request may have to wait. */
    public void withSole(Runnable then) {
        FairBudget sole = memory.solePermit();
        Tenant asking = owner();
        Runnable granted = () -> {
            reduce(0);
            tenant = asking;
            isSole = true;
            then.run();
        };
        if (isSole) {
            then.run();
        } else if (sole.tryTake(asking, 1)) {
            granted.run();
        } else {
            connection.intake().await(sole, asking, 1, granted);
        }
    }

    /** Returns whether the current request waits in {@link #withSole}. */
    public boolean isAwaited() {
        return connection.intake().awaits(memory.solePermit());
    }

    /** Keeps only the permit that this amount needs. */
    public void reduce(long bytes) {
        if (isSole) {
            var _ = tryShare(bytes);
        } else if (bytes < sharedBytes) {
            long freedBytes = sharedBytes - bytes;
            sharedBytes = bytes;
            memory.sharedPermits().release(tenant, freedBytes);
        }
    }

    private Tenant owner() {
        tenant = isHeld() ? tenant : connection.tenant();
        return tenant;
    }
}
