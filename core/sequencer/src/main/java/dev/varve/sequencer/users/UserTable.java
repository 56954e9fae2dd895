package dev.varve.sequencer.users;

import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.quotas.Quotas;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** All users as of one revision, and the libraries of Redis functions. Immutable. */
public final class UserTable {

    /** The largest number of users, {@code anonymous} included. */
    public static final int USERS_MAX = 10_000;

    /** Compared with the hash of a secret whose id is unknown. So the refusal takes as long as for a wrong secret. */
    private static final Secret NOBODYS = new Secret(0, new byte[32], 0, 1);

    private final long revision;
    private final @Nullable String trouble;
    private final Map<String, User> users;
    private final Libraries libraries;
    private final Quotas quotas;

    /** The ids of all secrets, in order, and their users at the same indexes. */
    private final long[] ids;

    private final User[] owners;

    /**
     * The owner of a secret.
     *
     * @param user the user
     * @param secret what the store knows of the secret
     */
    public record Login(User user, Secret secret) {}

    private record Owned(long id, User owner) {}

    /**
     * @param revision the last revision that readers saw when the rows were read
     * @param rows the users that have rows
     */
    UserTable(long revision, Collection<User> rows) {
        this(revision, rows, Libraries.NONE, Quotas.NONE, null);
    }

    UserTable(long revision, Collection<User> rows, Libraries libraries, Quotas quotas, @Nullable String trouble) {
        this.quotas = quotas;
        this.libraries = libraries;
        this.revision = revision;
        this.trouble = trouble;
        Map<String, User> byName = new HashMap<>();
        byName.put(User.ANONYMOUS, User.OPEN);
        rows.forEach(user -> byName.put(user.name(), user));
        this.users = Map.copyOf(byName);
        List<Owned> owned = users.values().stream()
                .flatMap(user -> user.secrets().stream().map(secret -> new Owned(secret.id(), user)))
                .sorted((one, other) -> Long.compare(one.id, other.id))
                .toList();
        this.ids = owned.stream().mapToLong(Owned::id).toArray();
        this.owners = owned.stream().map(Owned::owner).toArray(User[]::new);
    }

    /**
     * Returns the table of a later revision whose rows cannot be read. It has the users of this table, which may be
     * outdated.
     */
    UserTable unread(long laterRevision, String why) {
        return new UserTable(laterRevision, users.values(), Libraries.unknown(why), quotas.unread(why), why);
    }

    /** Returns why the rows could not be read, so that the table may be outdated; null if they were. */
    @Nullable
    String trouble() {
        return trouble;
    }

    /** Returns the revision as of which the table holds all users. It grows with each change of a user. */
    public long revision() {
        return revision;
    }

    Libraries libraries() {
        return libraries;
    }

    Quotas quotas() {
        return quotas;
    }

    /** Returns all users, in no particular order. */
    public Collection<User> all() {
        return users.values();
    }

    /** Returns a user; null if there is none of this name. */
    public @Nullable User get(String name) {
        return users.get(name);
    }

    /**
     * Returns a user whose secret was checked before; null if it is not valid any more. {@code anonymous} needs none.
     *
     * @param nowMicros the cluster time
     */
    public @Nullable User get(String name, long secretId, LongSupplier nowMicros) {
        User user = users.get(name);
        if (user == null || user.isAnonymous()) {
            return user;
        }
        Secret secret = user.secret(secretId);
        if (user.disabled() || secret == null) {
            return null;
        }
        return secret.expiresMicros() != 0 && secret.isExpired(nowMicros.getAsLong()) ? null : user;
    }

    /** Returns whether some user has a secret with this id. */
    boolean hasSecret(long id) {
        return Arrays.binarySearch(ids, id) >= 0;
    }

    /** Returns the user to whom requests without a secret belong. */
    public User anonymous() {
        return users.getOrDefault(User.ANONYMOUS, User.OPEN);
    }

    /** Returns whether {@code anonymous} is the only user. */
    public boolean isEmpty() {
        return users.size() == 1;
    }

    /**
     * Finds the user of a secret. Takes the same time for an unknown and a wrong one.
     *
     * @param text a well-formed secret
     * @param nowMicros the cluster time
     * @return null if the secret is unknown, wrong or expired, or its user is disabled
     */
    public @Nullable Login find(String text, long nowMicros) {
        long id = Secret.id(text);
        int at = Arrays.binarySearch(ids, id);
        User user = at < 0 ? null : owners[at];
        Secret known = user == null ? null : user.secret(id);
        Secret compared = known == null ? NOBODYS : known;
        boolean equal = MessageDigest.isEqual(Secret.hash(text), compared.hash());
        return equal && user != null && known != null && !user.disabled() && !known.isExpired(nowMicros)
                ? new Login(user, known)
                : null;
    }
}
