package dev.varve.service.waits;

import dev.varve.commands.users.ChannelRights;
import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import dev.varve.redis.Database;
import dev.varve.redis.Publishing;
import dev.varve.service.waits.Feed.Event;
import dev.varve.service.waits.Topics.Topic;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.Collection;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Turns the log into events for the feeds that they may concern. It matches no pattern, and passes over the feeds whose
 * user may not read the channel or the key. Used only on the follower's thread.
 */
final class EventRouter implements WriteVisitor {

    /** The memory of an event besides its arrays. */
    private static final int EVENT_BYTES = 128;

    private final Topics topics;
    private final int databases;
    private final Collection<Feed> feeds;
    private final LongSupplier revision;
    private final BiConsumer<Feed, Event> sink;

    /**
     * @param databases the number of Redis databases, by which notifications name keys
     * @param revision returns the revision of the write that is being visited
     */
    EventRouter(
            Topics topics, int databases, Collection<Feed> feeds, LongSupplier revision, BiConsumer<Feed, Event> sink) {
        this.topics = topics;
        this.databases = databases;
        this.feeds = feeds;
        this.revision = revision;
        this.sink = sink;
    }

    @Override
    public void message(byte[] channel, boolean sharded, Supplier<byte[]> payload) {
        Topic exact =
                topics.find(sharded ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL, Names.of(channel));
        if (exact == null && (sharded || topics.all(SubscriptionKind.PATTERN).isEmpty())) {
            return;
        }
        byte[] bytes = payload.get();
        List<Message> messages = List.of(Message.published(channel, bytes, sharded));
        Event event = new Event(revision.getAsLong(), EVENT_BYTES + channel.length + bytes.length, () -> messages);
        for (Feed feed : feeds) {
            boolean wanted = feed.has(exact) || (!sharded && feed.weight() > 0);
            if (wanted && (feed.hasOtherUsers || mayRead(topics, feed, channel, bytes))) {
                sink.accept(feed, event);
            }
        }
    }

    /** Returns whether the user of a feed may receive a message. Any thread may call it. */
    static boolean mayRead(Topics topics, Feed feed, byte[] channel, byte[] payload) {
        User user = topics.user(feed.tenant.user());
        return user != null && ChannelRights.may(user, Right.Kind.READ, channel, payload);
    }

    @Override
    public void delete(byte[] key, boolean expired) {
        Event event = null;
        for (Feed feed : feeds) {
            if (feed.wantsNotifications() && (feed.hasOtherUsers || mayRead(feed, key))) {
                event = event == null
                        ? new Event(revision.getAsLong(), EVENT_BYTES + key.length, () -> notifications(key, expired))
                        : event;
                sink.accept(feed, event);
            }
        }
    }

    private boolean mayRead(Feed feed, byte[] key) {
        User user = topics.user(feed.tenant.user());
        return user != null && user.may(Right.Kind.READ, key);
    }

    private List<Message> notifications(byte[] key, boolean expired) {
        Database database = Database.ofKey(key, databases);
        byte[] name = database.name(key);
        String event = expired ? "expired" : "del";
        byte[] keyspace = Names.bytes("__keyspace@" + database.number() + "__:" + Names.of(name));
        byte[] keyevent = Names.bytes("__keyevent@" + database.number() + "__:" + event);
        return Stream.of(
                        Message.notification(keyspace, Names.bytes(event), key),
                        Message.notification(keyevent, name, key))
                .filter(message -> message.channel().length <= Publishing.CHANNEL_BYTES_MAX)
                .toList();
    }

    @Override
    public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {}

    @Override
    public void deleteRange(KeyRange range) {}
}
