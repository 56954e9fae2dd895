package dev.varve.service;

import dev.varve.sequencer.CommandRights;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.SecretUses;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserTable;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The user who sends a request, as {@link AccessControl} has found out. A connection may keep it while it is
 * {@linkplain #isCurrent current}. Immutable.
 */
public final class Caller {

    private final AccessControl access;
    private final UserTable table;
    private final User user;
    private final long secretId;
    private final long expiresMicros;
    private final String address;
    private final Sender sender;
    private final Tenant connection;
    private final SecretUses.Use use;

    /**
     * @param table the table in which the user was found
     * @param secretId the id of the user's secret; 0 for the admin secret, and for a request without a secret
     * @param expiresMicros when that secret expires; 0 for never
     * @param address the address of the client
     * @param connection the tenant of the client while the server has no users
     */
    Caller(
            AccessControl access,
            UserTable table,
            User user,
            long secretId,
            long expiresMicros,
            String address,
            Tenant connection) {
        this.access = access;
        this.table = table;
        this.user = user;
        this.secretId = secretId;
        this.expiresMicros = expiresMicros;
        this.address = address;
        this.sender = new Sender(
                user.name(), table.revision(), secretId, table.isEmpty() ? connection : Tenant.user(user.name()));
        this.connection = connection;
        this.use = access.use(secretId);
    }

    /** The name of the user; {@code anonymous} if the request has no secret. */
    public String name() {
        return user.name();
    }

    /** The address of the client. */
    public String address() {
        return address;
    }

    /** Whose share of memory and threads the request uses: the user's, or without users that of the connection. */
    public Tenant tenant() {
        return sender.tenant();
    }

    Tenant connection() {
        return connection;
    }

    /** True if the request has no secret. */
    public boolean isAnonymous() {
        return user.isAnonymous();
    }

    /** True if the request has the admin secret of this node. */
    public boolean hasAdminSecret() {
        return user.name().equals(User.ADMIN_SECRET);
    }

    /**
     * True if no user was changed since the caller was found, and the secret has not expired. The call then counts as a
     * use of the secret.
     */
    public boolean isCurrent() {
        boolean current = table == access.table() && (expiresMicros == 0 || access.nowMicros() < expiresMicros);
        if (current) {
            use.note();
        }
        return current;
    }

    /**
     * The same caller with the present rights.
     *
     * @throws ServiceException if the secret is not valid any more
     */
    public Caller current() {
        return isCurrent() ? this : access.again(this);
    }

    /** The user with all rights. */
    public User user() {
        return user;
    }

    long secretId() {
        return secretId;
    }

    /** What the leader needs to check the secret and the rights once more. */
    public Sender sender() {
        return sender;
    }

    /** True if the caller has such a right, for whatever keys. */
    public boolean has(Permission permission) {
        return switch (permission) {
            case NONE -> true;
            case ANY_USER ->
                !user.isAnonymous() || !(user.disabled() || user.rights().isEmpty());
            case BACKUP -> user.has(Right.Kind.MONITOR) && user.may(Right.Kind.READ, KeyRange.all());
            case READ, WRITE, MONITOR, ADMIN -> user.has(kind(permission));
        };
    }

    /** True if the caller may read or write each of the keys. */
    public boolean mayUseAll(List<byte[]> keys) {
        for (byte[] key : keys) {
            if (!user.may(Right.Kind.READ, key) && !user.may(Right.Kind.WRITE, key)) {
                return false;
            }
        }
        return true;
    }

    /** True if the caller may read all keys that begin with these bytes. */
    public boolean mayReadUnder(byte[] prefix) {
        return user.may(Right.Kind.READ, prefix); // A right covers all keys that begin with its prefix.
    }

    /**
     * Checks that the caller has such a right, for whatever keys.
     *
     * @throws ServiceException if not
     */
    public void require(Permission permission) {
        if (!has(permission)) {
            throw refusal(
                    permission,
                    permission == Permission.BACKUP
                            ? "needs the right monitor and the right to read all keys"
                            : "does not have the right " + label(permission));
        }
    }

    /**
     * Checks that the caller may read or write a key.
     *
     * @throws ServiceException if not
     */
    public void require(Permission permission, byte[] key) {
        if (!user.may(kind(permission), key)) {
            throw refusal(permission, key);
        }
    }

    /**
     * Checks that the caller may read or write all keys that a range can show.
     *
     * @throws ServiceException if not
     */
    public void require(Permission permission, RangeQuery range) {
        if (range.isReadableOnly()) {
            require(permission);
        } else if (!user.may(kind(permission), range.asked())) {
            throw refusal(permission, range.asked());
        }
    }

    private ServiceException refusal(Permission permission, KeyRange range) {
        byte[] start = range.start();
        String from = start == null || start.length == 0 ? "the first key" : '"' + CommandRights.shown(start) + '"';
        String words = "may not " + label(permission) + " every key of the range that begins at " + from;
        return refusal(permission, words, FailureReason.RANGE_NOT_ALLOWED.asCause());
    }

    private ServiceException refusal(Permission permission, byte[] key) {
        return refusal(permission, "may not " + label(permission) + " the key \"" + CommandRights.shown(key) + "\"");
    }

    private ServiceException refusal(Permission permission, String words) {
        return refusal(permission, words, null);
    }

    private ServiceException refusal(Permission permission, String words, @Nullable Throwable cause) {
        String effect = permission == Permission.WRITE ? "; nothing was changed" : "";
        return refusal(new ServiceException(
                ServiceException.Kind.NOT_ALLOWED, "user '" + user.name() + "' " + words + effect, cause));
    }

    /** The failure for this caller: whoever sends no secret learns only that one is needed. */
    public ServiceException refusal(ServiceException failure) {
        return failure.kind() == ServiceException.Kind.NOT_ALLOWED && user.isAnonymous()
                ? AccessControl.unauthenticated()
                : failure;
    }

    private static String label(Permission permission) {
        return permission.name().toLowerCase(Locale.ROOT);
    }

    private static Right.Kind kind(Permission permission) {
        return switch (permission) {
            case READ -> Right.Kind.READ;
            case WRITE -> Right.Kind.WRITE;
            case MONITOR -> Right.Kind.MONITOR;
            case ADMIN -> Right.Kind.ADMIN;
            case NONE, ANY_USER, BACKUP -> throw new IllegalArgumentException("no right belongs to " + permission);
        };
    }
}
