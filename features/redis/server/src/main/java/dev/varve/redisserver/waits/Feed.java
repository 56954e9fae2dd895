package dev.varve.redisserver.waits;

import dev.varve.redisserver.waits.EventMemory.Charge;
import dev.varve.redisserver.waits.Topics.Topic;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.feeds.LogFollower;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The subscriptions of one user, and the messages that wait for them. It matches and delivers in short turns, and can
 * stop between any two patterns or subscribers. Belongs to the follower's thread, except where a method says otherwise.
 */
final class Feed {

    /** A turn ends after about so many comparisons of bytes. */
    private static final int TURN_WORK = 256 << 10;

    /** Any other step counts as so many comparisons. */
    private static final int STEP_WORK = 64;

    /** A message or a keyspace event of the log. Feeds share it. */
    static final class Event {

        /** Orders it among the tasks: a {@linkplain LogFollower#position position} of the follower. */
        private final long revision;

        private final int bytes;
        private final @Nullable Charge charge;
        private final Supplier<List<Message>> messages;

        /** The number of feeds that have it. */
        private int holders;

        /** @param charge has its memory; null if that is not charged */
        Event(long revision, int bytes, @Nullable Charge charge, Supplier<List<Message>> messages) {
            this.revision = revision;
            this.bytes = bytes;
            this.charge = charge;
            this.messages = messages;
        }

        /** Returns this event with another revision. */
        Event at(long other) {
            return new Event(other, bytes, charge, messages);
        }
    }

    /** What to do after the events up to a revision. */
    private record Task(long revision, Consumer<Deliveries> work) {}

    /** The subscribers of one topic. */
    private static final class Group {
        final Topic topic;

        /** The subscribers that have got their confirmation. */
        final Set<Subscriber> confirmed = new LinkedHashSet<>(2);

        /** A copy of those, for a delivery that takes several turns; null after a change. */
        @Nullable
        List<Subscriber> copy;

        volatile int count;

        Group(Topic topic) {
            this.topic = topic;
        }

        void count(int more) {
            int before = count;
            count = before + more;
        }
    }

    /** Who is charged for the work. It has the name of the user. */
    final Tenant tenant;

    /** Set when a subscriber has logged in as another user, whose rights may be wider. */
    volatile boolean hasOtherUsers;

    private final Topics topics;
    private final EventMemory memory;
    private final Map<Topic, Group> channels = new ConcurrentHashMap<>();
    private final Map<Topic, Group> patterns = new ConcurrentHashMap<>();
    private @Nullable List<Group> patternsCopy;
    private volatile int weight;
    private int notified;

    private final Deque<Event> events = new ArrayDeque<>();
    private final Deque<Task> tasks = new ArrayDeque<>();
    private long eventBytes;

    // The delivery in progress.
    private @Nullable Event current;
    private Iterator<Message> messages = Collections.emptyIterator();
    private @Nullable Message message;
    private Iterator<Group> unmatched = Collections.emptyIterator();
    private @Nullable Topic matched;
    private List<Subscriber> receivers = List.of();
    private int served;

    Feed(Tenant tenant, Topics topics, EventMemory memory) {
        this.tenant = tenant;
        this.topics = topics;
        this.memory = memory;
    }

    // ---- Subscriptions ----

    private Map<Topic, Group> groups(Topic topic) {
        return topic.isPattern() ? patterns : channels;
    }

    boolean has(@Nullable Topic topic) {
        return topic != null && groups(topic).containsKey(topic);
    }

    boolean isEmpty() {
        return channels.isEmpty() && patterns.isEmpty();
    }

    /** The sum of the weights of the patterns. Any thread may read it. */
    int weight() {
        return weight;
    }

    boolean wantsNotifications() {
        return notified > 0;
    }

    /** Adds a subscription, which gets messages once it is {@linkplain #confirm confirmed}. */
    void add(Topic topic) {
        Group group = groups(topic).computeIfAbsent(topic, Group::new);
        group.count(1);
        if (group.count == 1) {
            account(topic, 1);
        }
    }

    void confirm(Topic topic, Subscriber subscriber) {
        Group group = Objects.requireNonNull(groups(topic).get(topic));
        group.confirmed.add(subscriber);
        group.copy = null;
    }

    void remove(Topic topic, Subscriber subscriber) {
        Group group = Objects.requireNonNull(groups(topic).get(topic));
        group.confirmed.remove(subscriber);
        group.copy = null;
        group.count(-1);
        if (group.count == 0) {
            groups(topic).remove(topic);
            account(topic, -1);
        }
    }

    private void account(Topic topic, int sign) {
        int before = weight;
        weight = before + sign * topic.weight;
        notified += topic.isNotified() ? sign : 0;
        patternsCopy = topic.isPattern() ? null : patternsCopy;
    }

    /** Counts the subscriptions whose pattern matches a channel. Any thread may call it. */
    long matches(byte[] channel) {
        long sum = 0;
        for (Group group : patterns.values()) {
            sum += group.topic.matches(channel) ? group.count : 0;
        }
        return sum;
    }

    // ---- What waits ----

    void add(Event event) {
        events.add(event);
        eventBytes += event.bytes;
        if (event.charge != null) {
            event.charge.retain();
        } else if (event.holders++ == 0) {
            memory.countUncharged(event.bytes);
        }
    }

    private void release(Event event) {
        if (event.charge != null) {
            event.charge.release();
        } else if (--event.holders == 0) {
            memory.countUncharged(-event.bytes);
        }
    }

    /** Drops the events that were added last, and whose delivery has not begun. */
    void dropLast(int count) {
        for (int i = 0; i < count; i++) {
            eventBytes -= events.getLast().bytes;
            release(events.removeLast());
        }
    }

    /** Runs a task after the events up to a revision, and before the later ones. */
    void after(long revision, Consumer<Deliveries> task) {
        tasks.add(new Task(revision, task));
    }

    /** Delivers a message that is not in the log, after the events up to a revision. */
    void announce(long revision, Message announcement) {
        after(revision, out -> messages = List.of(announcement).iterator());
    }

    /** The memory of the events that wait. */
    long eventBytes() {
        return eventBytes;
    }

    /** Returns whether a message is being delivered, or waits for that. */
    boolean hasMessages() {
        return current != null
                || served < receivers.size()
                || unmatched.hasNext()
                || messages.hasNext()
                || !events.isEmpty();
    }

    boolean hasTasks() {
        return !tasks.isEmpty();
    }

    /** Returns whether a task needs only the events up to a revision. */
    boolean mayRunTask(long revision) {
        return !tasks.isEmpty() && tasks.getFirst().revision <= revision;
    }

    /** Drops the messages, which have no subscriber any more. */
    void dropMessages() {
        dropLast(events.size());
        unmatched = Collections.emptyIterator();
        endEvent();
    }

    private void endEvent() {
        if (current != null) {
            release(current);
            current = null;
        }
        messages = Collections.emptyIterator();
        message = null;
        receivers = List.of();
    }

    // ---- Turns ----

    /** Returns whether the next subscriber has no memory for its message now. */
    boolean isHeldUp() {
        return served < receivers.size() && !receivers.get(served).hasRoom();
    }

    /** The size of the next delivery, if that is known; otherwise 0. */
    long nextBytes() {
        return served < receivers.size() && message != null && matched != null
                ? (long) matched.bytes.length + message.channel().length + message.payload().length
                : 0;
    }

    /**
     * Matches and delivers for a short time.
     *
     * @param bytesMax the limit for the deliveries
     * @param mayExceed whether the first delivery may be larger
     * @param revision up to which the feed has got all events
     */
    void takeTurn(Deliveries out, long bytesMax, boolean mayExceed, long revision) {
        for (long work = 0; work < TURN_WORK; work += STEP_WORK) {
            if (served < receivers.size()) {
                if (isHeldUp() || (out.bytes() + nextBytes() > bytesMax && !(mayExceed && out.bytes() == 0))) {
                    return;
                }
                deliverNext(out);
            } else if (unmatched.hasNext()) {
                work += match(unmatched.next());
            } else if (messages.hasNext()) {
                begin(messages.next());
            } else if (!takeNext(out, revision)) {
                return;
            }
        }
    }

    private void deliverNext(Deliveries out) {
        long bytes = nextBytes();
        Message delivered = Objects.requireNonNull(message);
        byte[] pattern = matched != null && matched.isPattern() ? matched.bytes : null;
        Subscriber subscriber = receivers.get(served++);
        out.retain(delivered);
        out.add(subscriber, bytes, () -> subscriber.receive(pattern, delivered));
    }

    /** Tries a pattern, and returns the work. */
    private long match(Group group) {
        Message offered = Objects.requireNonNull(message);
        if (offered.isBasic() && !group.topic.isNotified()) {
            return 0;
        }
        if (group.topic.matches(offered.channel())) {
            select(group);
        }
        return (long) group.topic.weight * offered.channel().length;
    }

    /** Begins with the subscribers of the channel itself. Those of the patterns follow. */
    private void begin(Message next) {
        message = next;
        SubscriptionKind kind = next.isSharded() ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL;
        Topic topic = topics.find(kind, Names.of(next.channel()));
        Group exact = topic == null ? null : channels.get(topic);
        if (exact != null) {
            select(exact);
        }
        if (!next.isSharded() && weight > 0) {
            patternsCopy = patternsCopy == null ? List.copyOf(patterns.values()) : patternsCopy;
            unmatched = patternsCopy.iterator();
        }
    }

    private void select(Group group) {
        group.copy = group.copy == null ? List.copyOf(group.confirmed) : group.copy;
        matched = group.topic;
        receivers = group.copy;
        served = 0;
    }

    /** Runs the next task, or begins the next event. Returns false if there is neither. */
    private boolean takeNext(Deliveries out, long revision) {
        endEvent();
        Event event = events.peek();
        Task task = tasks.peek();
        if (task != null && task.revision <= (event == null ? revision : event.revision - 1)) {
            tasks.remove().work.accept(out);
        } else if (event != null) {
            current = events.remove();
            eventBytes -= event.bytes;
            messages = event.messages.get().iterator();
        } else {
            return false;
        }
        return true;
    }
}
