package dev.varve.service;

import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SecretUses;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserTable;
import dev.varve.sequencer.users.Users;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds out who sends a request. Front ends decode the secret, and give the {@link Caller} to the services, which check
 * its rights. Thread-safe.
 */
public final class AccessControl {

    private static final User ADMINISTRATOR = User.administrator(User.ADMIN_SECRET);
    private static final User NOBODY = new User(User.ANONYMOUS, false, List.of(), List.of(), 0);

    private final ServedStore served;
    private final AuditLog audit;
    private final byte @Nullable [] adminSecret;
    private final boolean secretRequired;
    private final boolean usersExpected;

    /**
     * @param audit receives each login with the admin secret
     * @param adminSecret the secret that this node has written to its data directory; null if there is none
     * @param secretRequired true if requests without a secret have no rights on this server, whatever the rights of
     *     {@code anonymous} are
     * @param usersExpected true if this node must not serve requests before there is a user besides {@code anonymous}
     */
    public AccessControl(
            ServedStore served,
            AuditLog audit,
            @Nullable String adminSecret,
            boolean secretRequired,
            boolean usersExpected) {
        this.served = served;
        this.audit = audit;
        this.adminSecret = adminSecret == null ? null : adminSecret.getBytes(StandardCharsets.ISO_8859_1);
        this.secretRequired = secretRequired;
        this.usersExpected = usersExpected;
    }

    UserTable table() {
        return known().table();
    }

    long nowMicros() {
        return known().nowMicros();
    }

    /** Records that a valid secret is being used; see {@link SecretUses#begin}. */
    SecretUses.Use use(long secretId) {
        return known().uses().begin(secretId);
    }

    private Users known() {
        return served.users().known();
    }

    /** Returns why this node may lack some users, so that it accepts only the admin secret; null if it has all. */
    public @Nullable String awaited() {
        String awaited = served.users().awaited();
        return awaited == null && usersExpected && table().isEmpty()
                ? "the first administrator has not been created yet"
                : awaited;
    }

    /**
     * True while {@code anonymous} is the only user. Then every secret but the admin secret is ignored, so clients may
     * send whatever they like.
     */
    public boolean ignoresSecrets() {
        return table().isEmpty();
    }

    /**
     * The user of a request.
     *
     * @param secret what the client has sent in place of a secret, whatever it is; null if it has sent none
     * @param address the address of the client
     * @param sameMachine true if the client runs on this machine
     * @param connection the tenant of the client while the server has no users
     * @throws ServiceException if the secret is not valid, or this node does not know all users yet
     */
    public Caller caller(@Nullable String secret, String address, boolean sameMachine, Tenant connection) {
        if (secret != null && sameMachine && isAdminSecret(secret)) {
            Caller administrator = new Caller(this, table(), ADMINISTRATOR, 0, 0, address, connection);
            audit.done(administrator, "admin-secret", "", null);
            return administrator;
        }
        requireUsers();
        UserTable table = table(); // Read only now: an earlier one may lack what was awaited.
        if (secret == null || table.isEmpty()) {
            return new Caller(this, table, secretRequired ? NOBODY : table.anonymous(), 0, 0, address, connection);
        }
        UserTable.Login login = Secret.isWellFormed(secret) ? table.find(secret, nowMicros()) : null;
        if (login == null) {
            throw unauthenticated();
        }
        return new Caller(
                this, table, login.user(), login.secret().id(), login.secret().expiresMicros(), address, connection);
    }

    /** The node itself as a caller, for reads that show nothing to a client. */
    public Caller node() {
        return new Caller(this, table(), ADMINISTRATOR, 0, 0, "", Tenant.SYSTEM);
    }

    /** Returns the user of a name, or null. It checks no secret, so the result must not grant anything. */
    public @Nullable User user(String name) {
        return user(table(), name);
    }

    /** Like {@link #user(String)}, in a table of users. */
    public static @Nullable User user(UserTable table, String name) {
        return switch (name) {
            case User.ADMIN_SECRET -> ADMINISTRATOR;
            case User.ANONYMOUS -> table.anonymous();
            default -> table.get(name);
        };
    }

    private void requireUsers() {
        String awaited = awaited();
        if (awaited != null) {
            throw new ServiceException(ServiceException.Kind.NOT_READY, awaited);
        }
    }

    private boolean isAdminSecret(String secret) {
        return adminSecret != null && MessageDigest.isEqual(secret.getBytes(StandardCharsets.ISO_8859_1), adminSecret);
    }

    /** Finds a caller again after users have changed or a secret has expired. */
    Caller again(Caller former) {
        return find(former.name(), former.secretId(), former.address(), former.connection());
    }

    /** Finds the user of a read that another node has sent. That node has checked the secret. */
    public Caller sent(Sender sender) {
        return find(sender.user(), sender.secretId(), "", sender.tenant());
    }

    private Caller find(String name, long secretId, String address, Tenant connection) {
        if (name.equals(User.ADMIN_SECRET)) {
            return new Caller(this, table(), ADMINISTRATOR, 0, 0, address, connection);
        }
        if (name.equals(User.ANONYMOUS)) {
            return caller(null, address, false, connection);
        }
        requireUsers();
        UserTable table = table();
        User user = table.get(name, secretId, this::nowMicros);
        Secret secret = user == null ? null : user.secret(secretId);
        if (user == null || secret == null) {
            throw unauthenticated();
        }
        return new Caller(this, table, user, secret.id(), secret.expiresMicros(), address, connection);
    }

    /**
     * Checks that a caller has the right {@code admin}, even if this node lags behind: waits until it has applied every
     * change of users that was made before this call. The admin secret needs no check, since only this node knows it.
     *
     * @param callback receives null or the refusal, once, on any thread. Must not block
     */
    public void confirmAdministrator(Caller caller, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        if (caller.hasAdminSecret()) {
            callback.accept(null);
            return;
        }
        served.replica().awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            ServiceException refusal = failure == null ? null : ServiceException.of(failure);
            if (refusal == null) {
                try {
                    caller.current().require(Permission.ADMIN);
                } catch (ServiceException e) {
                    refusal = e;
                }
            }
            callback.accept(refusal);
        });
    }

    /** The refusal of a request that needs a valid secret. It is the same for every cause. */
    static ServiceException unauthenticated() {
        return new ServiceException(ServiceException.Kind.UNAUTHENTICATED, "the request needs a valid secret");
    }
}
