package dev.varve.service.admin;

import dev.varve.protocol.NewSecret;
import dev.varve.protocol.UserRight;
import dev.varve.protocol.UserStatus;
import dev.varve.replication.node.ServedStore;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.storage.StoreException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Shows and changes users. A caller needs the right {@code admin}. No call blocks. A callback is called once, on
 * any thread, with null or the failure; it must not block. Thread-safe.
 */
public final class UserAdmin {

    /** The largest number of rights of a user. */
    public static final int RIGHTS_MAX = User.RIGHTS_MAX;

    private final ServedStore served;
    private final AuditLog audit;
    private final RandomGenerator random;

    /** Which state of a user a change is meant for. */
    public sealed interface Expected {

        /** Any, or none. */
        record Anything() implements Expected {}

        /** There is no such user. */
        record Absent() implements Expected {}

        /** The user was last changed by the write of this revision. */
        record Unchanged(long revision) implements Expected {}
    }

    /**
     * Who must be able to administer the cluster after a change.
     *
     * @param force true if nobody must
     * @param requiresSecret true if the caller's port refuses {@code anonymous}, whose rights then do not count
     */
    public record Remaining(boolean force, boolean requiresSecret) {

        private SettingChange.Guard guard() {
            if (force) {
                return SettingChange.Guard.NONE;
            }
            return requiresSecret ? SettingChange.Guard.ADMIN_WITH_SECRET : SettingChange.Guard.ANY_ADMIN;
        }
    }

    /** @param random the source of secrets */
    public UserAdmin(ServedStore served, AuditLog audit, RandomGenerator random) {
        this.served = served;
        this.audit = audit;
        this.random = random;
    }

    // ---- Status ----

    /** All users, by name. */
    public List<UserStatus> users(Caller caller) {
        caller.require(Permission.ADMIN);
        return served.users().known().table().all().stream()
                .sorted(Comparator.comparing(User::name))
                .map(Statuses::of)
                .toList();
    }

    /**
     * A user.
     *
     * @throws ServiceException if there is none of this name
     */
    public UserStatus user(Caller caller, String name) {
        caller.require(Permission.ADMIN);
        User user = served.users().known().table().get(name);
        if (user == null) {
            throw new ServiceException(ServiceException.Kind.USER_NOT_FOUND, "there is no user '" + name + "'");
        }
        return Statuses.of(user);
    }

    /** Returns those of some rights that a user does not have yet. The user need not exist. */
    public List<UserRight> added(Caller caller, String name, List<UserRight> rights) {
        caller.require(Permission.ADMIN);
        User user = served.users().known().table().get(name);
        Set<UserRight> present =
                user == null ? Set.of() : Set.copyOf(Statuses.of(user).rights());
        return rights.stream().filter(right -> !present.contains(right)).toList();
    }

    /** Returns the ids of a user's secrets. The user need not exist. */
    public Set<String> secretIds(Caller caller, String name) {
        caller.require(Permission.ADMIN);
        User user = served.users().known().table().get(name);
        return user == null
                ? Set.of()
                : user.secrets().stream()
                        .map(secret -> Secret.text(secret.id()))
                        .collect(Collectors.toSet());
    }

    /** The user who sends a request. Needs no right. */
    public static UserStatus self(Caller caller) {
        return Statuses.of(caller.user());
    }

    /** True for the user to whom requests without a secret belong. */
    public static boolean isAnonymous(UserStatus user) {
        return user.name().equals(User.ANONYMOUS);
    }

    /** Asks all nodes when the secrets of a user were last used. A node that does not answer is named in the result. */
    public void usage(Caller caller, UserStatus user, Consumer<UserStatus> callback) {
        caller.require(Permission.ADMIN);
        List<Long> ids =
                user.secrets().stream().map(secret -> Secret.idOf(secret.id())).toList();
        served.users().known().uses().everywhere(ids, report -> callback.accept(Statuses.withUses(user, report)));
    }

    // ---- Changes ----

    /**
     * Creates a user, or replaces rights and {@code disabled}. The secrets stay.
     *
     * @param callback receives the user as the change has left it, or the failure
     */
    public void put(
            Caller caller,
            String name,
            boolean disabled,
            List<UserRight> rights,
            Expected expected,
            Remaining remaining,
            long deadlineNanos,
            BiConsumer<@Nullable UserStatus, @Nullable ServiceException> callback) {
        long condition = switch (expected) {
            case Expected.Anything _ -> SettingChange.Put.ALWAYS;
            case Expected.Absent _ -> SettingChange.Put.ABSENT;
            case Expected.Unchanged unchanged -> unchanged.revision();
        };
        SettingChange change = new SettingChange.Put(
                name, disabled, rights.stream().map(Statuses::right).toList(), condition, remaining.guard());
        String action = expected instanceof Expected.Absent ? "user-add" : "user-change";
        change(caller, action, change, deadlineNanos, (outcome, failure) -> {
            User user = outcome.user();
            callback.accept(user == null ? null : Statuses.of(user), failure);
        });
    }

    /**
     * Creates the first user, who has every right, and takes all rights from {@code anonymous}. Needs no caller, since
     * only the owner of this node asks for it.
     *
     * @param secret a well-formed secret
     * @param callback receives a failure of the kind {@code USER_CHANGED} if there are other users already
     */
    public void found(String name, String secret, long deadlineNanos, Consumer<@Nullable ServiceException> callback) {
        SettingChange change = new SettingChange.Found(name, Secret.id(secret), Secret.hash(secret));
        if (!served.users().known().table().isEmpty()) {
            callback.accept(new ServiceException(ServiceException.Kind.USER_CHANGED, "there are users already"));
            return;
        }
        served.users().change(change, new Sender(User.ADMIN_SECRET, 0, 0), deadlineNanos, outcome -> {
            ServiceException failure = failure(outcome);
            if (outcome.isSaved()) {
                audit.done(User.ADMIN_SECRET, null, "user-add", name, null);
            }
            callback.accept(failure);
        });
    }

    /** Removes a user with all secrets. */
    public void remove(
            Caller caller,
            String name,
            Remaining remaining,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        change(caller, "user-remove", new SettingChange.Remove(name, remaining.guard()), deadlineNanos, callback);
    }

    /**
     * Adds a secret.
     *
     * @param lifetime after which time it expires; null for never
     * @param callback receives whether the secret is saved, and the failure. It gets both if a shard lacks the secret
     * @return the secret. It is valid once it is saved, and can never be read again
     */
    public NewSecret addSecret(
            Caller caller,
            String name,
            @Nullable Duration lifetime,
            long deadlineNanos,
            BiConsumer<Boolean, @Nullable ServiceException> callback) {
        String secret = Secret.generate(random);
        long lifetimeMicros = lifetime == null ? 0 : Math.max(1, lifetime.toNanos() / 1000);
        change(
                caller,
                "secret-add",
                new SettingChange.AddSecret(name, Secret.id(secret), Secret.hash(secret), lifetimeMicros),
                deadlineNanos,
                (outcome, failure) -> callback.accept(outcome.isSaved(), failure));
        return new NewSecret(Secret.text(Secret.id(secret)), secret);
    }

    /** Removes a secret. */
    public void removeSecret(
            Caller caller,
            String name,
            String id,
            Remaining remaining,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        change(
                caller,
                "secret-remove",
                new SettingChange.RemoveSecret(name, Secret.idOf(id), remaining.guard()),
                deadlineNanos,
                callback);
    }

    private void change(
            Caller caller,
            String action,
            SettingChange change,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> callback) {
        change(caller, action, change, deadlineNanos, (_, failure) -> callback.accept(failure));
    }

    private void change(
            Caller caller,
            String action,
            SettingChange change,
            long deadlineNanos,
            BiConsumer<UserOutcome, @Nullable ServiceException> callback) {
        caller.require(Permission.ADMIN);
        served.users().change(change, caller.sender(), deadlineNanos, outcome -> {
            ServiceException failure = failure(outcome);
            audit.done(caller, action, change.name(), outcome.isSaved() ? null : failure);
            callback.accept(outcome, failure);
        });
    }

    public static @Nullable ServiceException failure(UserOutcome outcome) {
        StoreException failure = outcome.failure();
        Refusal refusal = outcome.refusal();
        if (failure != null) {
            return ServiceException.of(failure);
        }
        return refusal == null
                ? null
                : new ServiceException(
                        switch (refusal) {
                            case NO_SUCH_USER -> ServiceException.Kind.USER_NOT_FOUND;
                            case CONDITION_FAILED -> ServiceException.Kind.USER_CHANGED;
                            case LAST_ADMIN -> ServiceException.Kind.LAST_ADMIN;
                            case INVALID -> ServiceException.Kind.INVALID_ARGUMENT;
                        },
                        outcome.message());
    }
}
