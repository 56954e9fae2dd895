package dev.varve.service.waits;

import dev.varve.commands.users.ChannelRights;
import dev.varve.redis.Audience;
import dev.varve.redis.Database;
import dev.varve.redis.Publishing;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.waits.Topics.Topic;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The subscribers of a node. Messages and keyspace notifications come from the applied log, so the subscribers of all
 * nodes see one order. A subscriber gets every message from its confirmation on, or is disconnected.
 */
public final class Channels implements AutoCloseable {

    /** The memory of a subscription besides its name. */
    private static final int SUBSCRIPTION_BYTES = 384;

    private static final int CONFIRMATION_BYTES = 48;

    private final WaitingMemory memory;
    private final int databases;
    private final LogFollower follower;
    private final Deliveries deliveries;
    private final Topics topics;

    /** The clients that have a subscription. Belongs to the follower's thread. */
    private final Set<Subscriptions> clients = new LinkedHashSet<>();

    private volatile int clientCount;

    /** Receives the outcome of a change of subscriptions, on the subscriber's thread and in order with its messages. */
    public interface Confirmations {

        /**
         * Confirms one name.
         *
         * @param name null if all subscriptions should end, and there was none
         * @param count the number of subscriptions of this kind that the client has now
         */
        void confirmed(byte @Nullable [] name, int count);

        /** All names are confirmed. */
        void done();

        /** No subscription was added. */
        void failed(ServiceException failure);
    }

    /** @param databases the number of Redis databases, by which notifications name keys */
    public Channels(ServedStore served, WaitingMemory memory, int databases) {
        this.memory = memory;
        this.databases = databases;
        this.topics = new Topics(name -> served.users().known().named(name));
        this.follower = new LogFollower("varve-channels", served, new Published());
        this.deliveries = new Deliveries(follower::pause);
    }

    /** Returns the empty subscriptions of a client, which must close them. */
    public Subscriptions open(Subscriber subscriber) {
        return new Subscriptions(subscriber);
    }

    /** Sends a message to the subscribers of this node only. Every valid user may receive it. */
    public void announce(byte[] channel, byte[] payload) {
        if (clientCount > 0) {
            Message message = Message.announcement(channel, payload);
            follower.execute(() -> topics.forEachMatch(channel, false, topic -> deliver(topic, message)));
        }
    }

    /** Counts subscriptions for {@code PUBLISH}. */
    public Audience audience() {
        return topics;
    }

    /** The number of clients that have a subscription. */
    public int subscribers() {
        return clientCount;
    }

    /** The number of different channels or patterns that have subscribers. */
    public int count(SubscriptionKind kind) {
        return topics.all(kind).size();
    }

    Topics topics() {
        return topics;
    }

    /** Runs a task after the changes of subscriptions that were asked for earlier and need no leader. */
    void afterChanges(Runnable task) {
        follower.execute(task);
    }

    /**
     * Checks that a user may subscribe to a name. Patterns, notifications and the events of Sentinel, which begin with
     * a sign, are open to every valid user, because each message is checked as well.
     *
     * @throws ServiceException if not
     */
    public static void requireRight(Caller caller, SubscriptionKind kind, byte[] name) {
        caller.require(Permission.ANY_USER);
        boolean open = kind == SubscriptionKind.PATTERN
                || (kind == SubscriptionKind.CHANNEL
                        && name.length > 0
                        && (name[0] == '+' || name[0] == '-' || Names.of(name).startsWith(Topics.NOTIFIED)));
        if (!open && !mayRead(caller, name)) {
            caller.require(Permission.READ, name);
        }
    }

    static boolean mayRead(Caller caller, byte[] channel) {
        return ChannelRights.mayRead(caller.user(), channel);
    }

    private void deliver(Topic topic, Message message) {
        byte[] pattern = topic.isPattern() ? topic.bytes : null;
        long bytes = (long) topic.bytes.length + message.channel().length + message.payload().length;
        for (Subscriber subscriber : topic.subscribers.keySet()) {
            deliveries.add(subscriber, bytes, () -> subscriber.receive(pattern, message));
        }
    }

    @Override
    public void close() {
        follower.close();
    }

    /** The subscriptions of one client. */
    public final class Subscriptions {

        private final Subscriber subscriber;

        // The following fields belong to the follower's thread.
        private final Map<SubscriptionKind, Map<String, Topic>> own = new EnumMap<>(SubscriptionKind.class);
        private boolean closed;

        private Subscriptions(Subscriber subscriber) {
            this.subscriber = subscriber;
        }

        /**
         * Subscribes to all names or to none, once a leader has confirmed that this node is current. The caller has
         * checked the {@linkplain #requireRight rights}.
         *
         * @param user the name of the user against whose limits the subscriptions count
         */
        public void add(String user, SubscriptionKind kind, List<byte[]> names, long withinNanos, Confirmations then) {
            follower.whenCurrent(withinNanos, failure -> {
                try {
                    if (failure != null) {
                        throw failure;
                    } else if (!closed) {
                        subscribe(user, kind, names, then);
                    }
                } catch (ServiceException e) {
                    deliveries.add(subscriber, 0, () -> then.failed(e));
                }
            });
        }

        private void subscribe(String user, SubscriptionKind kind, List<byte[]> names, Confirmations then) {
            Map<String, Topic> held = of(kind);
            List<String> added = names.stream()
                    .map(Names::of)
                    .filter(name -> !held.containsKey(name))
                    .distinct()
                    .toList();
            topics.requireRoom(user, kind, added);
            memory.hold(user, added.stream().mapToLong(Subscriptions::bytes).sum());
            for (byte[] name : names) {
                String text = Names.of(name);
                if (!held.containsKey(text)) {
                    Topic topic = topics.add(user, kind, text, subscriber);
                    held.put(topic.name, topic);
                }
                confirm(name, held.size(), then);
            }
            done(then);
        }

        /** Ends the subscriptions of these names, or all of this kind if there are no names. */
        public void remove(SubscriptionKind kind, List<byte[]> names, Confirmations then) {
            follower.execute(() -> {
                Map<String, Topic> held = of(kind);
                List<byte[]> ended = names.isEmpty()
                        ? held.values().stream().map(topic -> topic.bytes).toList()
                        : names;
                for (byte[] name : ended) {
                    drop(kind, Names.of(name));
                    confirm(name, held.size(), then);
                }
                if (ended.isEmpty()) {
                    confirm(null, 0, then);
                }
                done(then);
            });
        }

        /** Disconnects the client if its user, who has changed, may not keep all subscriptions. */
        public void check(Caller caller) {
            follower.execute(() -> {
                try {
                    own.forEach(
                            (kind, held) -> held.values().forEach(topic -> requireRight(caller, kind, topic.bytes)));
                } catch (ServiceException e) {
                    disconnect(String.valueOf(e.getMessage()));
                }
            });
        }

        /** Ends all subscriptions. The subscriber may still get calls that were under way, and must ignore them. */
        public void close() {
            follower.execute(this::dropAll);
        }

        private void disconnect(String reason) {
            dropAll();
            deliveries.add(subscriber, 0, () -> subscriber.disconnect(reason));
        }

        private void dropAll() {
            closed = true;
            own.forEach((kind, held) -> new ArrayList<>(held.keySet()).forEach(name -> drop(kind, name)));
            list();
        }

        private void drop(SubscriptionKind kind, String name) {
            Topic topic = of(kind).remove(name);
            if (topic != null) {
                memory.release(topics.remove(kind, topic, subscriber), bytes(name));
            }
        }

        private Map<String, Topic> of(SubscriptionKind kind) {
            return own.computeIfAbsent(kind, absent -> new LinkedHashMap<>());
        }

        private void confirm(byte @Nullable [] name, int count, Confirmations then) {
            long bytes = CONFIRMATION_BYTES + (name == null ? 0L : name.length);
            deliveries.add(subscriber, bytes, () -> then.confirmed(name, count));
        }

        private void done(Confirmations then) {
            list();
            deliveries.add(subscriber, 0, then::done);
        }

        /** Lists the client while it has a subscription. */
        private void list() {
            own.values().removeIf(Map::isEmpty); // A map never shrinks its table.
            if (own.isEmpty()) {
                clients.remove(this);
            } else {
                clients.add(this);
            }
            clientCount = clients.size();
        }

        private static long bytes(String name) {
            return SUBSCRIPTION_BYTES + 2L * name.length();
        }
    }

    /** Turns the log into messages. */
    private final class Published implements LogFollower.Listener {

        @Override
        public void message(byte[] channel, boolean sharded, Supplier<byte[]> payload) {
            List<Topic> matches = new ArrayList<>(1);
            topics.forEachMatch(channel, sharded, matches::add);
            if (!matches.isEmpty()) {
                Message message = Message.published(channel, payload.get(), sharded);
                matches.forEach(topic -> deliver(topic, message));
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (topics.wantNotifications()) {
                Database database = databaseOf(key);
                byte[] name = database.name(key);
                String event = expired ? "expired" : "del";
                notify("__keyspace@" + database.number() + "__:" + Names.of(name), Names.bytes(event), key);
                notify("__keyevent@" + database.number() + "__:" + event, name, key);
            }
        }

        private Database databaseOf(byte[] key) {
            String text = Names.of(key);
            for (int number = 1; number < databases && text.startsWith(Database.PREFIX); number++) {
                if (text.startsWith(number + "/", Database.PREFIX.length())) {
                    return Database.of(number);
                }
            }
            return Database.FIRST;
        }

        private void notify(String channel, byte[] payload, byte[] key) {
            if (channel.length() > Publishing.CHANNEL_BYTES_MAX) {
                return;
            }
            Message message = Message.notification(Names.bytes(channel), payload, key);
            topics.forEachMatch(message.channel(), false, topic -> {
                if (topic.name.startsWith(Topics.NOTIFIED)) {
                    deliver(topic, message);
                }
            });
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {}

        @Override
        public void deleteRange(KeyRange range) {}

        @Override
        public boolean hasClients() {
            return !clients.isEmpty();
        }

        @Override
        public void skipped() {
            disconnectAll("this node has skipped a part of the log");
        }

        @Override
        public void cutOff(ServiceException failure) {
            disconnectAll(String.valueOf(failure.getMessage()));
        }

        private void disconnectAll(String reason) {
            List.copyOf(clients).forEach(client -> client.disconnect(reason));
        }

        @Override
        public void roundEnded() {
            deliveries.flush();
        }
    }
}
