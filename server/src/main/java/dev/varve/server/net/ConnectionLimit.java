package dev.varve.server.net;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.function.BooleanSupplier;

/**
 * Shares the limit of connections between users. The user of a connection is known only after it was accepted. So a
 * server with users accepts some connections beyond the limit, and keeps those whose users have few.
 *
 * <p>It also counts the memory of idle connections, which large requests then lack. Thread-safe.
 */
public final class ConnectionLimit {

    /** What the objects of an idle connection take of the heap, without and with TLS. */
    private static final int PLAIN_BYTES = 4 << 10;

    private static final int TLS_BYTES = 12 << 10;

    /** So much counts among the small objects of any node. */
    private static final long FREE_BYTES = 2 << 20;

    private final int max;
    private final int reserve;
    private final FairBudget byUser;
    private volatile BooleanSupplier hasUsers = () -> false;

    private final Account memory;

    /** With the smallest heap of 96 MiB, the default number of connections fits, and leaves 17 MiB to requests. */
    private final long bytesMax;

    @GuardedBy("this")
    private long openBytes;

    ConnectionLimit(int max, Allocator allocator) {
        this.memory = allocator.open(Purpose.OBJECT);
        this.bytesMax = allocator.clientBytes() / 7 * 5;
        this.max = max;
        this.reserve = max / 16;
        this.byUser = new FairBudget(max, reserve);
    }

    /** Sets how to find out whether the server has users. */
    public void setHasUsers(BooleanSupplier present) {
        hasUsers = present;
    }

    /** The most connections that one user can have. */
    int max() {
        return max;
    }

    /** Returns whether the last of so many open connections may send a request. */
    boolean accepts(int open) {
        return open <= max || (open - max <= reserve && hasUsers.getAsBoolean());
    }

    /** Counts the memory of a new connection. Returns false if it is too much, so that it must be closed soon. */
    boolean opened(boolean hasTls) {
        return count(hasTls ? TLS_BYTES : PLAIN_BYTES) <= bytesMax;
    }

    void closed(boolean hasTls) {
        count(hasTls ? -TLS_BYTES : -PLAIN_BYTES);
    }

    private synchronized long count(int bytes) {
        openBytes += bytes;
        memory.settle(Math.max(0, openBytes - FREE_BYTES));
        return openBytes;
    }

    /** Counts a connection for its user. Returns false if that user cannot have more. */
    boolean tryAdd(Tenant user) {
        return byUser.tryTake(user, 1);
    }

    void remove(Tenant user) {
        byUser.release(user, 1);
    }
}
