package dev.varve.redisserver.waits;

import dev.varve.redis.Audience;
import dev.varve.redis.Publication;
import dev.varve.redisserver.waits.Feed.Event;
import dev.varve.redisserver.waits.Topics.Topic;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.LogFollower;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.MemoryRefusedException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shares the follower's thread and the event loops between the {@linkplain Feed feeds}. The log is read once for all of
 * them. Each feed with work then gets one turn in each round. A feed that falls behind reads the log by itself until it
 * has caught up, so it loses nothing, and delays no other feed. With shards it reads only those in which it has missed
 * an event. A feed also falls behind if the node has no {@linkplain EventMemory memory} for one of its events.
 *
 * <p>Belongs to the follower's thread, except for {@link #receivers}.
 */
final class Feeds implements Audience {

    private static final Logger logger = LoggerFactory.getLogger(Feeds.class);

    /** The connections of a server without users share so many feeds, so that a message is matched only so often. */
    static final int CONNECTION_FEEDS = 16;

    private static final int TURN_BYTES = 256 << 10;
    private static final int TURN_RECORDS = 1024;

    /** So many comparisons of bytes count as one step of a command. */
    private static final int STEP_BYTES = 64;

    /** What a feed with work holds and waits for. */
    private static final class Progress {

        /** Its part of {@link Feeds#underWay} for the next turn. */
        long grantedBytes;

        boolean awaitsGrant;

        /** The follower's position up to which a feed that is behind has got its events; -1 if it keeps up. */
        long position = -1;

        /** The follower's position when the feed last took an event from it. */
        long offered = -1;

        /** The number of events that it took at that position. */
        int offeredEvents;

        /** The logs in which it is behind; null if it keeps up. */
        @Nullable
        LogFeeds readers;

        /** Where the follower was in these logs when it had the position {@link #goal}. */
        final Map<KeyRange, Long> goals = new HashMap<>(0);

        long goal = -1;

        /** Whether its last turn has delivered all events. */
        boolean drained;

        /** The reader whose next record was refused its memory; or null. */
        @Nullable
        LogFeed refused;

        /** Waits for that memory, and then holds it until the record is read. */
        @Nullable
        Account awaited;

        void endWait() {
            if (awaited != null) {
                awaited.close();
            }
            awaited = null;
            refused = null;
        }
    }

    /** Leaves a reader before the record that is being visited. */
    private static final class NoMemory extends RuntimeException {
        private static final long serialVersionUID = 1L;

        NoMemory() {
            super("there is no memory for an event", null, false, false);
        }
    }

    private final Topics topics;
    private final EventMemory memory;
    private final int databases;
    private final LogFollower follower;
    private final BiConsumer<Feed, String> lost;
    private final Map<Tenant, Feed> all = new ConcurrentHashMap<>();
    private final Map<Feed, Progress> working = new LinkedHashMap<>();
    private final WriteVisitor router;

    /** The deliveries that the threads of the subscribers have not made yet. */
    private final FairBudget underWay = new FairBudget(1 << 20, 1 << 20);

    /** @param lost disconnects the subscribers of a feed that has missed messages, with a reason */
    Feeds(Topics topics, EventMemory memory, int databases, LogFollower follower, BiConsumer<Feed, String> lost) {
        this.topics = topics;
        this.memory = memory;
        this.databases = databases;
        this.follower = follower;
        this.lost = lost;
        this.router =
                new EventRouter(topics, memory, databases, all.values(), () -> follower.position() + 1, this::offer);
    }

    /** Takes the writes that the follower reads. */
    WriteVisitor router() {
        return router;
    }

    /** The router has seen a whole record. */
    void recordEnded() {
        memory.endRecord();
    }

    /** Returns the feed for a user's subscriptions. A new one gets events once it is {@linkplain #update updated}. */
    Feed of(String user, Tenant tenant) {
        long connection = tenant.connection() == 0 ? 0 : 1 + Math.floorMod(tenant.connection(), CONNECTION_FEEDS);
        Tenant owner = new Tenant(user, connection);
        Feed feed = all.get(owner);
        return feed == null ? new Feed(owner, topics, memory) : feed;
    }

    /** Called after the subscriptions of a feed have changed. */
    void update(Feed feed) {
        if (!feed.isEmpty()) {
            all.put(feed.tenant, feed);
            return;
        }
        all.remove(feed.tenant, feed);
        feed.dropMessages();
        Progress progress = working.get(feed);
        if (progress != null) {
            keepUp(progress);
        }
    }

    /** Runs a task in a turn of a feed, after the messages that the log has so far. */
    void after(Feed feed, Consumer<Deliveries> task) {
        feed.after(follower.position(), task);
        progress(feed);
    }

    /** Gives all feeds a message that is not in the log. */
    void announce(Message message) {
        for (Feed feed : all.values()) {
            feed.announce(follower.position(), message);
            progress(feed);
        }
    }

    private Progress progress(Feed feed) {
        return working.computeIfAbsent(feed, absent -> new Progress());
    }

    /** A feed takes all its events of a record, or none. */
    private void offer(Feed feed, @Nullable Event event) {
        Progress progress = progress(feed);
        int taken = progress.offered == follower.position() ? progress.offeredEvents : 0;
        LogFeeds readers = progress.readers;
        LogFeed source = follower.visited();
        if (readers != null && !readers.overlapping(source.keys()).isEmpty()) {
            readers.addAt(source); // After a merge it may have more keys than the readers.
            return;
        } else if (event != null && (taken > 0 || feed.eventBytes() <= memory.feedBytesMax())) {
            progress.offered = follower.position();
            progress.offeredEvents = taken + 1;
            feed.add(readers == null ? event : event.at(progress.position + 1));
            return;
        } else if (readers == null) {
            readers = follower.feeds().sibling(feed.tenant);
            progress.readers = readers;
            progress.position = follower.position();
        }
        feed.dropLast(taken);
        progress.offered = -1;
        readers.addAt(source);
    }

    // ---- Turns ----

    /** Returns whether a feed has work, although it may have to wait for memory. */
    boolean hasWork() {
        return !working.isEmpty();
    }

    /** Gives each feed with work one turn. */
    void serve() {
        memory.endRecord(); // The follower's last record may have failed.
        boolean again = false;
        for (Feed feed : List.copyOf(working.keySet())) {
            Progress progress = progress(feed);
            boolean hadTurn = false;
            try {
                boolean ready = readOn(feed, progress) && !feed.isHeldUp();
                hadTurn = (ready || progress.grantedBytes > 0) && takeTurn(feed, progress); // Returns an unused grant.
            } catch (StoreException | ServiceException e) {
                lost.accept(feed, "it is behind, and cannot read the log: " + e.getMessage());
            } catch (MemoryRefusedException e) {
                lost.accept(feed, "the messages of one write need " + e.neededBytes() + " bytes of memory (--memory)");
            } catch (RuntimeException | Error e) { // Such as a lack of memory. The other feeds must be served.
                logger.error("Unexpected error while serving subscribers", e);
                lost.accept(feed, "its messages were lost after an unexpected error");
            }
            if (feed.hasMessages() || feed.hasTasks() || progress.position >= 0 || progress.awaitsGrant) {
                again |= hadTurn;
            } else {
                underWay.release(feed.tenant, progress.grantedBytes);
                working.remove(feed);
            }
        }
        if (again) {
            follower.execute(() -> {});
        }
    }

    /** Returns false if the feed must wait for earlier deliveries. */
    private boolean takeTurn(Feed feed, Progress progress) {
        long wanted = Math.clamp(feed.nextBytes(), TURN_BYTES, underWay.capacity());
        long granted = progress.grantedBytes;
        if (granted == 0 && (progress.awaitsGrant || !underWay.tryTake(feed.tenant, wanted))) {
            awaitGrant(feed, progress, wanted);
            return false;
        }
        long bytes = granted == 0 ? wanted : granted;
        progress.grantedBytes = 0;
        Deliveries out = new Deliveries();
        try {
            long revision = progress.position < 0 ? Long.MAX_VALUE : progress.position;
            feed.takeTurn(out, bytes, bytes == underWay.capacity(), revision);
        } finally {
            long used = Math.min(bytes, out.bytes());
            underWay.release(feed.tenant, bytes - used);
            out.send(() -> underWay.release(feed.tenant, used));
            progress.drained = !feed.hasMessages();
        }
        return true;
    }

    private void awaitGrant(Feed feed, Progress progress, long bytes) {
        if (!progress.awaitsGrant) {
            progress.awaitsGrant = true;
            var _ = underWay.await(
                    feed.tenant,
                    bytes,
                    () -> follower.execute(() -> {
                        progress.awaitsGrant = false;
                        progress.grantedBytes = bytes;
                    }));
        }
    }

    // ---- Feeds that are behind ----

    /** Reads on for a feed that is behind and has no events. Returns false if it must wait for memory or a page. */
    private boolean readOn(Feed feed, Progress progress) {
        LogFeeds readers = progress.readers;
        if (readers == null || (feed.hasMessages() && !progress.drained)) {
            return true;
        }
        if (progress.awaited != null && progress.awaited.heldBytes() == 0) { // Its own events may hold that memory.
            return feed.hasMessages() || feed.mayRunTask(progress.position);
        }
        readers.all().forEach(LogFeed::refresh);
        progress.drained = false;
        if (progress.goal < 0) {
            progress.goal = follower.position();
            follower.feeds().all().forEach(each -> progress.goals.put(each.keys(), each.position()));
        }
        long eventBytesMax = feed.eventBytes() + memory.feedBytesMax();
        int records = 0;
        for (LogFeed reader : readers.all()) {
            if (progress.refused == null || progress.refused.equals(reader)) {
                records += read(feed, progress, reader, eventBytesMax);
            }
        }
        if (progress.refused != null && !readers.all().contains(progress.refused)) {
            progress.endWait();
        }
        readers.pause();
        readers.fetch(reader -> !reader.hasPage());
        if (readers.all().isEmpty()) {
            keepUp(progress);
        } else if (hasReachedGoal(readers, progress)) {
            progress.position = progress.goal;
            progress.goal = -1;
            progress.goals.clear();
        }
        return records > 0 || progress.readers == null || feed.hasMessages() || feed.mayRunTask(progress.position);
    }

    /** Reads records of one log, and closes the reader when it has reached the follower. Returns their number. */
    private int read(Feed feed, Progress progress, LogFeed reader, long eventBytesMax) {
        List<LogFeed> leading = follower.feeds().overlapping(reader.keys());
        List<Event> events = new ArrayList<>();
        BiConsumer<Feed, @Nullable Event> sink = (_, event) -> {
            if (event == null) {
                throw new NoMemory();
            }
            events.add(event);
        };
        WriteVisitor own = new EventRouter(topics, memory, databases, List.of(feed), () -> progress.position + 1, sink);
        int records = 0;
        while (leading.stream().anyMatch(other -> other.comparePlace(reader) > 0)) {
            try {
                memory.use(progress.awaited);
                if (records >= TURN_RECORDS || feed.eventBytes() >= eventBytesMax || !reader.next(own)) {
                    return records;
                }
                records++;
                progress.endWait();
                // A page lacks the records without events, so the reader may have passed the follower.
                if (leading.stream().anyMatch(other -> other.comparePlace(reader) >= 0)) {
                    events.forEach(feed::add);
                }
            } catch (NoMemory e) {
                progress.endWait();
                progress.awaited = memory.await(() -> follower.execute(() -> {}));
                progress.refused = reader;
                return records;
            } finally {
                memory.endRecord();
            }
            events.clear();
        }
        reader.close();
        return records;
    }

    private static boolean hasReachedGoal(LogFeeds readers, Progress progress) {
        return progress.goals.entrySet().stream()
                .allMatch(goal -> readers.overlapping(goal.getKey()).stream()
                        .allMatch(reader -> reader.position() >= goal.getValue()));
    }

    private static void keepUp(Progress progress) {
        if (progress.readers != null) {
            progress.readers.close();
        }
        progress.endWait();
        progress.readers = null;
        progress.position = -1;
        progress.goal = -1;
        progress.goals.clear();
    }

    /** Closes the readers, and frees the events. The follower's thread must have ended. */
    void close() {
        memory.endRecord();
        working.keySet().forEach(Feed::dropMessages);
        working.values().forEach(Feeds::keepUp);
    }

    // ---- For PUBLISH ----

    /** Leaves out the users who do not get the message. Their patterns cost nothing, and stay secret. */
    @Override
    public long receivers(Publication sent, IntConsumer spend) {
        byte[] channel = sent.channel();
        Topic exact = topics.find(
                sent.sharded() ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL, Names.of(channel));
        Map<String, Integer> users = exact == null ? Map.of() : exact.users();
        spend.accept(1 + users.size());
        long sum = 0;
        for (Map.Entry<String, Integer> user : users.entrySet()) {
            sum += topics.receives(user.getKey(), channel, sent.message(), sent.scope()) ? user.getValue() : 0;
        }
        if (sent.sharded() || topics.all(SubscriptionKind.PATTERN).isEmpty()) {
            return sum;
        }
        for (Feed feed : all.values()) {
            int weight = feed.weight();
            if (weight > 0 && topics.receives(feed.tenant.user(), channel, sent.message(), sent.scope())) {
                spend.accept(weight * (1 + channel.length / STEP_BYTES));
                sum += feed.matches(channel);
            }
        }
        return sum;
    }
}
