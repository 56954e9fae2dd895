package dev.varve.service.watch;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.ShardFeed;
import dev.varve.service.feeds.ShardFeeds;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.OwnedThread;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives each write to the watches that keep up and that it concerns. One thread reads the log once for all of them. It
 * sleeps while there are none.
 *
 * <p>It gives out writes in rounds. A round goes up to the revision that was visible when it began. A watch that joins
 * gets the writes of all later rounds. It reads those before by itself.
 *
 * <p>With shards it reads the log of each shard that is watched. Each prefix has its own {@link MergedWatch} while one
 * of its writes is not settled, so a watch depends only on its own shards. This thread then also admits the watches.
 *
 * <p>It loads no large value, and so needs no account. The watches of a large write read it by themselves, when they
 * have the memory.
 *
 * <p>While several tenants watch, each may cause only so much work in one round. Its further watches then fall behind,
 * and read the log by themselves. So a flood of writes to one tenant's watches does not delay those of the others.
 */
final class WatchFeeder implements AutoCloseable {

    /** The answer to a joining watch that learns later how far it must read. */
    static final long LATER = Long.MAX_VALUE;

    private static final Logger logger = LoggerFactory.getLogger(WatchFeeder.class);
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(1);

    /** The longest wait while a write is not settled. */
    private static final long SETTLE_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /** Feeds that no watch needs are closed at this interval. */
    private static final long REVIEW_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** The memory for the writes of one prefix that are not settled. Beyond that, its watches fall behind. */
    private static final int GROUP_BYTES_MAX = 1 << 20;

    /** If the writes of all prefixes take more, those with more than the average fall behind. */
    private static final int UNSETTLED_BYTES_MAX = 8 << 20;

    /** A shard's feed is moved on by so many records or bytes in a round. */
    private static final int RECORDS_MAX = 4096;

    private static final int FEED_BYTES_MAX = 256 << 10;

    /** A watch's progress is held back by an idle shard for at most so many microseconds, which are revisions. */
    private static final long PROGRESS_MICROS = TimeUnit.SECONDS.toMicros(30);

    /** Rounds are at least this far apart, so that many writes wake this thread and those of the clients only once. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    /** Tasks that the threads of the clients have not run yet. Beyond that, the writes stay in the log. */
    private static final int TASKS_MAX = 16;

    /** The approximate memory of the writes that are sent together. */
    private static final int TASK_BYTES_MAX = 256 << 10;

    /** The memory for the changes of one write, in all prefixes. The watches of further changes fall behind. */
    private static final int WRITE_BYTES_MAX = 256 << 10;

    private static final int DELIVERY_BYTES = 64;

    /** A watch that must read more than this would get too many others meanwhile. */
    private static final int NEAR_WRITES = 4096;

    /** The work of one tenant in one round, in deliveries. */
    static final int TENANT_WORK_MAX = 64 << 10;

    /** Picking a prefix's part of so many changes counts as one delivery. */
    private static final int DELIVERY_CHANGES = 16;

    private final ShardLogs logs;
    private final WatchGroups groups = new WatchGroups();

    /** The groups with a change that was skipped in the last record. Used by the feeder's thread. */
    private final Set<WatchGroups.Group> skipped = new LinkedHashSet<>();

    private final RecordEvents found =
            new RecordEvents(groups::isWatched, event -> groups.forEachOf(event, skipped::add));
    private final OwnedThread thread = new OwnedThread("varve-watch", this::run);
    private final Semaphore tasks = new Semaphore(TASKS_MAX);
    private boolean running;

    /** The revision up to which the current round goes; negative while there is no watch. Guarded by this. */
    private long round = -1;

    /** The watches that this thread has yet to admit, with the numbers of their attempts. Guarded by this. */
    private final Map<Watch, Long> joining = new LinkedHashMap<>();

    /** Without shards, everything up to this revision was given out. */
    private volatile long delivered;

    /** With shards, what was given out of each feed. */
    private volatile List<Given> given = List.of();

    /** The writes that are not settled. Used by the feeder's thread, like the two following fields. */
    private final Map<WatchGroups.Group, MergedWatch> unsettled = new LinkedHashMap<>();

    private long unsettledBytes;
    private long reviewedNanos;

    /** The next tasks, by the threads that run them. Used by the feeder's thread, like the following field. */
    private final Map<Executor, List<Delivery>> gathered = new HashMap<>();

    private long gatheredBytes;

    /** The work that each tenant has caused in this round. Used by the feeder's thread. */
    private final Map<Tenant, long[]> work = new HashMap<>();

    /**
     * @param write null if the watch must read the log by itself from here on
     * @param revision that of the write
     */
    private record Delivery(Watch watch, @Nullable WatchedWrite write, long revision) {}

    /** The writes of some keys were given out as far as all their shards have settled them. */
    private record Given(int shard, KeyRange keys, long settled) {}

    WatchFeeder(ShardLogs logs) {
        this.logs = logs;
    }

    /**
     * Adds a watch, which gets all writes of later rounds.
     *
     * @param ticket is passed to {@link Watch#admitted}
     * @return the revision up to which it must read the log by itself, or {@link #LATER}; -1 if that is too far, and it
     *     was not added
     */
    synchronized long join(Watch watch, long ticket) {
        if (logs.isSharded()) {
            joining.put(watch, ticket);
            wake();
            return LATER;
        }
        if (round - watch.position() > NEAR_WRITES) {
            return -1;
        }
        var _ = groups.add(watch);
        if (round < 0) {
            round = watch.position();
            delivered = round;
            wake();
        }
        return round;
    }

    private void wake() {
        if (!running) {
            running = true;
            thread.start();
        }
        thread.wake();
    }

    synchronized void leave(Watch watch) {
        joining.remove(watch);
        groups.remove(watch);
    }

    /**
     * Returns the revision up to which all writes of some watched keys were given out. A shard that holds this far back
     * is raised, since the logs of the others would lose the position that the client resumes at.
     */
    long delivered(KeyRange keys) {
        if (!logs.isSharded()) {
            return delivered;
        }
        List<Given> own =
                given.stream().filter(feed -> feed.keys.overlaps(keys)).toList();
        long highest = own.stream().mapToLong(Given::settled).max().orElse(0);
        own.stream()
                .filter(feed -> feed.shard != Descriptor.ROOT && feed.settled < highest - PROGRESS_MICROS)
                .forEach(feed -> logs.raise(feed.shard, highest));
        return own.stream().mapToLong(Given::settled).min().orElse(0);
    }

    int count() {
        return groups.count();
    }

    private void run() {
        while (!thread.isStopping()) {
            try (ShardFeeds feeds =
                    new ShardFeeds(logs, Tenant.SYSTEM, Interest.Kind.CHANGES, groups::keys, thread::wake)) {
                if (begin(feeds)) {
                    feed(feeds);
                } else {
                    thread.await(Long.MAX_VALUE);
                }
            } catch (InterruptedException | RuntimeException | Error e) {
                drop(KeyRange.all(), e);
            }
            given = List.of();
            unsettled.clear();
            unsettledBytes = 0;
        }
    }

    private synchronized boolean begin(ShardFeeds feeds) {
        if (hasWatches() && round >= 0) {
            feeds.add(Descriptor.ROOT, KeyRange.all(), round);
        }
        return hasWatches();
    }

    private synchronized boolean hasWatches() {
        boolean has = groups.count() > 0 || !joining.isEmpty();
        round = has ? round : -1;
        return has;
    }

    private void feed(ShardFeeds feeds) throws InterruptedException {
        reviewedNanos = logs.nanos();
        while (!thread.isStopping() && hasWatches()) {
            if (logs.isSharded()) {
                admit(feeds);
            }
            boolean busy = false;
            for (ShardFeed feed : feeds.all()) {
                try {
                    busy |= read(feed);
                } catch (StoreException | ServiceException e) { // Each watch finds out by itself.
                    feed.close();
                    drop(feed.keys(), e);
                }
            }
            if (feeds.all().isEmpty()) {
                return;
            }
            endRound(feeds);
            if (busy) {
                thread.pause(PAUSE_NANOS);
            } else if (feeds.needsAwait()) {
                var _ = feeds.await(LONGEST_WAIT);
            } else {
                feeds.pause();
                thread.await(unsettled.isEmpty() ? LONGEST_WAIT.toNanos() : SETTLE_WAIT_NANOS);
            }
        }
    }

    private void endRound(ShardFeeds feeds) {
        if (!unsettled.isEmpty()) {
            unsettled.entrySet().removeIf(each -> release(each.getKey(), each.getValue(), feeds));
        }
        sendAll();
        work.clear();
        long position = feeds.all().getFirst().position();
        if (!logs.isSharded()) {
            delivered = position;
            return;
        }
        if (logs.nanos() - reviewedNanos > REVIEW_NANOS) {
            reviewedNanos = logs.nanos();
            feeds.keepWanted();
        }
        publish(feeds);
        feeds.fetch();
    }

    private void publish(ShardFeeds feeds) {
        given = feeds.all().stream()
                .map(feed -> new Given(feed.shard(), feed.keys(), feed.settled()))
                .toList();
    }

    /** Gives the watches that join their feeds, and reports which writes they must read themselves. */
    private void admit(ShardFeeds feeds) {
        List<Runnable> answers = new ArrayList<>();
        synchronized (this) {
            joining.forEach((watch, ticket) -> {
                long from = admit(watch, feeds);
                answers.add(() -> tell(watch, () -> watch.admitted(ticket, from)));
            });
            joining.clear();
        }
        if (!answers.isEmpty()) {
            publish(feeds);
            answers.forEach(Runnable::run);
        }
    }

    private long admit(Watch watch, ShardFeeds feeds) {
        boolean isFirst = groups.of(watch.prefix()) == null;
        WatchGroups.Group group = groups.add(watch);
        if (isFirst) {
            feeds.addShards(group.keys(), watch.position());
            feeds.want(group.keys());
            // No commit revision is above the revision of its write.
            feeds.overlapping(group.keys()).forEach(feed -> group.from = Math.max(group.from, feed.revision()));
        }
        return Math.max(group.from, feeds.settled(group.keys()));
    }

    /** Takes the new writes of a feed, and returns whether there were any. */
    private boolean read(ShardFeed feed) {
        // The root's log is in order, so its writes need not wait unless there are other feeds.
        boolean atOnce = feed.shard() == Descriptor.ROOT && feed.keys().equals(KeyRange.all());
        feed.refresh();
        if (atOnce) {
            synchronized (this) {
                round = Math.max(round, feed.end());
            }
        }
        long bytesMax = unsettledBytes + FEED_BYTES_MAX;
        int records = 0;
        skipped.clear(); // Left by a record that has failed.
        while ((atOnce || (records < RECORDS_MAX && unsettledBytes < bytesMax)) && found.read(feed, WRITE_BYTES_MAX)) {
            records = Math.min(RECORDS_MAX, records + 1);
            if (found.hasSkipped()) {
                skipped.stream()
                        .filter(group -> feed.commitRevision() > group.from)
                        .forEach(group -> leaveAll(group, feed.commitRevision()));
                skipped.clear();
            }
            List<Event> events = found.take();
            if (!events.isEmpty()) {
                groups.forEach(events, group -> add(group, feed, events, atOnce));
            }
            if (gatheredBytes > TASK_BYTES_MAX) {
                sendAll();
            }
        }
        return records > 0;
    }

    private void add(WatchGroups.Group group, ShardFeed feed, List<Event> events, boolean atOnce) {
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

    /** Keeps a write until the shards of a group have settled it. */
    private void hold(WatchGroups.Group group, ShardFeed feed, List<Event> events, int changes) {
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
                new MergedWatch.Source(feed.shard(), feed.keys()), revision, feed.revision(), events, bytes, true));
        boolean isHeavy = unsettledBytes + merge.bytes() > UNSETTLED_BYTES_MAX
                && merge.bytes() >= unsettledBytes / unsettled.size();
        if (isHeavy || merge.hasDropped() || WatchedWrite.bytes(events) > WatchedWrite.BYTES_MAX) {
            unsettled.remove(group);
            leaveAll(group, revision);
        } else {
            unsettledBytes += merge.bytes();
        }
    }

    /** Gives out what the shards of a group have settled. Returns whether nothing waits any more. */
    private boolean release(WatchGroups.Group group, MergedWatch merge, ShardFeeds feeds) {
        unsettledBytes -= merge.bytes();
        if (group.watches().isEmpty()) {
            return true;
        }
        long settled = feeds.settled(group.keys());
        for (List<MergedWatch.Part> parts = merge.poll(settled); !parts.isEmpty(); parts = merge.poll(settled)) {
            List<Event> events = new ArrayList<>();
            parts.forEach(part -> events.addAll(Objects.requireNonNull(part.events())));
            logs.answered(merge.position());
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
            if (!thread.pause(PAUSE_NANOS / 4)) {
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

    /**
     * Makes the watches of some keys read the log by themselves. No watch joins meanwhile: it would not be notified,
     * and the others would count what it has read as given to them.
     */
    private synchronized void drop(KeyRange keys, Throwable cause) {
        if (cause instanceof StoreException || cause instanceof ServiceException) { // Such as a replaced store.
            logger.info("The watches read the log by themselves for now: {}", cause.getMessage());
        } else {
            logger.error("The watches read the log by themselves after an unexpected error", cause);
        }
        round = -1;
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
        thread.stop();
        thread.join();
    }
}
