package dev.varve.server;

import dev.varve.storage.memory.Allocator;
import dev.varve.testkit.EmptyAccounts;

/** Looks at the allocator of a server. */
public final class Accounts {

    private Accounts() {}

    public static Allocator of(VarveServer server) {
        return server.store().state().environment().allocator();
    }

    /** See {@link EmptyAccounts#await}. */
    public static void awaitEmpty(VarveServer server) {
        EmptyAccounts.await(of(server));
    }
}
