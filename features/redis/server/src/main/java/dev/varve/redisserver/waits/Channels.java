package dev.varve.redisserver.waits;

import dev.varve.redis.Audience;
import dev.varve.redisserver.waits.Topics.Topic;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFollower;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.storage.KeyRange;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The subscribers of a node. Messages and keyspace notifications come from the applied log, so the subscribers of all
 * nodes see one order within each shard. A subscriber gets every message from its confirmation on, or is disconnected.
 */
public final class Channels implements AutoCloseable {

    /** The memory of a subscription besides its name. */
    private static final int SUBSCRIPTION_BYTES = 384;

    private static final int CONFIRMATION_BYTES = 48;

    /** The most that the different patterns of one feed may weigh. As much again is kept for feeds with few. */
    private static final int WEIGHT_MAX = 32 << 10;

    private final WaitingMemory memory;
    private final LogFollower follower;
    private final Topics topics;
    private final Feeds feeds;

    /** The weights of the patterns. They bound the time that {@code PUBLISH} takes to count its receivers. */
    private final FairBudget weights = new FairBudget(WEIGHT_MAX, WEIGHT_MAX);

    /** The clients that have a subscription. Belongs to the follower's thread. */
    private final Set<Subscriptions> clients = new LinkedHashSet<>();

    private volatile int clientCount;

    /** A subscription, with the user who has added it, and the tenant who is charged for its memory. */
    private record Subscription(Topic topic, String user, Tenant tenant) {}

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
    public Channels(NodeLogs logs, WaitingMemory memory, int databases) {
        this.memory = memory;
        this.topics = new Topics(name -> logs.served().users().known().named(name));
        this.follower = new LogFollower(
                "varve-channels",
                logs,
                new LeaderContact(logs, Waits.PATIENCE),
                Interest.Kind.MESSAGES,
                new Published());
        this.feeds = new Feeds(topics, new EventMemory(logs.allocator()), databases, follower, this::disconnect);
    }

    /** Returns the empty subscriptions of a client, which must close them. */
    public Subscriptions open(Subscriber subscriber) {
        return new Subscriptions(subscriber);
    }

    /** Sends a message to the subscribers of this node only. Every valid user may receive it. */
    public void announce(byte[] channel, byte[] payload) {
        if (clientCount > 0) {
            Message message = Message.announcement(channel, payload);
            follower.execute(() -> feeds.announce(message));
        }
    }

    /** Counts subscriptions for {@code PUBLISH}. */
    public Audience audience() {
        return feeds;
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
                        && (name[0] == '+'
                                || name[0] == '-'
                                || Names.of(name).startsWith(Topics.NOTIFIED)
                                || Names.of(name).equals(Tracking.CHANNEL)));
        if (!open && !mayRead(caller, name)) {
            caller.require(Permission.READ, name);
        }
    }

    static boolean mayRead(Caller caller, byte[] channel) {
        return ChannelRights.mayRead(caller.user(), channel);
    }

    private void disconnect(Feed feed, String reason) {
        clients.stream()
                .filter(client -> feed.equals(client.feed))
                .toList()
                .forEach(client -> client.disconnect(reason));
    }

    /** Makes calls that need not wait for any message. */
    private static void atOnce(Consumer<Deliveries> calls) {
        Deliveries out = new Deliveries();
        calls.accept(out);
        out.send(() -> {});
    }

    @Override
    public void close() {
        follower.close();
        feeds.close();
    }

    /** The subscriptions of one client. It asks for a change only when the one before is done. */
    public final class Subscriptions {

        private final Subscriber subscriber;

        /** Null while there is no subscription. Written by the follower's thread. */
        private volatile @Nullable Feed feed;

        // The following fields belong to the follower's thread.
        private final Map<SubscriptionKind, Map<String, Subscription>> own = new EnumMap<>(SubscriptionKind.class);
        private boolean closed;

        private Subscriptions(Subscriber subscriber) {
            this.subscriber = subscriber;
        }

        /**
         * Subscribes to all names or to none, once a leader has confirmed that this node is current. The caller has
         * checked the {@linkplain #requireRight rights}.
         *
         * @param user the name of the client's user
         * @param tenant against whose share the subscriptions count
         */
        public void add(
                String user,
                Tenant tenant,
                SubscriptionKind kind,
                List<byte[]> names,
                long withinNanos,
                Confirmations then) {
            Supplier<List<KeyRange>> keys = () -> names.stream()
                    .flatMap(name -> new Topic(kind, Names.of(name)).keys().stream())
                    .toList();
            follower.whenCurrent(keys, withinNanos, failure -> {
                try {
                    if (failure != null) {
                        throw failure;
                    } else if (!closed) {
                        subscribe(user, tenant, kind, names, then);
                    }
                } catch (ServiceException e) {
                    atOnce(out -> out.add(subscriber, 0, () -> then.failed(e)));
                }
            });
        }

        private void subscribe(
                String user, Tenant tenant, SubscriptionKind kind, List<byte[]> names, Confirmations then) {
            Feed target = Objects.requireNonNullElseGet(feed, () -> feeds.of(user, tenant));
            Map<String, Subscription> present = own.getOrDefault(kind, Map.of());
            List<String> added = names.stream()
                    .map(Names::of)
                    .filter(name -> !present.containsKey(name))
                    .distinct()
                    .toList();
            reserve(target, tenant, kind, added);
            feed = target;
            noteUser(user);
            Map<String, Subscription> held = of(kind);
            int[] counts = new int[names.size()];
            for (int i = 0; i < counts.length; i++) {
                String name = Names.of(names.get(i));
                if (!held.containsKey(name)) {
                    Topic topic = topics.add(user, kind, name);
                    target.add(topic);
                    topic.keys().forEach(follower.feeds()::want);
                    held.put(topic.name, new Subscription(topic, user, tenant));
                }
                counts[i] = held.size();
            }
            list();
            inTurn(out -> {
                for (int i = 0; i < counts.length; i++) {
                    target.confirm(Objects.requireNonNull(held.get(Names.of(names.get(i)))).topic, subscriber);
                    confirm(out, names.get(i), counts[i], then);
                }
                out.add(subscriber, 0, then::done);
            });
        }

        /** Takes the memory of new subscriptions, and the weight of the patterns that their feed lacks. */
        private void reserve(Feed target, Tenant tenant, SubscriptionKind kind, List<String> names) {
            long weight = kind != SubscriptionKind.PATTERN
                    ? 0
                    : names.stream()
                            .filter(name -> !target.has(topics.find(kind, name)))
                            .mapToLong(name -> new Topic(kind, name).weight)
                            .sum();
            if (weight > 0 && !weights.tryTake(target.tenant, weight)) {
                boolean wouldFitAlone = weights.held(target.tenant) + weight <= WEIGHT_MAX;
                throw new ServiceException(
                        wouldFitAlone ? ServiceException.Kind.OVERLOADED : ServiceException.Kind.TOO_LARGE,
                        "your share of this node has no room for patterns with " + weight + " more bytes from their"
                                + " first wildcard on; for all your patterns the limit is " + WEIGHT_MAX
                                + " at most. Subscribe to channels, or use fewer or shorter patterns");
            }
            try {
                memory.hold(
                        tenant, names.stream().mapToLong(Subscriptions::bytes).sum());
            } catch (ServiceException e) {
                weights.release(target.tenant, weight);
                throw e;
            }
        }

        /** Ends the subscriptions of these names, or all of this kind if there are no names. */
        public void remove(SubscriptionKind kind, List<byte[]> names, Confirmations then) {
            follower.execute(() -> inTurn(out -> {
                Map<String, Subscription> held = of(kind);
                List<byte[]> ended = names.isEmpty()
                        ? held.values().stream().map(each -> each.topic.bytes).toList()
                        : names;
                for (byte[] name : ended) {
                    drop(held.remove(Names.of(name)));
                    confirm(out, name, held.size(), then);
                }
                if (ended.isEmpty()) {
                    confirm(out, null, 0, then);
                }
                list();
                out.add(subscriber, 0, then::done);
            }));
        }

        /** Runs a task after the messages that wait for the client, unless the subscriptions are closed by then. */
        private void inTurn(Consumer<Deliveries> task) {
            Consumer<Deliveries> unlessClosed = out -> {
                if (!closed) {
                    task.accept(out);
                }
            };
            Feed present = feed;
            if (present == null) {
                atOnce(unlessClosed);
            } else {
                feeds.after(present, unlessClosed);
            }
        }

        /** Disconnects the client if its user, who has changed, may not keep all subscriptions. */
        public void check(Caller caller) {
            noteUser(caller.name());
            follower.execute(() -> {
                try {
                    own.forEach((kind, held) ->
                            held.values().forEach(each -> requireRight(caller, kind, each.topic.bytes)));
                } catch (ServiceException e) {
                    disconnect(String.valueOf(e.getMessage()));
                }
            });
        }

        private void noteUser(String user) {
            Feed present = feed;
            if (present != null && !present.tenant.user().equals(user)) {
                present.hasOtherUsers = true;
            }
        }

        /** Ends all subscriptions. The subscriber may still get calls that were under way, and must ignore them. */
        public void close() {
            follower.execute(this::dropAll);
        }

        private void disconnect(String reason) {
            dropAll();
            atOnce(out -> out.add(subscriber, 0, () -> subscriber.disconnect(reason)));
        }

        private boolean needs(KeyRange keys) {
            return own.values().stream()
                    .flatMap(held -> held.values().stream())
                    .anyMatch(each -> each.topic.keys().stream().anyMatch(keys::overlaps));
        }

        private void dropAll() {
            closed = true;
            own.values().forEach(held -> held.values().forEach(this::drop));
            own.clear();
            list();
        }

        private void drop(@Nullable Subscription ended) {
            if (ended != null) {
                Feed present = Objects.requireNonNull(feed);
                present.remove(ended.topic, subscriber);
                if (!present.has(ended.topic)) {
                    weights.release(present.tenant, ended.topic.weight);
                }
                topics.remove(ended.user, ended.topic);
                memory.release(ended.tenant, bytes(ended.topic.name));
            }
        }

        private Map<String, Subscription> of(SubscriptionKind kind) {
            return own.computeIfAbsent(kind, absent -> new LinkedHashMap<>());
        }

        private void confirm(Deliveries out, byte @Nullable [] name, int count, Confirmations then) {
            long bytes = CONFIRMATION_BYTES + (name == null ? 0L : name.length);
            out.add(subscriber, bytes, () -> then.confirmed(name, count));
        }

        /** Lists the client and its feed while they have a subscription. */
        private void list() {
            Feed present = feed;
            if (present != null) {
                feeds.update(present);
            }
            own.values().removeIf(Map::isEmpty); // A map never shrinks its table.
            if (own.isEmpty()) {
                clients.remove(this);
                feed = null;
            } else {
                clients.add(this);
            }
            clientCount = clients.size();
        }

        private static long bytes(String name) {
            return SUBSCRIPTION_BYTES + 2L * name.length();
        }
    }

    /** Connects the log with the feeds. */
    private final class Published implements LogFollower.Listener {

        @Override
        public boolean next(LogFeed feed) {
            return feed.next(feeds.router());
        }

        @Override
        public void recordEnded(long revision) {
            feeds.recordEnded();
        }

        @Override
        public boolean hasWork() {
            return feeds.hasWork();
        }

        @Override
        public boolean hasClients() {
            return !clients.isEmpty();
        }

        @Override
        public Stream<KeyRange> keys() {
            return topics.keys();
        }

        @Override
        public void skipped(KeyRange keys) {
            disconnectAll(keys, "this node has skipped a part of the log");
        }

        @Override
        public void cutOff(KeyRange keys, ServiceException failure) {
            disconnectAll(keys, String.valueOf(failure.getMessage()));
        }

        private void disconnectAll(KeyRange keys, String reason) {
            clients.stream().filter(client -> client.needs(keys)).toList().forEach(client -> client.disconnect(reason));
        }

        @Override
        public void roundEnded() {
            feeds.serve();
        }
    }
}
