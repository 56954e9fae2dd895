package dev.varve.redisserver.waits;

import dev.varve.redis.Glob;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.sequencer.users.User;
import dev.varve.storage.KeyRange;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The channels and patterns that have subscribers on this node. Only the follower's thread changes them. Any thread may
 * read them.
 */
final class Topics {

    /** The beginning of the channels of keyspace notifications, and of the patterns that get the basic ones. */
    static final String NOTIFIED = "__key";

    /** The beginning of a channel whose notifications are about one key. */
    private static final Pattern KEYSPACE = Pattern.compile("__keyspace@(0|[1-9][0-9]?)__:(.*)", Pattern.DOTALL);

    /** A channel or a pattern. */
    static final class Topic {
        final SubscriptionKind kind;
        final String name;
        final byte[] bytes;

        /** The length of a pattern from its first wildcard on, at least 1; 0 for a channel. */
        final int weight;

        private final @Nullable Glob pattern;

        /** Immutable, because most topics have one user, for whom such a map is far smaller. */
        private volatile Map<String, Integer> users = Map.of();

        Topic(SubscriptionKind kind, String name) {
            this.kind = kind;
            this.name = name;
            this.bytes = Names.bytes(name);
            this.pattern = kind == SubscriptionKind.PATTERN ? new Glob(bytes) : null;
            this.weight = pattern == null ? 0 : Math.max(1, bytes.length - pattern.prefix().length);
        }

        boolean isPattern() {
            return pattern != null;
        }

        boolean isNotified() {
            return name.startsWith(NOTIFIED);
        }

        /** Returns the channels that this can match, and the keys of which it can get notifications. */
        List<KeyRange> keys() {
            byte[] start = pattern == null ? bytes : pattern.prefix();
            boolean matchesEvents = isNotified() || (pattern != null && NOTIFIED.startsWith(Names.of(start)));
            if (!matchesEvents || kind == SubscriptionKind.SHARD_CHANNEL) {
                return List.of(from(start));
            }
            Matcher parts = KEYSPACE.matcher(Names.of(start));
            if (!parts.matches() || Integer.parseInt(parts.group(1)) >= Database.COUNT) {
                return List.of(KeyRange.all());
            }
            Database database = Database.of(Integer.parseInt(parts.group(1)));
            return List.of(from(start), from(database.key(Names.bytes(parts.group(2)))));
        }

        private KeyRange from(byte[] start) {
            return pattern == null ? KeyRange.closed(start, start) : KeyRange.prefix(start);
        }

        /** Matches a channel with this pattern. The time is at most the weight times the length of the channel. */
        boolean matches(byte[] channel) {
            return Objects.requireNonNull(pattern).matches(channel);
        }

        /** The number of subscriptions of each user. */
        Map<String, Integer> users() {
            return users;
        }
    }

    private final Function<String, @Nullable User> users;
    private final Map<SubscriptionKind, Map<String, Topic>> byKind = new EnumMap<>(SubscriptionKind.class);

    /** @param users finds a user by its name */
    Topics(Function<String, @Nullable User> users) {
        this.users = users;
        for (SubscriptionKind kind : SubscriptionKind.values()) {
            byKind.put(kind, new ConcurrentHashMap<>());
        }
    }

    private Map<String, Topic> of(SubscriptionKind kind) {
        return Objects.requireNonNull(byKind.get(kind));
    }

    /** Returns the {@link Topic#keys} of all topics. */
    Stream<KeyRange> keys() {
        return byKind.values().stream()
                .flatMap(topics -> topics.values().stream())
                .flatMap(topic -> topic.keys().stream());
    }

    Collection<Topic> all(SubscriptionKind kind) {
        return of(kind).values();
    }

    @Nullable
    Topic find(SubscriptionKind kind, String name) {
        return of(kind).get(name);
    }

    /** Counts a new subscription. */
    Topic add(String user, SubscriptionKind kind, String name) {
        Topic topic = of(kind).computeIfAbsent(name, absent -> new Topic(kind, name));
        count(user, topic, 1);
        return topic;
    }

    /** Counts the end of a subscription. */
    void remove(String user, Topic topic) {
        count(user, topic, -1);
        if (topic.users.isEmpty()) {
            of(topic.kind).remove(topic.name);
        }
    }

    private static void count(String user, Topic topic, int sign) {
        Map<String, Integer> users = new HashMap<>(topic.users);
        users.merge(user, sign, (count, more) -> count + more == 0 ? null : count + more);
        topic.users = Map.copyOf(users);
    }

    /** Returns whether the user with a name receives a published message. */
    boolean receives(String name, byte[] channel, byte[] payload, int scope) {
        User user = user(name);
        return user != null && ChannelRights.receives(user, channel, payload, scope);
    }

    /** Returns a user with the rights that this node knows, or null. */
    @Nullable
    User user(String name) {
        return users.apply(name);
    }
}
