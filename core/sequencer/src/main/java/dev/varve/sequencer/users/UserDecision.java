package dev.varve.sequencer.users;

import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.quotas.QuotaChange;
import dev.varve.sequencer.users.SettingChange.Guard;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * What a change of a user means for the rows, given all users before it.
 *
 * @param refusal why the change is refused; null if it is made
 * @param message the refusal in words; empty if there is none
 * @param rows the users whose rows are written
 * @param removed the user whose row is deleted, or null
 * @param others adds the changed rows of libraries, quotas or settings; or null
 */
@SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
public record UserDecision(
        @Nullable Refusal refusal,
        String message,
        List<User> rows,
        @Nullable String removed,
        @Nullable UnaryOperator<FrameEncoder> others) {

    private static final byte[] NOTHING = {};

    /** Why a change is refused. The numbers are sent between nodes and never change. */
    public enum Refusal {
        /** There is no such user. */
        NO_SUCH_USER(1),
        /** The condition of the change does not hold. */
        CONDITION_FAILED(2),
        /** Nobody could administer the cluster afterwards. */
        LAST_ADMIN(3),
        /** The change is not valid. */
        INVALID(4);

        private final int number;

        Refusal(int number) {
            this.number = number;
        }

        /** Returns the number that stands for this refusal in messages. */
        public int number() {
            return number;
        }

        /** Returns the refusal with this number; {@link #INVALID} for one of a later version. */
        public static Refusal of(int number) {
            for (Refusal each : values()) {
                if (each.number == number) {
                    return each;
                }
            }
            return INVALID;
        }
    }

    private static UserDecision write(User... rows) {
        return new UserDecision(null, "", List.of(rows), null, null);
    }

    private static UserDecision refuse(Refusal refusal, String message) {
        return new UserDecision(refusal, message, List.of(), null, null);
    }

    /**
     * Decides a change.
     *
     * @param nowMicros the cluster time
     */
    public static UserDecision of(SettingChange change, UserTable table, long nowMicros) {
        User present = table.get(change.name());
        boolean isOfUser = !(change instanceof SettingChange.OfLibraries
                || change instanceof SettingChange.OfEvents
                || change instanceof SettingChange.OfQuota);
        if (isOfUser && !User.isName(change.name())) {
            return refuse(
                    Refusal.INVALID, "the name of a user has 1 to 64 characters of a to z, 0 to 9, '.', '_' and '-'");
        }
        return switch (change) {
            case SettingChange.Put put -> put(put, present, table, nowMicros);
            case SettingChange.OfLibraries(LibraryChange libraries) -> {
                String refusal = libraries.refusal(table.libraries());
                yield refusal == null
                        ? new UserDecision(null, "", List.of(), null, libraries::addTo)
                        : refuse(Refusal.INVALID, refusal);
            }
            case SettingChange.OfQuota(QuotaChange quota) -> {
                String refusal = quota.refusal(table.quotas());
                yield refusal == null
                        ? new UserDecision(null, "", List.of(), null, frames -> quota.addTo(frames, table.quotas()))
                        : refuse(Refusal.INVALID, refusal);
            }
            case SettingChange.OfEvents(EventSetting setting) ->
                new UserDecision(null, "", List.of(), null, setting::addTo);
            case SettingChange.Found found -> found(found, table, nowMicros);
            case SettingChange.Remove _, SettingChange.AddSecret _, SettingChange.RemoveSecret _ ->
                present == null
                        ? refuse(Refusal.NO_SUCH_USER, "there is no user '" + change.name() + "'")
                        : ofPresent(change, present, table, nowMicros);
        };
    }

    private static UserDecision put(SettingChange.Put put, @Nullable User present, UserTable table, long nowMicros) {
        boolean holds = put.condition() == SettingChange.Put.ALWAYS
                || (put.condition() == SettingChange.Put.ABSENT
                        ? present == null
                        : present != null && present.revision() == put.condition());
        if (!holds) {
            return refuse(
                    Refusal.CONDITION_FAILED,
                    present == null
                            ? "there is no user '" + put.name() + "'"
                            : "user '" + put.name() + "' exists, and was changed since it was read");
        }
        if (put.rights().size() > User.RIGHTS_MAX) {
            return refuse(Refusal.INVALID, "a user can have " + User.RIGHTS_MAX + " rights at most");
        }
        if (present == null && table.all().size() >= UserTable.USERS_MAX) {
            return refuse(Refusal.INVALID, "there are " + UserTable.USERS_MAX + " users, which is the limit");
        }
        User changed =
                new User(put.name(), put.disabled(), put.rights(), present == null ? List.of() : present.secrets(), 0);
        return locksOut(put.guard(), present, changed, table, nowMicros) ? lastAdmin() : write(changed);
    }

    private static UserDecision ofPresent(SettingChange change, User present, UserTable table, long nowMicros) {
        List<Secret> secrets = new ArrayList<>(present.secrets());
        switch (change) {
            case SettingChange.Remove remove -> {
                if (present.isAnonymous()) {
                    return refuse(Refusal.INVALID, "'anonymous' cannot be removed; take its rights, or disable it");
                }
                return locksOut(remove.guard(), present, null, table, nowMicros)
                        ? lastAdmin()
                        : new UserDecision(null, "", List.of(), present.name(), null);
            }
            case SettingChange.AddSecret add -> {
                if (present.isAnonymous()) {
                    return refuse(Refusal.INVALID, "'anonymous' has no secrets");
                }
                if (secrets.size() >= User.SECRETS_MAX) {
                    return refuse(
                            Refusal.INVALID,
                            "user '" + present.name() + "' has " + User.SECRETS_MAX
                                    + " secrets, which is the limit; remove one first");
                }
                long expires = add.lifetimeMicros() == 0 ? 0 : nowMicros + add.lifetimeMicros();
                secrets.add(new Secret(add.id(), add.hash(), nowMicros, expires));
            }
            case SettingChange.RemoveSecret remove -> {
                if (!secrets.removeIf(secret -> secret.id() == remove.id())) {
                    return refuse(Refusal.NO_SUCH_USER, "user '" + present.name() + "' has no secret with this id");
                }
                if (locksOut(remove.guard(), present, withSecrets(present, secrets), table, nowMicros)) {
                    return lastAdmin();
                }
            }
            case SettingChange.Put _,
                    SettingChange.Found _,
                    SettingChange.OfLibraries _,
                    SettingChange.OfEvents _,
                    SettingChange.OfQuota _ -> throw new IllegalStateException("decided elsewhere");
        }
        return write(withSecrets(present, secrets));
    }

    private static User withSecrets(User user, List<Secret> secrets) {
        return new User(user.name(), user.disabled(), user.rights(), secrets, 0);
    }

    private static UserDecision found(SettingChange.Found found, UserTable table, long nowMicros) {
        if (!table.isEmpty()) {
            return refuse(Refusal.CONDITION_FAILED, "there are users already");
        }
        return write(
                new User(
                        found.name(),
                        false,
                        List.of(Right.ALL),
                        List.of(new Secret(found.id(), found.hash(), nowMicros, 0)),
                        0),
                new User(User.ANONYMOUS, false, List.of(), List.of(), 0));
    }

    /** Returns whether a user is the only one who can administer the cluster, and could not any more. */
    private static boolean locksOut(
            Guard guard, @Nullable User present, @Nullable User changed, UserTable table, long nowMicros) {
        return guard != Guard.NONE
                && present != null
                && present.administers(nowMicros)
                && (changed == null || !changed.administers(nowMicros))
                && table.all().stream()
                        .filter(other -> guard == Guard.ANY_ADMIN || !other.isAnonymous())
                        .noneMatch(other -> !other.name().equals(present.name()) && other.administers(nowMicros));
    }

    private static UserDecision lastAdmin() {
        return refuse(
                Refusal.LAST_ADMIN,
                "no user would have the right admin and a valid secret, so nobody could administer the cluster");
    }

    /**
     * Returns the outcome once the change is made.
     *
     * @param revision the revision of the change
     */
    public UserOutcome madeAt(long revision) {
        User changed = rows.isEmpty() ? null : rows.getFirst();
        return UserOutcome.changed(
                revision,
                changed == null
                        ? null
                        : new User(changed.name(), changed.disabled(), changed.rights(), changed.secrets(), revision));
    }

    /** Adds the rows to the frames of a client write; see {@link dev.varve.sequencer.SystemRows}. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        for (User user : rows) {
            frames.add(
                    FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, UserRow.key(user.name()), UserRow.encode(user));
        }
        if (removed != null) {
            frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, UserRow.key(removed), NOTHING);
        }
        return others == null ? frames : others.apply(frames);
    }
}
