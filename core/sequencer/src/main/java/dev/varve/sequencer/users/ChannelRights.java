package dev.varve.sequencer.users;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.ScopedChannel;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Decides who may use a channel. A channel needs the same right as a key of its name, or as that key in a Redis
 * database. The two kinds of rights do not mix, or the user of a database would share all channels with all programs.
 * So each message has a {@linkplain #scope scope}, which says what has allowed it. A user with all keys receives the
 * messages of every scope.
 *
 * <p>Clients take the messages of two kinds of channels for the word of the server. No client may publish on Sentinel's
 * channels. A message in the form of a keyspace notification needs the right for the key that it names.
 */
public final class ChannelRights {

    private static final byte[] DATABASES = "@redis-db/".getBytes(ISO_8859_1);
    private static final byte[] NOTIFIED = "__key".getBytes(ISO_8859_1);
    private static final byte[] SENTINEL_HELLO = "__sentinel__:hello".getBytes(ISO_8859_1);

    /** The beginning of the keys of each database, by its number. */
    private static final List<byte[]> PREFIXES = IntStream.rangeClosed(0, ScopedChannel.DATABASE_MAX)
            .mapToObj(number -> key(String.valueOf(number), ""))
            .toList();

    private static final KeyRange ALL_KEYS = KeyRange.all();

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

    /** Returns whether a user may ask for the subscribers of a channel. The name of a channel can contain a key. */
    public static boolean mayRead(User user, byte[] channel) {
        byte[] key = keyInName(channel);
        return key == null ? mayUseName(user, Right.Kind.READ, channel) : user.may(Right.Kind.READ, key);
    }

    /**
     * Returns whether a user may learn that another one has subscribed to a name. That needs a right of the same scope,
     * or all keys.
     */
    public static boolean maySee(User user, User subscriber, byte[] name) {
        byte[] key = keyInName(name);
        if (key != null) {
            return user.may(Right.Kind.READ, key);
        }
        int databases = databases(subscriber, Right.Kind.READ, name);
        boolean isByName = databases == 0 || subscriber.may(Right.Kind.READ, name);
        return (isByName && user.may(Right.Kind.READ, name)) || readsIn(user, databases, name);
    }

    /** Returns the key of a channel {@code __keyspace@N__:KEY}, or null for another channel. */
    private static byte @Nullable [] keyInName(byte[] channel) {
        if (!startsWith(channel, NOTIFIED)) {
            return null;
        }
        Matcher parts = NOTIFICATION.matcher(new String(channel, ISO_8859_1));
        return parts.matches() && parts.group("kind").equals("space")
                ? key(parts.group("database"), parts.group("rest"))
                : null;
    }

    /** Returns whether a user may publish a message ({@code WRITE}), or receive it in any scope ({@code READ}). */
    public static boolean may(User user, Right.Kind kind, byte[] channel, byte[] message) {
        return startsWith(channel, NOTIFIED)
                ? user.may(kind, notifiedKey(channel, message))
                : !isOfSentinel(channel) && mayUseName(user, kind, channel);
    }

    /**
     * Returns the {@linkplain ScopedChannel scope} of a message that a user {@linkplain #may may} publish. If only
     * rights in databases allow it, that is the selected database; or all of them, if the selected one is not among
     * them.
     */
    public static int scope(User user, byte[] channel, int selected) {
        if (startsWith(channel, NOTIFIED) || user.may(Right.Kind.WRITE, channel)) {
            return ScopedChannel.BY_NAME;
        }
        int databases = databases(user, Right.Kind.WRITE, channel);
        return (databases & 1 << selected) == 0 ? databases : 1 << selected;
    }

    /** Returns whether a user receives a message that a client has published. */
    public static boolean receives(User user, byte[] channel, byte[] message, int scope) {
        if (scope == ScopedChannel.UNSCOPED || startsWith(channel, NOTIFIED)) {
            return may(user, Right.Kind.READ, channel, message);
        }
        return scope == ScopedChannel.BY_NAME ? user.may(Right.Kind.READ, channel) : readsIn(user, scope, channel);
    }

    /** Returns the beginning of a message on which its receivers can depend. No right has a longer prefix. */
    public static byte[] decidingPart(byte[] channel, byte[] message) {
        return Arrays.copyOf(
                message, startsWith(channel, NOTIFIED) ? Math.min(message.length, Character.MAX_VALUE) : 0);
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
        return key(
                parts.group("database"),
                isInChannel ? parts.group("rest") : new String(decidingPart(channel, message), ISO_8859_1));
    }

    private static byte[] key(String database, String name) {
        String prefix = database.equals("0") ? "" : new String(DATABASES, ISO_8859_1) + database + "/";
        return (prefix + name).getBytes(ISO_8859_1);
    }

    private static boolean mayUseName(User user, Right.Kind kind, byte[] channel) {
        return user.may(kind, channel) || databases(user, kind, channel) != 0;
    }

    /** Returns whether a user may read all keys, or a channel in one of a set of databases. */
    private static boolean readsIn(User user, int databases, byte[] channel) {
        return (databases(user, Right.Kind.READ, channel) & databases) != 0 || user.may(Right.Kind.READ, ALL_KEYS);
    }

    /** Returns the set of the databases in which a right of the user covers a channel. */
    private static int databases(User user, Right.Kind kind, byte[] channel) {
        int databases = 0;
        for (int i = 0; i < user.rights().size() && !user.disabled(); i++) {
            databases |= database(user.rights().get(i), kind, channel);
        }
        return databases;
    }

    /** Returns the bit of the database in which a right covers a channel, or 0. */
    private static int database(Right right, Right.Kind kind, byte[] channel) {
        byte[] prefix = right.prefix();
        if (!right.kind().includes(kind) || !startsWith(prefix, DATABASES)) {
            return 0;
        }
        for (int number = 1; number <= ScopedChannel.DATABASE_MAX; number++) {
            byte[] start = PREFIXES.get(number);
            if (startsWith(prefix, start)) {
                return startsWith(channel, Arrays.copyOfRange(prefix, start.length, prefix.length)) ? 1 << number : 0;
            }
        }
        return 0;
    }

    private static boolean startsWith(byte[] name, byte[] prefix) {
        return name.length >= prefix.length && Arrays.equals(name, 0, prefix.length, prefix, 0, prefix.length);
    }
}
