package dev.varve.sequencer.sharing;

import dev.varve.sequencer.users.User;

/**
 * The holder of a share: a user, or one connection of a server that has no users.
 *
 * @param user the user's name
 * @param connection the number of the connection; 0 stands for all connections of the user
 */
public record Tenant(String user, long connection) {

    /** The node itself, or the program that has opened the store. */
    public static final Tenant SYSTEM = user("");

    /** All clients that have not logged in to a server with users. */
    public static final Tenant ANONYMOUS = user(User.ANONYMOUS);

    /** Returns the tenant for all connections of a user. */
    public static Tenant user(String name) {
        return new Tenant(name, 0);
    }

    /** Returns the tenant for a connection of a server without users. The number must not be 0. */
    public static Tenant connection(long number) {
        return new Tenant(User.ANONYMOUS, number);
    }
}
