package dev.varve.service.waits;

import dev.varve.commands.users.ChannelRights;
import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import dev.varve.redis.Audience;
import dev.varve.redis.Glob;
import dev.varve.service.ServiceException;
import java.util.Collection;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The channels and patterns that have subscribers on this node. Only the follower's thread changes them and reads their
 * subscribers. Any thread may read their names and counts.
 */
final class Topics implements Audience {

    /** The beginning of the channels and patterns that get keyspace notifications. */
    static final String NOTIFIED = "__key";

    /**
     * The limit for the sum of the patterns' weights. The time to match a channel is at most this sum times the length
     * of the channel. A user may take only as much as then remains free, so at most half.
     */
    static final int WEIGHT_MAX = 64 << 10;

    /** So many comparisons of bytes count as one step of a command. */
    private static final int STEP_BYTES = 64;

    /** A channel or a pattern, with its subscribers. */
    static final class Topic {
        final String name;
        final byte[] bytes;

        /** Each with the user who has subscribed. */
        final Map<Subscriber, String> subscribers = new LinkedHashMap<>(2);

        /** The number of subscriptions of each user; empty unless this is a pattern. Any thread may read it. */
        final Map<String, Integer> users;

        private final @Nullable Glob pattern;
        private volatile int count;

        private Topic(SubscriptionKind kind, String name) {
            this.name = name;
            this.bytes = Names.bytes(name);
            this.pattern = kind == SubscriptionKind.PATTERN ? new Glob(bytes) : null;
            this.users = pattern == null ? Map.of() : new ConcurrentHashMap<>(2);
        }

        boolean isPattern() {
            return pattern != null;
        }

        int count() {
            return count;
        }

        /** The length of a pattern from its first wildcard on, at least 1; 0 for a channel. */
        private int weight() {
            return pattern == null ? 0 : Math.max(1, bytes.length - pattern.prefix().length);
        }
    }

    /** The different patterns of one user. */
    private static final class Share {

        /** The number of the user's subscriptions of each pattern. */
        final Map<String, Integer> patterns = new HashMap<>();

        int weight;
    }

    private final Function<String, @Nullable User> users;
    private final Map<String, Share> shares = new HashMap<>();
    private final Map<SubscriptionKind, Map<String, Topic>> byKind = new EnumMap<>(SubscriptionKind.class);
    private volatile int weight;
    private int notified;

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

    Collection<Topic> all(SubscriptionKind kind) {
        return of(kind).values();
    }

    @Nullable
    Topic find(SubscriptionKind kind, String name) {
        return of(kind).get(name);
    }

    /**
     * Checks that subscriptions can be added.
     *
     * @throws ServiceException if the user would have too many patterns
     */
    void requireRoom(String user, SubscriptionKind kind, Collection<String> names) {
        Share share = shares.getOrDefault(user, new Share());
        long own = share.weight;
        long all = weight;
        for (String name : names) {
            if (kind == SubscriptionKind.PATTERN && !share.patterns.containsKey(name)) {
                int added = new Topic(kind, name).weight();
                own += added;
                all += find(kind, name) == null ? added : 0;
            }
        }
        long limit = (WEIGHT_MAX - (all - own)) / 2;
        if (own > limit && own > share.weight) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE,
                    "the patterns of this user on this node would have " + own
                            + " bytes from their first wildcard on, the limit is " + limit
                            + ". Subscribe to channels, or use fewer or shorter patterns");
        }
    }

    /** Adds a subscription that does not exist yet. */
    Topic add(String user, SubscriptionKind kind, String name, Subscriber subscriber) {
        Topic topic = of(kind).computeIfAbsent(name, absent -> new Topic(kind, name));
        topic.subscribers.put(subscriber, user);
        charge(user, topic, 1);
        topic.count = topic.subscribers.size();
        if (topic.count == 1) {
            account(topic, 1);
        }
        return topic;
    }

    /** Ends a subscription, and returns the user who has added it. */
    String remove(SubscriptionKind kind, Topic topic, Subscriber subscriber) {
        String user = Objects.requireNonNull(topic.subscribers.remove(subscriber));
        charge(user, topic, -1);
        topic.count = topic.subscribers.size();
        if (topic.count == 0) {
            of(kind).remove(topic.name);
            account(topic, -1);
        }
        return user;
    }

    /** Counts a subscription that a user adds, by 1, or ends, by -1. */
    private void charge(String user, Topic topic, int sign) {
        if (!topic.isPattern()) {
            return;
        }
        topic.users.merge(user, sign, (count, more) -> count + more == 0 ? null : count + more);
        Share share = shares.computeIfAbsent(user, absent -> new Share());
        int before = share.patterns.size();
        share.patterns.merge(topic.name, sign, (count, more) -> count + more == 0 ? null : count + more);
        share.weight += (share.patterns.size() - before) * topic.weight();
        if (share.patterns.isEmpty()) {
            shares.remove(user);
        }
    }

    private void account(Topic topic, int sign) {
        int before = weight;
        weight = before + sign * topic.weight();
        notified += topic.name.startsWith(NOTIFIED) ? sign : 0;
    }

    /** Returns whether anybody can get keyspace notifications. */
    boolean wantNotifications() {
        return notified > 0;
    }

    /** Visits the topics that match a channel: first the channel itself, then the patterns. */
    void forEachMatch(byte[] channel, boolean sharded, Consumer<Topic> visitor) {
        Topic exact = find(sharded ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL, Names.of(channel));
        if (exact != null) {
            visitor.accept(exact);
        }
        if (!sharded && weight > 0) {
            for (Topic topic : all(SubscriptionKind.PATTERN)) {
                if (Objects.requireNonNull(topic.pattern).matches(channel)) {
                    visitor.accept(topic);
                }
            }
        }
    }

    @Override
    public long receivers(byte[] channel, byte[] message, boolean sharded, IntConsumer spend) {
        spend.accept(sharded ? 1 : 1 + weight * (1 + channel.length / STEP_BYTES));
        long[] sum = {0};
        forEachMatch(
                channel,
                sharded,
                topic -> sum[0] += topic.isPattern() ? receivers(topic, channel, message) : topic.count);
        return sum[0];
    }

    /** Leaves out the users who do not get the message, since a publisher could otherwise spell their patterns. */
    private int receivers(Topic pattern, byte[] channel, byte[] message) {
        int sum = 0;
        for (Map.Entry<String, Integer> subscribed : pattern.users.entrySet()) {
            User user = user(subscribed.getKey());
            if (user != null && ChannelRights.may(user, Right.Kind.READ, channel, message)) {
                sum += subscribed.getValue();
            }
        }
        return sum;
    }

    /** Returns a user with the rights that this node knows, or null. */
    @Nullable
    User user(String name) {
        return users.apply(name);
    }
}
