package dev.varve.sequencer;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.User;

/**
 * The user who sends a command.
 *
 * @param user the user's name
 * @param usersRevision the revision of the {@link dev.varve.sequencer.users.UserTable} that allowed the command; 0 if
 *     nothing was checked yet
 * @param secretId the id of the secret that the user has sent; 0 for {@code anonymous} and the admin secret
 * @param tenant whose share of memory and threads the command uses
 */
public record Sender(String user, long usersRevision, long secretId, Tenant tenant) {

    /** A sender without a secret, whose rights nobody has checked. */
    public static final Sender ANONYMOUS = new Sender(User.ANONYMOUS, 0, 0);

    /** The node that leads, or the program that has opened the store. Nobody checks its rights. */
    public static final Sender SYSTEM = new Sender("", Long.MAX_VALUE, 0);

    /** Creates a sender who uses the share of that user. */
    public Sender(String user, long usersRevision, long secretId) {
        this(user, usersRevision, secretId, Tenant.user(user));
    }

    /** Returns the same sender as one whose rights must still be checked. */
    public Sender unchecked() {
        return new Sender(user, 0, secretId, tenant);
    }
}
