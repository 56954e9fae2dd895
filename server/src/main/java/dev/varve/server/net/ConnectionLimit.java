package dev.varve.server.net;

import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import java.util.function.BooleanSupplier;

/**
 * Shares the limit of connections between users. The user of a connection is known only after it was accepted. So a
 * server with users accepts some connections beyond the limit, and keeps those whose users have few. Thread-safe.
 */
public final class ConnectionLimit {

    private final int max;
    private final int reserve;
    private final FairBudget byUser;
    private volatile BooleanSupplier hasUsers = () -> false;

    ConnectionLimit(int max) {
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

    /** Counts a connection for its user. Returns false if that user cannot have more. */
    boolean tryAdd(Tenant user) {
        return byUser.tryTake(user, 1);
    }

    void remove(Tenant user) {
        byUser.release(user, 1);
    }
}
