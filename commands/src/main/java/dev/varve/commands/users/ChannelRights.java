package dev.varve.commands.users;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.Arrays;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Decides who may use a channel. A channel needs the same right as a key of its name. Channels ignore database numbers,
 * so a right on that key in any Redis database is enough.
 *
 * <p>Clients take the messages of two kinds of channels for the word of the server. No client may publish on Sentinel's
 * channels. A message in the form of a keyspace notification needs the right for the key that it names.
 */
public final class ChannelRights {

    private static final byte[] DATABASES = "@redis-db/".getBytes(ISO_8859_1);
    private static final byte[] NOTIFIED = "__key".getBytes(ISO_8859_1);
    private static final byte[] SENTINEL_HELLO = "__sentinel__:hello".getBytes(ISO_8859_1);

    private static final Pattern NOTIFICATION =
            Pattern.compile("__key(?<kind>space|event)@(?<database>0|[1-9][0-9]*)__:(?<rest>.*)", Pattern.DOTALL);

    /**
     * The events of Redis Sentinel, whose channels have a plus or minus sign before these names. Programs use other
     * names with a sign, such as telephone numbers.
     */
    private static final Set<String> SENTINEL_EVENTS = Set.of("""
            config-update-from convert-to-slave dup-sentinel elected-leader failover-abort-no-good-slave
            failover-abort-not-elected failover-abort-slave-timeout failover-detected failover-end
            failover-end-for-timeout failover-state-reconf-slaves failover-state-select-slave
            failover-state-send-slaveof-noone failover-state-wait-promotion fix-slave-config monitor new-epoch
            no-good-slave odown promoted-slave reboot replica-reconf-done reset-master role-change script-child
            script-error script-timeout sdown selected-slave sentinel sentinel-address-switch sentinel-address-update
            sentinel-invalid-addr set slave slave-reconf-done slave-reconf-inprog slave-reconf-sent
            slave-reconf-sent-be slave-reconf-sent-timeout switch-master tilt try-failover vote-for-leader
            """.split("\\s"));

    private ChannelRights() {}

    /** Returns whether only a node may send messages on a channel. */
    public static boolean isOfSentinel(byte[] channel) {
        return (channel.length > 0 && (channel[0] == '+' || channel[0] == '-'))
                ? SENTINEL_EVENTS.contains(new String(channel, 1, channel.length - 1, ISO_8859_1))
                : Arrays.equals(channel, SENTINEL_HELLO);
    }

    /** Returns whether a user may see that a channel has subscribers. The name of a channel can contain a key. */
    public static boolean mayRead(User user, byte[] channel) {
        if (startsWith(channel, NOTIFIED)) {
            Matcher parts = NOTIFICATION.matcher(new String(channel, ISO_8859_1));
            if (parts.matches() && parts.group("kind").equals("space")) {
                return user.may(Right.Kind.READ, key(parts.group("database"), parts.group("rest")));
            }
        }
        return mayUseName(user, Right.Kind.READ, channel);
    }

    /** Returns whether a user may publish a message ({@code WRITE}), or receive it from a client ({@code READ}). */
    public static boolean may(User user, Right.Kind kind, byte[] channel, byte[] message) {
        return startsWith(channel, NOTIFIED)
                ? user.may(kind, notifiedKey(channel, message))
                : !isOfSentinel(channel) && mayUseName(user, kind, channel);
    }

    /**
     * Returns the key that a message names. Patterns such as {@code __key*__:*} also match channels of other forms, so
     * such a channel stands for the key of its own name.
     */
    private static byte[] notifiedKey(byte[] channel, byte[] message) {
        Matcher parts = NOTIFICATION.matcher(new String(channel, ISO_8859_1));
        if (!parts.matches()) {
            return channel;
        }
        boolean isInChannel = parts.group("kind").equals("space");
        int length = Math.min(message.length, Character.MAX_VALUE); // No right has a longer prefix.
        return key(
                parts.group("database"),
                isInChannel ? parts.group("rest") : new String(message, 0, length, ISO_8859_1));
    }

    private static byte[] key(String database, String name) {
        String prefix = database.equals("0") ? "" : new String(DATABASES, ISO_8859_1) + database + "/";
        return (prefix + name).getBytes(ISO_8859_1);
    }

    private static boolean mayUseName(User user, Right.Kind kind, byte[] channel) {
        if (user.may(kind, channel)) {
            return true;
        }
        return !user.disabled() && user.rights().stream().anyMatch(right -> allowsInDatabase(right, kind, channel));
    }

    private static boolean allowsInDatabase(Right right, Right.Kind kind, byte[] channel) {
        byte[] prefix = right.prefix();
        if (!startsWith(prefix, DATABASES)) {
            return false;
        }
        int end = DATABASES.length;
        while (end < prefix.length && prefix[end] >= '0' && prefix[end] <= '9') {
            end++;
        }
        return end > DATABASES.length
                && end < prefix.length
                && prefix[end] == '/'
                && new Right(right.kind(), Arrays.copyOfRange(prefix, end + 1, prefix.length)).allows(kind, channel);
    }

    private static boolean startsWith(byte[] name, byte[] prefix) {
        return name.length >= prefix.length && Arrays.equals(name, 0, prefix.length, prefix, 0, prefix.length);
    }
}
