package dev.varve.redisserver.waits;

import dev.varve.redis.Publishing;
import dev.varve.redisserver.waits.Feed.Event;
import dev.varve.redisserver.waits.Topics.Topic;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.LazyBytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Turns the log into events for the feeds that they may concern. It matches no pattern, and passes over the feeds whose
 * user may not read the channel or the key. It loads a message only with the memory for it. Used only on the follower's
 * thread.
 */
final class EventRouter implements WriteVisitor {

    /** The memory of an event besides its arrays. */
    private static final int EVENT_BYTES = 128;

    // The events for which deletes stand, as a write would list them.
    private static final byte[] DEL = Names.bytes((char) EventSetting.BASIC + KeyEvent.DEL.text());
    private static final byte[] EXPIRED = Names.bytes((char) EventSetting.BASIC + KeyEvent.EXPIRED.text());

    private static final byte[] NOTHING = {};

    private final Topics topics;
    private final EventMemory memory;
    private final int databases;
    private final Collection<Feed> feeds;
    private final LongSupplier revision;
    private final BiConsumer<Feed, @Nullable Event> sink;

    /**
     * @param databases the number of Redis databases, by which notifications name keys
     * @param revision returns the revision of the write that is being visited
     * @param sink receives null in place of an event for which there is no memory
     */
    EventRouter(
            Topics topics,
            EventMemory memory,
            int databases,
            Collection<Feed> feeds,
            LongSupplier revision,
            BiConsumer<Feed, @Nullable Event> sink) {
        this.topics = topics;
        this.memory = memory;
        this.databases = databases;
        this.feeds = feeds;
        this.revision = revision;
        this.sink = sink;
    }

    @Override
    public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> payload) {
        String name = Names.of(channel);
        Topic exact = topics.find(sharded ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL, name);
        if (exact == null && (sharded || topics.all(SubscriptionKind.PATTERN).isEmpty())) {
            return;
        }
        boolean namesKey = name.startsWith(Topics.NOTIFIED); // The right then depends on the payload.
        byte[] bytes = NOTHING;
        Event event = null;
        for (Feed feed : feeds) {
            boolean wanted = feed.has(exact) || (!sharded && feed.weight() > 0);
            if (!wanted
                    || !(namesKey
                            || feed.hasOtherUsers
                            || topics.receives(feed.tenant.user(), channel, NOTHING, scope))) {
                continue;
            } else if (event == null
                    && memory.tryTake(EVENT_BYTES + channel.length + Allocator.sizeOf(LazyBytes.lengthOf(payload)))) {
                bytes = payload.get();
                event = published(channel, bytes, sharded, scope);
            }
            if (event == null
                    || !namesKey
                    || feed.hasOtherUsers
                    || topics.receives(feed.tenant.user(), channel, bytes, scope)) {
                sink.accept(feed, event);
            }
        }
    }

    private Event published(byte[] channel, byte[] payload, boolean sharded, int scope) {
        List<Message> messages = List.of(Message.published(channel, payload, sharded, scope, memory.charge()));
        int bytes = EVENT_BYTES + channel.length + payload.length;
        return new Event(revision.getAsLong(), bytes, memory.charge(), () -> messages);
    }

    @Override
    public void delete(byte[] key, boolean expired) {
        event(key, expired ? () -> EXPIRED : () -> DEL);
    }

    @Override
    public void listedDelete(byte[] key, boolean expired) {}

    @Override
    public void event(byte[] key, Supplier<byte[]> encoded) {
        byte[] bytes = encoded.get();
        boolean isOnlyBasic = bytes[0] == EventSetting.BASIC;
        Event event = null;
        for (Feed feed : feeds) {
            boolean wanted = feed.wantsNotifications() || (!isOnlyBasic && feed.weight() > 0);
            if (wanted && (feed.hasOtherUsers || mayRead(feed, key))) {
                int size = EVENT_BYTES + key.length;
                if (event == null && memory.tryTake(size)) {
                    event = new Event(revision.getAsLong(), size, memory.charge(), () -> notifications(key, bytes));
                }
                sink.accept(feed, event);
            }
        }
    }

    private boolean mayRead(Feed feed, byte[] key) {
        User user = topics.user(feed.tenant.user());
        return user != null && user.may(Right.Kind.READ, key);
    }

    private List<Message> notifications(byte[] key, byte[] encoded) {
        Database database = Database.ofKey(key, databases);
        byte[] name = database.name(key);
        byte[] event = Arrays.copyOfRange(encoded, 1, encoded.length);
        List<Message> messages = new ArrayList<>(2);
        for (int kind : new int[] {EventSetting.KEYSPACE, EventSetting.KEYEVENT}) {
            boolean byKey = kind == EventSetting.KEYSPACE;
            byte[] channel = Names.bytes((byKey ? "__keyspace@" : "__keyevent@") + database.number() + "__:"
                    + Names.of(byKey ? name : event));
            if ((encoded[0] & (kind | EventSetting.BASIC)) != 0 && channel.length <= Publishing.CHANNEL_BYTES_MAX) {
                messages.add(Message.notification(channel, byKey ? event : name, key, (encoded[0] & kind) == 0));
            }
        }
        return messages;
    }

    @Override
    public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {}

    @Override
    public void deleteRange(KeyRange range) {}
}
