package dev.varve.commands;

import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import java.nio.charset.StandardCharsets;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a user may send a command. Every key that the command names needs the right to write, those of its
 * conditions too. Keys that a transaction only reads or watches need the right to read, as in Redis.
 */
public final class CommandRights {

    private static final int SHOWN_CHARACTERS_MAX = 200;

    private CommandRights() {}

    /**
     * Returns why a user may not send a command, or null.
     *
     * @param user null if the secret that the user has sent is not valid any more
     */
    public static @Nullable StoreException refusal(@Nullable User user, Command command) {
        if (user == null) {
            return unauthenticated();
        }
        Right.Kind ofCondition = command.transaction() == null ? Right.Kind.WRITE : Right.Kind.READ;
        for (Condition condition : command.conditions()) {
            if (!user.may(ofCondition, condition.key())) {
                return refusal(user, ofCondition, condition.key());
            }
        }
        for (Mutation mutation : command.effects().mutations()) {
            switch (mutation) {
                case Mutation.OfKey change -> {
                    if (!user.may(Right.Kind.WRITE, change.key())) {
                        return refusal(user, Right.Kind.WRITE, change.key());
                    }
                }
                case Mutation.DeleteRange delete -> {
                    if (!user.may(Right.Kind.WRITE, delete.range())) {
                        byte[] start = delete.range().start();
                        return start == null
                                ? new StoreException(
                                        StoreException.Kind.NOT_ALLOWED,
                                        "user '" + user.name() + "' may not write all keys; nothing was written")
                                : refusal(user, Right.Kind.WRITE, start);
                    }
                }
            }
        }
        for (ComputedChange change : command.computed()) {
            boolean onlyReads = change instanceof ComputedChange.Involved involved && !involved.writes();
            Right.Kind needed = onlyReads ? Right.Kind.READ : Right.Kind.WRITE;
            if (!user.may(needed, change.key())) {
                return refusal(user, needed, change.key());
            }
        }
        return null;
    }

    /** Returns why a user may not administer the cluster, or null; see {@link #refusal}. */
    public static @Nullable StoreException administration(@Nullable User user) {
        if (user == null) {
            return unauthenticated();
        }
        return user.has(Right.Kind.ADMIN)
                ? null
                : new StoreException(
                        StoreException.Kind.NOT_ALLOWED,
                        "user '" + user.name() + "' does not have the right admin; nothing was changed");
    }

    private static StoreException unauthenticated() {
        return new StoreException(
                StoreException.Kind.UNAUTHENTICATED,
                "the user or the secret was removed, or the secret has expired; nothing was changed");
    }

    private static StoreException refusal(User user, Right.Kind needed, byte[] key) {
        return new StoreException(
                StoreException.Kind.NOT_ALLOWED,
                "user '" + user.name() + "' may not " + needed.name().toLowerCase(Locale.ROOT) + " \"" + shown(key)
                        + "\"; nothing was written");
    }

    /** Returns a key for a message. */
    public static String shown(byte[] key) {
        String text = new String(key, StandardCharsets.UTF_8);
        return text.length() <= SHOWN_CHARACTERS_MAX ? text : text.substring(0, SHOWN_CHARACTERS_MAX) + "...";
    }
}
