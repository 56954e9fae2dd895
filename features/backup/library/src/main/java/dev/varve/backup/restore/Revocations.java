package dev.varve.backup.restore;

import static java.util.Objects.requireNonNull;

import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.Secret;
import dev.varve.sequencer.users.User;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Takes from the users of a moment what later states of the users no longer have. Later additions are left out, since
 * they may be what the restore undoes. The exceptions replace something that was taken away:
 *
 * <ul>
 *   <li>A user who lost a secret gets the secrets that were added later.
 *   <li>If {@code anonymous} lost rights, the later users get their secrets, and their part of its rights.
 *   <li>If no administrator is left, the later ones are added.
 * </ul>
 *
 * <p>Invariant: a secret that one later state has removed never returns. All maps are by name, with {@code anonymous}.
 */
final class Revocations {

    private final SortedMap<String, User> users;
    private final long nowMicros;
    private final Set<Long> removedSecrets = new HashSet<>();

    private Revocations(SortedMap<String, User> then, long nowMicros) {
        this.users = new TreeMap<>(then);
        this.nowMicros = nowMicros;
    }

    /**
     * Returns the users of the restored store.
     *
     * @param later oldest first
     * @param nowMicros the cluster time, by which secrets expire
     */
    static SortedMap<String, User> apply(
            SortedMap<String, User> then, List<SortedMap<String, User>> later, long nowMicros) {
        Revocations revocations = new Revocations(then, nowMicros);
        later.forEach(revocations::narrowTo);
        if (!later.isEmpty() && !hasAdministrator(revocations.users, nowMicros)) {
            revocations.addAdministrators(later.getLast());
            revocations.keepAdministrator(then);
        }
        return revocations.users;
    }

    static boolean hasAdministrator(Map<String, User> users, long nowMicros) {
        return users.values().stream().anyMatch(user -> user.administers(nowMicros));
    }

    private void narrowTo(SortedMap<String, User> later) {
        User anonymous = requireNonNull(users.get(User.ANONYMOUS));
        User laterAnonymous = requireNonNull(later.get(User.ANONYMOUS));
        boolean wasClosed = !anonymous.disabled()
                && anonymous.rights().stream().anyMatch(right -> !laterAnonymous.may(right.kind(), right.prefix()));
        List<Right> formerlyOpen = wasClosed ? anonymous.rights() : List.of();
        for (User user : users.values()) {
            User successor = later.get(user.name());
            user.secrets().stream()
                    .filter(secret -> successor == null || successor.secret(secret.id()) == null)
                    .forEach(secret -> removedSecrets.add(secret.id()));
        }
        users.keySet().retainAll(later.keySet());
        for (User successor : later.values()) {
            User user = users.get(successor.name());
            boolean inherits = !intersection(formerlyOpen, successor.rights()).isEmpty();
            if (user != null || inherits) {
                List<Right> earlier = user == null ? List.of() : user.rights();
                List<Right> allowed = Stream.concat(
                                earlier.stream(), formerlyOpen.stream().filter(right -> !covers(earlier, right)))
                        .toList();
                users.put(
                        successor.name(),
                        new User(
                                successor.name(),
                                successor.disabled() || (user != null && user.disabled()),
                                intersection(allowed, successor.rights()),
                                secrets(user, successor, inherits),
                                0));
            }
        }
    }

    private static List<Right> intersection(List<Right> earlier, List<Right> later) {
        Set<Right> unchanged = new HashSet<>(later);
        return earlier.stream()
                .flatMap(right -> unchanged.contains(right) || covers(later, right)
                        ? Stream.of(right)
                        : later.stream().map(right::intersection).filter(Objects::nonNull))
                .distinct()
                .toList();
    }

    private static boolean covers(List<Right> rights, Right right) {
        return rights.stream().anyMatch(other -> right.equals(right.intersection(other)));
    }

    /** @param all true to take the added secrets even if they replace none */
    private List<Secret> secrets(@Nullable User user, User successor, boolean all) {
        List<Secret> earlier = user == null ? List.of() : user.secrets();
        boolean replaces = all
                || earlier.stream()
                        .map(secret -> successor.secret(secret.id()))
                        .anyMatch(secret -> secret == null || secret.isExpired(nowMicros));
        return successor.secrets().stream()
                .filter(secret -> !removedSecrets.contains(secret.id()))
                .flatMap(secret -> {
                    Secret before = user == null ? null : user.secret(secret.id());
                    return before == null
                            ? Stream.ofNullable(replaces ? secret : null)
                            : Stream.of(expiresBefore(secret, before) ? secret : before);
                })
                .toList();
    }

    static boolean expiresBefore(Secret secret, Secret other) {
        return secret.expiresMicros() != 0
                && (other.expiresMicros() == 0 || secret.expiresMicros() < other.expiresMicros());
    }

    private void addAdministrators(SortedMap<String, User> last) {
        for (User admin : last.values()) {
            if (!admin.isAnonymous() && admin.has(Right.Kind.ADMIN)) {
                List<Secret> secrets = secrets(users.get(admin.name()), admin, true);
                users.put(admin.name(), new User(admin.name(), false, admin.rights(), secrets, 0));
            }
        }
    }

    /**
     * Undoes the forced removal of the last administrator, but not that of her secrets. If the moment had several, it
     * is unknown who was the last one, so the one who is kept has no secret.
     */
    private void keepAdministrator(SortedMap<String, User> then) {
        List<User> admins = then.values().stream()
                .filter(user -> !user.isAnonymous() && user.has(Right.Kind.ADMIN))
                .toList();
        if (admins.isEmpty() || users.values().stream().anyMatch(user -> user.has(Right.Kind.ADMIN))) {
            return;
        }
        User admin = admins.stream()
                .filter(user -> !users.containsKey(user.name()))
                .findFirst()
                .orElse(admins.getFirst());
        User left = users.get(admin.name());
        List<Secret> secrets = left != null && !left.disabled() && admins.size() == 1 ? left.secrets() : List.of();
        users.put(admin.name(), new User(admin.name(), false, admin.rights(), secrets, 0));
    }
}
