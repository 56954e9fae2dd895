package dev.varve.http.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.function.BooleanSupplier;

/**
 * Shares the limit of connections between users. The user of a connection is known only after it was accepted. So a
 * server with users accepts some connections beyond the limit, and keeps those whose users have few.
 *
 * <p>The memory can lower the limit. Large requests lack the memory of the open connections. Thread-safe.
 */
public final class ConnectionLimit {

    /** What the objects of an idle connection take of the heap, without and with TLS. */
    private static final int PLAIN_BYTES = 4 << 10;

    private static final int TLS_BYTES = 12 << 10;

    /** So much counts among the small objects of any node. */
    private static final long FREE_BYTES = 2 << 20;

    private final int max;
    private final String option;
    private final int reserve;
    private final FairBudget byUser;
    private final Account memory;
    private final int connectionBytes;
    private volatile BooleanSupplier hasUsers = () -> false;

    @GuardedBy("this")
    private long openBytes;

    ConnectionLimit(int wanted, boolean hasTls, Allocator allocator) {
        this.memory = allocator.open(Purpose.OBJECT);
        this.connectionBytes = hasTls ? TLS_BYTES : PLAIN_BYTES;
        // The default number of plain connections fits into the smallest heap of 96 MiB.
        this.max = Math.clamp(allocator.clientBytes() / 3 * 2 / connectionBytes, 1, wanted);
        this.option = max < wanted ? "--memory" : "--max-connections";
        this.reserve = max / 16;
        this.byUser = new FairBudget(max, reserve);
    }

    /** Sets how to find out whether the server has users. */
    public void setHasUsers(BooleanSupplier present) {
        hasUsers = present;
    }

    /** The most connections that one user can have. */
    public int max() {
        return max;
    }

    /** The option that raises {@link #max}. */
    String option() {
        return option;
    }

    /** Counts the memory of connections that have opened, or with a negative number that have closed. */
    synchronized void charge(int connections) {
        openBytes += (long) connections * connectionBytes;
        memory.settle(Math.max(0, openBytes - FREE_BYTES));
    }

    /** Returns whether the last of so many open connections may send a request. */
    boolean accepts(int open) {
        return open <= max || (open - max <= reserve && hasUsers.getAsBoolean());
    }

    /** Counts a connection for its user. Returns false if that user cannot have more. */
    boolean tryAdd(Tenant user) {
        return byUser.tryTake(user, 1);
    }

    void remove(Tenant user) {
        byUser.release(user, 1);
    }
}
