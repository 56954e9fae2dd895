package dev.varve.backup.restore;

import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.User;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * How a restored user differs from the user of the moment. Secrets are given by their ids.
 *
 * @param shortenedSecrets those that expire earlier
 */
public record UserDifference(
        String name,
        Kind kind,
        List<Right> removedRights,
        List<Right> addedRights,
        List<String> removedSecrets,
        List<String> addedSecrets,
        List<String> shortenedSecrets) {

    /** What has happened to the user as a whole. */
    public enum Kind {
        REMOVED,
        ADDED,
        DISABLED,
        ENABLED,
        CHANGED
    }

    /** A user who does not exist is null. */
    static UserDifference of(String name, @Nullable User then, @Nullable User restored) {
        User nobody = new User(name, false, List.of(), List.of(), 0);
        User before = then == null ? nobody : then;
        User after = restored == null ? nobody : restored;
        return new UserDifference(
                name,
                kind(then, restored),
                rightsOnlyOf(before, after),
                rightsOnlyOf(after, before),
                ids(before, secret -> after.secret(secret.id()) == null),
                ids(after, secret -> before.secret(secret.id()) == null),
                ids(after, secret -> {
                    Secret earlier = before.secret(secret.id());
                    return earlier != null && Revocations.expiresBefore(secret, earlier);
                }));
    }

    private static Kind kind(@Nullable User then, @Nullable User restored) {
        if (then == null || restored == null) {
            return then == null ? Kind.ADDED : Kind.REMOVED;
        }
        if (then.disabled() == restored.disabled()) {
            return Kind.CHANGED;
        }
        return restored.disabled() ? Kind.DISABLED : Kind.ENABLED;
    }

    private static List<Right> rightsOnlyOf(User user, User other) {
        Set<Right> others = new HashSet<>(other.rights());
        return user.rights().stream().filter(right -> !others.contains(right)).toList();
    }

    private static List<String> ids(User user, Predicate<Secret> isWanted) {
        return user.secrets().stream()
                .filter(isWanted)
                .map(secret -> Secret.text(secret.id()))
                .toList();
    }

    boolean isEmpty() {
        return kind == Kind.CHANGED
                && removedRights.isEmpty()
                && addedRights.isEmpty()
                && removedSecrets.isEmpty()
                && addedSecrets.isEmpty()
                && shortenedSecrets.isEmpty();
    }
}
