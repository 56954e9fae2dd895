package dev.varve.sequencer.users;

import dev.varve.storage.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A user. Immutable.
 *
 * @param name 1 to 64 of the characters {@code a-z 0-9 . _ -}
 * @param disabled true if the user may do nothing
 * @param rights what the user may do
 * @param secrets at most {@value #SECRETS_MAX}
 * @param revision the revision of the user's row; 0 if there is none
 */
public record User(String name, boolean disabled, List<Right> rights, List<Secret> secrets, long revision) {

    /** The user to whom requests without a secret belong. */
    public static final String ANONYMOUS = "anonymous";

    /** The user of the secret that a node writes to its data directory. No row has this name. */
    public static final String ADMIN_SECRET = "@admin-secret";

    /** The largest number of secrets. */
    public static final int SECRETS_MAX = 4;

    /** The largest number of rights. */
    public static final int RIGHTS_MAX = 1000;

    /** What requests without a secret may do until a row says something else. */
    static final User OPEN = new User(ANONYMOUS, false, List.of(Right.ALL), List.of(), 0);

    public User {
        rights = List.copyOf(rights);
        secrets = List.copyOf(secrets);
    }

    /** Returns a user that has every right and no row. */
    public static User administrator(String name) {
        return new User(name, false, List.of(Right.ALL), List.of(), 0);
    }

    /** Returns whether a name is one that a user can have. */
    public static boolean isName(String name) {
        return !name.isEmpty()
                && name.length() <= 64
                && name.chars()
                        .allMatch(c ->
                                (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-');
    }

    /** Returns whether requests without a secret belong to this user. */
    public boolean isAnonymous() {
        return name.equals(ANONYMOUS);
    }

    /** Returns whether the user has a right of this kind, for whatever keys. */
    public boolean has(Right.Kind kind) {
        if (!disabled) {
            for (int i = 0; i < rights.size(); i++) { // Called for each request: without an iterator.
                if (rights.get(i).kind().includes(kind)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns whether the user may access a key. */
    public boolean may(Right.Kind kind, byte[] key) {
        if (!disabled) {
            for (int i = 0; i < rights.size(); i++) {
                if (rights.get(i).allows(kind, key)) {
                    return true;
                }
            }
        }
        return false;
    }

    /** Returns whether the user may access every key of a range. All of them must belong to one prefix. */
    public boolean may(Right.Kind kind, KeyRange range) {
        return !disabled && rights.stream().anyMatch(right -> right.allows(kind, range));
    }

    /** Returns the secret with an id, or null. */
    public @Nullable Secret secret(long id) {
        for (Secret secret : secrets) {
            if (secret.id() == id) {
                return secret;
            }
        }
        return null;
    }

    /** Returns whether the user can administer the cluster: has the right, and a secret that has not expired. */
    public boolean administers(long nowMicros) {
        return has(Right.Kind.ADMIN)
                && (isAnonymous() || secrets.stream().anyMatch(secret -> !secret.isExpired(nowMicros)));
    }
}
