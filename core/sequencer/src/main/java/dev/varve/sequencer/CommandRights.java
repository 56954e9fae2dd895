package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Checks whether a user may send a command. Every key that the command names needs the right to write, those of its
 * conditions too. Keys that a transaction only reads or watches need the right to read, as in Redis. So do
 * those of a {@link Condition.Unchanged}, and of a command that has only conditions.
 */
public final class CommandRights {

    private static final int SHOWN_CHARACTERS_MAX = 200;

    /** Only a right for all keys covers it. */
    private static final byte[] EMPTY_PREFIX = {};

    private CommandRights() {}

    /**
     * Returns why a user may not send a command, or null.
     *
     * @param user null if the secret that the user has sent is not valid any more
     */
    public static @Nullable StoreException refusal(@Nullable User user, Command command) {
        if (user == null) {
            return unauthenticated();
        } else if (user.may(Right.Kind.WRITE, EMPTY_PREFIX)) { // The usual case needs no list of the keys.
            return null;
        }
        Right.Kind ofCondition = command.onFailure() == Command.OnFailure.ABORT && !command.onlyChecks()
                ? Right.Kind.WRITE
                : Right.Kind.READ;
        for (int i = 0; i < command.conditions().size(); i++) {
            Condition condition = command.conditions().get(i);
            Right.Kind needed = condition instanceof Condition.Unchanged ? Right.Kind.READ : ofCondition;
            KeyRange range = Command.rangeOf(condition);
            if (range != null && !user.may(needed, range)) {
                return notAllowed(user, "read all keys of the range from \"" + shown(condition.key()) + "\"");
            } else if (!user.may(needed, condition.key())) {
                return refusal(user, needed, condition.key());
            }
        }
        for (int i = 0; i < command.changes().mutations().size(); i++) {
            Mutation mutation = command.changes().mutations().get(i);
            if (mutation instanceof Mutation.OfKey change && !user.may(Right.Kind.WRITE, change.key())) {
                return refusal(user, Right.Kind.WRITE, change.key());
            }
        }
        List<KeyRange> ranges = command.ranges();
        for (int i = 0; i < ranges.size(); i++) {
            KeyRange range = ranges.get(i);
            if (!user.may(Right.Kind.WRITE, range)) {
                byte[] start = range.start();
                return notAllowed(user, start == null ? "write all keys" : "write \"" + shown(start) + "\"");
            }
        }
        for (int i = 0; i < command.operations().size(); i++) {
            Operation operation = command.operations().get(i);
            StoreException refusal = refusal(user, Right.Kind.WRITE, operation.changedKeys());
            refusal = refusal == null ? refusal(user, Right.Kind.READ, operation.keys()) : refusal;
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    private static @Nullable StoreException refusal(User user, Right.Kind needed, List<byte[]> keys) {
        for (int i = 0; i < keys.size(); i++) {
            byte[] key = keys.get(i);
            if (!user.may(needed, key)) {
                return refusal(user, needed, key);
            }
        }
        return null;
    }

    /** Returns why a user may not read or write a key, or null. */
    static @Nullable StoreException refusal(@Nullable User user, Right.Kind needed, byte[] key) {
        if (user == null) {
            return unauthenticated();
        }
        return user.may(needed, key)
                ? null
                : notAllowed(user, needed.name().toLowerCase(Locale.ROOT) + " \"" + shown(key) + "\"");
    }

    /**
     * Returns the {@linkplain ChannelRights#scope scope} of a user's message.
     *
     * @throws StoreException if the user may not publish it
     */
    static int scopeToPublish(@Nullable User user, byte[] channel, byte[] message, int database) {
        if (user == null) {
            throw unauthenticated();
        } else if (!ChannelRights.may(user, Right.Kind.WRITE, channel, message)) {
            throw notAllowed(user, "publish this message on the channel \"" + shown(channel) + "\"");
        }
        return ChannelRights.scope(user, channel, database);
    }

    /** Returns why a user may not administer the cluster, or null; see {@link #refusal(User, Command)}. */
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

    private static StoreException notAllowed(User user, String action) {
        return new StoreException(
                StoreException.Kind.NOT_ALLOWED,
                "user '" + user.name() + "' may not " + action + "; nothing was written");
    }

    /** Returns a key for a message. */
    public static String shown(byte[] key) {
        String text = new String(key, 0, Math.min(key.length, 4 * SHOWN_CHARACTERS_MAX + 4), StandardCharsets.UTF_8);
        return text.length() <= SHOWN_CHARACTERS_MAX ? text : text.substring(0, SHOWN_CHARACTERS_MAX) + "...";
    }
}
