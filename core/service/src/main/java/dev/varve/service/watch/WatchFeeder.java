package dev.varve.service.watch;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.LogFollower;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives each write to the watches that keep up and that it concerns. A {@link LogFollower} reads the logs once for all
 * of them.
 *
 * <p>It gives out writes in rounds, and admits the watches that join at the end of one. Such a watch gets the writes of
 * all later rounds. It reads those before by itself.
 *
 * <p>The writes of one log are given out at once. With several logs, each prefix has its own {@link MergedWatch} while
 * one of its writes is not settled, so a watch depends only on the logs of its own keys.
 *
 * <p>It loads no large value, and so needs no account. The watches of a large write read it by themselves, when they
 * have the memory.
 *
 * <p>While several tenants watch, each may cause only so much work in one round. Its further watches then fall behind,
 * and read the log by themselves. So a flood of writes to one tenant's watches does not delay those of the others.
 */
final class WatchFeeder implements LogFollower.Listener, AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(WatchFeeder.class);
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(1);

    /** The longest wait while a write is not settled. */
    private static final Duration SETTLE_WAIT = Duration.ofMillis(100);

    /** The memory for the writes of one prefix that are not settled. Beyond that, its watches fall behind. */
    private static final int GROUP_BYTES_MAX = 1 << 20;

    /** If the writes of all prefixes take more, those with more than the average fall behind. */
    private static final int UNSETTLED_BYTES_MAX = 8 << 20;

    /** A range's feed is moved on by so many records or bytes in a round. */
    private static final int RECORDS_MAX = 4096;

    private static final int FEED_BYTES_MAX = 256 << 10;

    /** A watch's progress is held back by an idle range for at most so many microseconds, which are revisions. */
    private static final long PROGRESS_MICROS = TimeUnit.SECONDS.toMicros(30);

    /** The pause while the threads of the clients are behind. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(125);

    /** Tasks that the threads of the clients have not run yet. Beyond that, the writes stay in the log. */
    private static final int TASKS_MAX = 16;

    /** The approximate memory of the writes that are sent together. */
    private static final int TASK_BYTES_MAX = 256 << 10;

    /** The memory for the changes of one write, in all prefixes. The watches of further changes fall behind. */
    private static final int WRITE_BYTES_MAX = 256 << 10;

    private static final int DELIVERY_BYTES = 64;

    /** The work of one tenant in one round, in deliveries. */
    static final int TENANT_WORK_MAX = 64 << 10;

    /** Picking a prefix's part of so many changes counts as one delivery. */
    private static final int DELIVERY_CHANGES = 16;

    private final NodeLogs logs;
    private final WatchGroups groups = new WatchGroups();

    /** The groups with a change that was skipped in the last record. Used by the feeder's thread. */
    private final Set<WatchGroups.Group> skipped = new LinkedHashSet<>();

    private final RecordEvents found =
            new RecordEvents(groups::isWatched, event -> groups.forEachOf(event, skipped::add));
    private final LogFollower follower;
    private final Semaphore tasks = new Semaphore(TASKS_MAX);

    /** The watches that are not admitted yet, with the numbers of their attempts. Guarded by this. */
    private final Map<Watch, Long> joining = new LinkedHashMap<>();

    /** What was given out of each feed. */
    private volatile List<Given> given = List.of();

    /** The writes that are not settled. Used by the feeder's thread, like all following fields. */
    private final Map<WatchGroups.Group, MergedWatch> unsettled = new LinkedHashMap<>();

    private long unsettledBytes;

    /** The feed that is being read in this round, and how much it may still add. */
    private @Nullable LogFeed reading;

    private int recordsLeft;
    private long unsettledBytesMax;

    /** Whether its writes need not wait for those of other feeds. */
    private boolean atOnce;

    /** The next tasks, by the threads that run them. */
    private final Map<Executor, List<Delivery>> gathered = new HashMap<>();

    private long gatheredBytes;

    /** The work that each tenant has caused in this round. */
    private final Map<Tenant, long[]> work = new HashMap<>();

    /**
     * @param write null if the watch must read the log by itself from here on
     * @param revision that of the write
     */
    private record Delivery(Watch watch, @Nullable WatchedWrite write, long revision) {}

    /** The writes of some keys were given out as far as all their ranges have settled them. */
    private record Given(int range, KeyRange keys, long settled) {}

    WatchFeeder(NodeLogs logs, LeaderContact leaders) {
        this.logs = logs;
        this.follower = new LogFollower("varve-watch", logs, leaders, Interest.Kind.CHANGES, this);
    }

    /** Adds a watch at the end of a round, and then passes the ticket to {@link Watch#admitted}. */
    synchronized void join(Watch watch, long ticket) {
        joining.put(watch, ticket);
        follower.execute(() -> {});
    }

    synchronized void leave(Watch watch) {
        joining.remove(watch);
        groups.remove(watch);
    }

    /**
     * Returns the revision up to which all writes of some watched keys were given out. A range that holds this far back
     * is raised, since the logs of the others would lose the position that the client resumes at.
     */
    long delivered(KeyRange keys) {
        List<Given> own =
                given.stream().filter(feed -> feed.keys.overlaps(keys)).toList();
        long highest = own.stream().mapToLong(Given::settled).max().orElse(0);
        own.stream()
                .filter(feed -> feed.range != Descriptor.ROOT && feed.settled < highest - PROGRESS_MICROS)
                .forEach(feed -> logs.ranges().raise(feed.range, highest));
        return own.stream().mapToLong(Given::settled).min().orElse(0);
    }

    int count() {
        return groups.count();
    }

    @Override
    public synchronized boolean hasClients() {
        return groups.count() > 0 || !joining.isEmpty();
    }

    @Override
    public Stream<KeyRange> keys() {
        return groups.keys();
    }

    @Override
    public Duration longestWait() {
        return unsettled.isEmpty() ? LONGEST_WAIT : SETTLE_WAIT;
    }

    /** Each watch checks its leaders by itself, since it must do so also while it is behind. */
    @Override
    public void cutOff(KeyRange keys, ServiceException failure) {}

    @Override
    public void roundEnded() {
        LogFeeds feeds = follower.feeds();
        reading = null;
        try {
            unsettled.entrySet().removeIf(each -> release(each.getKey(), each.getValue(), feeds));
            sendAll();
            admit(feeds);
        } catch (RuntimeException | Error e) { // A write may have been lost on its way to any watch.
            logger.error("The watches read the log by themselves after an unexpected error", e);
            skipped(KeyRange.all());
            unsettled.clear();
        }
        unsettledBytes = unsettled.isEmpty() ? 0 : unsettledBytes;
        work.clear();
    }

    /** Gives the watches that join their feeds, and reports which writes they must read themselves. */
    private void admit(LogFeeds feeds) {
        List<Runnable> answers = new ArrayList<>();
        synchronized (this) {
            joining.forEach((watch, ticket) -> {
                long from = admit(watch, feeds);
                answers.add(() -> tell(watch, () -> watch.admitted(ticket, from)));
            });
            joining.clear();
        }
        given = feeds.all().stream()
                .map(feed -> new Given(feed.range(), feed.keys(), feed.settled()))
                .toList();
        answers.forEach(Runnable::run);
    }

    private long admit(Watch watch, LogFeeds feeds) {
        boolean isFirst = groups.of(watch) == null;
        WatchGroups.Group group = groups.add(watch);
        if (isFirst) {
            follower.follow(group.keys(), watch.position());
            // No commit revision is above the revision of its write.
            feeds.overlapping(group.keys()).forEach(feed -> group.from = Math.max(group.from, feed.revision()));
        }
        return Math.max(group.from, feeds.settled(group.keys()));
    }

    @Override
    public boolean next(LogFeed feed) {
        if (!feed.equals(reading)) {
            reading = feed;
            atOnce = feed.isWholeLog();
            recordsLeft = RECORDS_MAX;
            unsettledBytesMax = unsettledBytes + FEED_BYTES_MAX;
        }
        skipped.clear();
        return (atOnce || (recordsLeft-- > 0 && unsettledBytes < unsettledBytesMax))
                && found.read(feed, WRITE_BYTES_MAX);
    }

    @Override
    public void recordEnded(long revision) {
        if (found.hasSkipped()) {
            skipped.stream().filter(group -> revision > group.from).forEach(group -> leaveAll(group, revision));
        }
        List<Event> events = found.take();
        if (!events.isEmpty()) {
            groups.forEach(events, group -> add(group, follower.visited(), events));
        }
        if (gatheredBytes > TASK_BYTES_MAX) {
            sendAll();
        }
    }

    private void add(WatchGroups.Group group, LogFeed feed, List<Event> events) {
        long revision = feed.commitRevision();
        if (revision <= group.from) {
            return;
        } else if (feed.isWithinWrite()) {
            // A watch reads a write of several records by itself, at the pace of its client.
            leaveAll(group, revision);
        } else if (atOnce) {
            give(group, WatchedWrite.of(revision, events, group.keys()), events.size());
        } else {
            hold(group, feed, WatchedWrite.within(events, group.keys()), events.size());
        }
    }

    /** @param changes the number of changes from which the write was picked */
    private void give(WatchGroups.Group group, @Nullable WatchedWrite write, int changes) {
        if (write == null) {
            return;
        } else if (write.bytes() > WatchedWrite.BYTES_MAX) {
            leaveAll(group, write.revision());
            return;
        }
        gatheredBytes += write.heapBytes();
        for (Watch watch : group.watches()) {
            if (mayWork(watch.tenant(), 1 + changes / DELIVERY_CHANGES)) {
                gather(watch, write, write.revision());
            } else {
                leave(watch, write.revision());
            }
        }
    }

    /** Keeps a write until the ranges of a group have settled it. */
    private void hold(WatchGroups.Group group, LogFeed feed, List<Event> events, int changes) {
        long revision = feed.commitRevision();
        if (changes >= DELIVERY_CHANGES) {
            group.watches().stream()
                    .filter(watch -> !mayWork(watch.tenant(), changes / DELIVERY_CHANGES))
                    .forEach(watch -> leave(watch, revision));
        }
        if (events.isEmpty()) {
            return;
        } else if (ChunkedValues.areIn(events)) { // Only a watch that is behind makes the stores keep the values.
            group.watches().stream().filter(watch -> !watch.takesSizes()).forEach(watch -> leave(watch, revision));
        }
        MergedWatch merge = unsettled.computeIfAbsent(group, absent -> new MergedWatch(group.from, GROUP_BYTES_MAX));
        long bytes = WatchedWrite.heapBytes(events);
        unsettledBytes -= merge.bytes();
        merge.add(new MergedWatch.Part(
                new MergedWatch.Source(feed.range(), feed.keys()), revision, feed.revision(), events, bytes, true));
        boolean isHeavy = unsettledBytes + merge.bytes() > UNSETTLED_BYTES_MAX
                && merge.bytes() >= unsettledBytes / unsettled.size();
        if (isHeavy || merge.hasDropped() || WatchedWrite.bytes(events) > WatchedWrite.BYTES_MAX) {
            unsettled.remove(group);
            leaveAll(group, revision);
        } else {
            unsettledBytes += merge.bytes();
        }
    }

    /** Gives out what the ranges of a group have settled. Returns whether nothing waits any more. */
    private boolean release(WatchGroups.Group group, MergedWatch merge, LogFeeds feeds) {
        unsettledBytes -= merge.bytes();
        if (group.watches().isEmpty()) {
            return true;
        }
        long settled = feeds.settled(group.keys());
        for (List<MergedWatch.Part> parts = merge.poll(settled); !parts.isEmpty(); parts = merge.poll(settled)) {
            List<Event> events = new ArrayList<>();
            parts.forEach(part -> events.addAll(Objects.requireNonNull(part.events())));
            logs.ranges().answered(merge.position());
            give(group, new WatchedWrite(merge.position(), events, false), 0);
            if (gatheredBytes > TASK_BYTES_MAX) {
                sendAll();
            }
        }
        unsettledBytes += merge.bytes();
        feeds.overlapping(group.keys()).forEach(feed -> feed.settle(merge.highest()));
        return merge.isEmpty();
    }

    private void leaveAll(WatchGroups.Group group, long revision) {
        List.copyOf(group.watches()).forEach(watch -> leave(watch, revision));
    }

    private void leave(Watch watch, long revision) {
        leave(watch);
        gather(watch, null, revision);
    }

    /** Counts work for a tenant. Returns false if the tenant has had its share of this round. */
    private boolean mayWork(Tenant tenant, int deliveries) {
        if (groups.tenants() <= 1) {
            return true;
        }
        long[] done = work.computeIfAbsent(tenant, absent -> new long[1]);
        boolean may = done[0] < TENANT_WORK_MAX;
        done[0] += deliveries;
        return may;
    }

    private void gather(Watch watch, @Nullable WatchedWrite write, long revision) {
        gathered.computeIfAbsent(watch.watcher().thread(), thread -> new ArrayList<>())
                .add(new Delivery(watch, write, revision));
        gatheredBytes += DELIVERY_BYTES;
    }

    private void sendAll() {
        gathered.forEach(this::send);
        gathered.clear();
        gatheredBytes = 0;
    }

    /** Waits while the threads of the clients are behind with earlier tasks. */
    private void send(Executor executor, List<Delivery> batch) {
        while (!tasks.tryAcquire()) {
            if (!follower.pause(PAUSE_NANOS)) {
                return;
            }
        }
        try {
            executor.execute(() -> {
                try {
                    deliver(batch);
                } finally {
                    tasks.release();
                }
            });
        } catch (RejectedExecutionException e) {
            tasks.release(); // The server has closed the connections.
        }
    }

    private static void deliver(List<Delivery> batch) {
        Set<Watcher> touched = new LinkedHashSet<>();
        for (Delivery each : batch) {
            try {
                if (each.write == null) {
                    each.watch.fallBehind(each.revision);
                } else if (each.watch.deliver(each.write)) {
                    touched.add(each.watch.watcher());
                }
            } catch (RuntimeException | Error e) { // Such as a lack of memory. The others must get theirs.
                logger.warn("A watch could not take a write, and reads it again", e);
                each.watch.fallBehind(each.revision);
            }
        }
        touched.forEach(Watcher::flush);
    }

    /** Makes the watches of some keys read the log by themselves. Each one then meets the failure, if it lasts. */
    @Override
    public synchronized void skipped(KeyRange keys) {
        List<Watch> dropped = new ArrayList<>(joining.keySet());
        dropped.addAll(groups.all());
        dropped.removeIf(watch -> !watch.keys().overlaps(keys));
        for (List<Delivery> batch : gathered.values()) { // These may have left the groups already.
            batch.stream()
                    .filter(each -> each.write == null && each.watch.keys().overlaps(keys))
                    .forEach(each -> dropped.add(each.watch));
            batch.removeIf(each -> each.watch.keys().overlaps(keys));
        }
        for (Watch watch : dropped) {
            leave(watch);
            tell(watch, () -> watch.fallBehind(0));
        }
    }

    private static void tell(Watch watch, Runnable call) {
        try {
            watch.watcher().thread().execute(call);
        } catch (RejectedExecutionException e) {
            logger.debug("A watch has ended with its server", e);
        }
    }

    @Override
    public void close() {
        follower.close();
    }
}
