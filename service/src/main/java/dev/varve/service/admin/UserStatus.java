package dev.varve.service.admin;

import dev.varve.commands.users.Right;
import dev.varve.commands.users.Secret;
import dev.varve.commands.users.User;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * A user, without secrets and their hashes.
 *
 * @param name the name
 * @param disabled true if the user may do nothing
 * @param rights what the user may do
 * @param secrets the secrets that the user has
 * @param revision the revision of the last change; 0 if there was none
 */
public record UserStatus(String name, boolean disabled, List<Grant> rights, List<SecretStatus> secrets, long revision) {

    public UserStatus {
        rights = List.copyOf(rights);
        secrets = List.copyOf(secrets);
    }

    /**
     * A right.
     *
     * @param permission {@link Permission#READ}, {@link Permission#WRITE}, {@link Permission#MONITOR} or
     *     {@link Permission#ADMIN}
     * @param prefix how the keys begin that it is about; empty for all keys, and if it is about none
     */
    public record Grant(Permission permission, String prefix) {

        /** Its name in lower case. */
        public String label() {
            return permission.name().toLowerCase(Locale.ROOT);
        }

        static Grant of(Right right) {
            return new Grant(
                    Permission.valueOf(right.kind().name()), new String(right.prefix(), StandardCharsets.UTF_8));
        }

        Right right() {
            return new Right(Right.Kind.valueOf(permission.name()), prefix.getBytes(StandardCharsets.UTF_8));
        }
    }

    /**
     * What is known of a secret.
     *
     * @param id the second part of the secret
     * @param created when it was created, in cluster time
     * @param expires when it expires, in cluster time; null for never
     */
    public record SecretStatus(
            String id, Instant created, @Nullable Instant expires) {

        static SecretStatus of(Secret secret) {
            return new SecretStatus(
                    Secret.text(secret.id()),
                    instant(secret.createdMicros()),
                    secret.expiresMicros() == 0 ? null : instant(secret.expiresMicros()));
        }

        static Instant instant(long micros) {
            return Instant.EPOCH.plus(micros, ChronoUnit.MICROS).truncatedTo(ChronoUnit.SECONDS);
        }
    }

    /** True for the user to whom requests without a secret belong. */
    public boolean isAnonymous() {
        return name.equals(User.ANONYMOUS);
    }

    /** The user who sends a request. */
    public static UserStatus of(Caller caller) {
        return of(caller.user());
    }

    static UserStatus of(User user) {
        return new UserStatus(
                user.name(),
                user.disabled(),
                user.rights().stream().map(Grant::of).toList(),
                user.secrets().stream().map(SecretStatus::of).toList(),
                user.revision());
    }
}
