package dev.varve.service.feeds;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.OwnedThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A thread that follows the applied log for one listener, and runs the listener's tasks. It works in rounds: first the
 * new writes, then the tasks. So a task runs after every write that was visible when the task was queued.
 *
 * <p>It follows the logs that have the listener's keys, each in the order of its own log.
 */
public final class LogFollower implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(LogFollower.class);
    private static final Duration LONGEST_WAIT = Duration.ofMillis(250);
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The feeds are compared with the listener's keys at this interval. */
    private static final long REVIEW_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Rounds with writes are this far apart, so that many writes wake the thread only once. Tasks do not wait. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    /** Receives the writes. All methods run on the follower's thread. */
    public interface Listener {

        /** Reads the next record of a feed. Returns false if none is at hand, or this round has had enough. */
        boolean next(LogFeed feed);

        /** The listener has read a record of the write with this commit revision. */
        default void recordEnded(long revision) {}

        /** Returns whether the listener needs another round soon, even without a write or a task. */
        default boolean hasWork() {
            return false;
        }

        /** Returns the longest time between two rounds. */
        default Duration longestWait() {
            return LONGEST_WAIT;
        }

        /** Returns whether any client waits. */
        boolean hasClients();

        /** Returns the keys and channels that clients wait for. The start of each range is a prefix of its keys. */
        Stream<KeyRange> keys();

        /** Writes of some keys may have been missed, for example because a checkpoint has replaced the store. */
        void skipped(KeyRange keys);

        /** No leader has confirmed for too long that this node gets the writes of some keys. */
        void cutOff(KeyRange keys, ServiceException failure);

        /** The writes and the tasks of a round are done. */
        void roundEnded();
    }

    /** A task that waits until the feeds have reached the confirmed revisions of their logs. */
    private record Awaited(
            List<KeyRange> keys,
            List<RangeLogs.Confirmed> confirmed,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> task) {}

    private final NodeLogs logs;
    private final LeaderContact leaders;
    private final Listener listener;
    private final OwnedThread thread;
    private final AtomicBoolean started = new AtomicBoolean();
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    // The following fields belong to the thread.
    private final LogFeeds feeds;
    private final List<Awaited> awaited = new ArrayList<>();

    /** Since when the keys of each feed are followed for clients. */
    private final Map<KeyRange, Long> followedNanos = new HashMap<>();

    private @Nullable LogFeed visited;
    private long position;

    /** Whether this round has opened feeds that it has not read. The next round then follows at once. */
    private boolean hasNewFeeds;

    private boolean failing;
    private long neededNanos;
    private long askedNanos;
    private boolean isReviewed;
    private long reviewedNanos;

    /**
     * Creates a follower, whose thread starts with the first task.
     *
     * @param leaders decides when the listener is {@linkplain Listener#cutOff cut off}
     * @param kind what the listener needs of the writes
     */
    public LogFollower(String name, NodeLogs logs, LeaderContact leaders, Interest.Kind kind, Listener listener) {
        this.leaders = leaders;
        this.logs = logs;
        this.listener = listener;
        this.thread = new OwnedThread(name, this::run);
        this.feeds = new LogFeeds(logs, Tenant.SYSTEM, kind, this::wanted, thread::wake);
    }

    private Stream<KeyRange> wanted() {
        return Stream.concat(listener.keys(), awaited.stream().flatMap(each -> each.keys.stream()));
    }

    /** Runs a task in the next round. */
    public void execute(Runnable task) {
        tasks.add(task);
        if (!started.get() && started.compareAndSet(false, true)) {
            thread.start();
        }
        thread.wake();
    }

    /**
     * Runs a task once the listener has got every write of some keys that was answered before this call, on whatever
     * node. Only a spanning write that is {@linkplain RangeLogs.Confirmed#inDoubt in doubt} may come later.
     *
     * @param keys returns at least one range. It is not called if one log has all keys
     * @param task receives null, or why no leader has confirmed that in time
     */
    public void whenCurrent(
            Supplier<List<KeyRange>> keys, long withinNanos, Consumer<@Nullable ServiceException> task) {
        long deadlineNanos = logs.nanos() + withinNanos;
        List<KeyRange> ranges = logs.ranges().toFollow(keys);
        logs.ranges()
                .confirm(
                        ranges,
                        deadlineNanos,
                        (confirmed, failure) -> execute(() -> {
                            if (failure == null) {
                                awaited.add(new Awaited(ranges, confirmed, deadlineNanos, task));
                                ranges.forEach(this::follow);
                            } else {
                                task.accept(failure);
                            }
                        }));
    }

    /** Gives the listener the later writes of some keys too. For the thread, like the following methods. */
    public void follow(KeyRange keys) {
        follow(keys, LogFeed.NOW);
    }

    /** Like the other method. A feed that is opened for these keys begins after a position. */
    public void follow(KeyRange keys, long after) {
        List<LogFeed> before = feeds.all();
        feeds.addWhole(keys, after);
        feeds.want(keys);
        hasNewFeeds |= feeds.all().size() > before.size();
    }

    /** Returns the feeds that the listener gets its writes from. */
    public LogFeeds feeds() {
        return feeds;
    }

    /** Returns the feed whose record the listener is being shown. */
    public LogFeed visited() {
        return Objects.requireNonNull(visited);
    }

    /** The number of records that the listener has got. */
    public long position() {
        return position;
    }

    /** Sleeps within a round. Returns false if the follower is being closed. */
    public boolean pause(long nanos) {
        return thread.pause(nanos);
    }

    private void run() {
        List<Runnable> due = new ArrayList<>();
        while (!thread.isStopping()) {
            for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                due.add(task);
            }
            long now = logs.nanos();
            if (!due.isEmpty() || !awaited.isEmpty() || listener.hasClients() || listener.hasWork()) {
                neededNanos = now;
            } else if (now - neededNanos > SECOND_NANOS) { // A worker usually comes back at once.
                feeds.close();
                followedNanos.clear();
                isReviewed = false;
                thread.await(Long.MAX_VALUE);
                continue;
            }
            guard(() -> review(now));
            boolean busy = false;
            hasNewFeeds = false;
            List<LogFeed> open = feeds.all();
            for (LogFeed feed : open) {
                busy |= catchUp(feed);
            }
            due.forEach(LogFollower::guard);
            due.clear();
            if (!awaited.isEmpty() && !hasNewFeeds) {
                guard(() -> runAwaited(now));
            }
            guard(() -> askLeaders(open, now));
            guard(listener::roundEnded);
            if (!hasNewFeeds) {
                awaitWork(busy || listener.hasWork());
            }
        }
        feeds.close();
    }

    /** Opens the feeds that are needed, and closes the others. The feed of a whole log stays. */
    private void review(long now) {
        if (isReviewed && now - reviewedNanos <= REVIEW_NANOS) {
            return;
        }
        reviewedNanos = now;
        isReviewed = true;
        if (feeds.all().stream().noneMatch(LogFeed::isWholeLog)) {
            feeds.keepWanted();
            wanted().forEach(keys -> feeds.addWhole(keys, LogFeed.NOW));
        }
    }

    /** Gives the new writes of a feed to the listener, and returns whether there were any. */
    private boolean catchUp(LogFeed feed) {
        try {
            boolean begins = feed.position() == LogFeed.NOW;
            long from = position;
            visited = feed;
            feed.refresh();
            while (!thread.isStopping() && listener.next(feed)) {
                position++;
                listener.recordEnded(feed.commitRevision());
            }
            if (begins && feed.position() != LogFeed.NOW) {
                failing = false;
                listener.skipped(feed.keys());
            }
            failing &= from == position;
            return from < position;
        } catch (RuntimeException | Error e) {
            failed(feed, e);
            return false;
        }
    }

    private void runAwaited(long now) {
        List<Runnable> due = new ArrayList<>();
        awaited.removeIf(each -> {
            boolean reached = each.confirmed.stream().allMatch(range -> hasReached(range, each.keys));
            return (reached || now - each.deadlineNanos >= 0)
                    && due.add(() -> each.task.accept(reached ? null : behind()));
        });
        due.forEach(LogFollower::guard);
    }

    /** The feeds of a parent reach a child's revisions only at the split, and those of a child are beyond them. */
    private boolean hasReached(RangeLogs.Confirmed confirmed, List<KeyRange> keys) {
        for (KeyRange range : keys) {
            if (range.overlaps(confirmed.range().range())) {
                List<LogFeed> own = feeds.overlapping(confirmed.range().clip(range));
                if (own.isEmpty() || own.stream().anyMatch(feed -> feed.position() < confirmed.revision())) {
                    return false;
                }
            }
        }
        return true;
    }

    private static ServiceException behind() {
        return new ServiceException(
                ServiceException.Kind.NO_LEADER,
                "this node is behind the log of these keys. Try again, or use another node");
    }

    private void awaitWork(boolean busy) {
        try {
            feeds.fetch(busy ? LogFeed::isRemote : feed -> true);
            if (busy) {
                thread.await(PAUSE_NANOS);
            } else if (!feeds.needsAwait()) {
                feeds.pause();
                thread.await(listener.longestWait().toNanos());
            } else if (tasks.isEmpty()
                    && !thread.isStopping()
                    && !feeds.await(listener.longestWait())
                    && tasks.isEmpty()) {
                feeds.pause(); // Frees the buffer of the last write, which may be large.
            }
        } catch (InterruptedException | RuntimeException e) {
            feeds.all().forEach(feed -> failed(feed, e));
        }
    }

    private void failed(LogFeed feed, Throwable cause) {
        boolean isKnown = cause instanceof StoreException || cause instanceof ServiceException;
        if (!failing && isKnown) { // Such as a store that another one replaces.
            logger.info("Waiting clients cannot follow the log for now: {}", cause.getMessage());
        } else if (!failing) {
            logger.error("Waiting clients cannot follow the log after an unexpected error", cause);
        }
        failing = true;
        isReviewed = false;
        feed.close();
        guard(() -> listener.skipped(feed.keys()));
    }

    /** Asks for the leaders once a second. Otherwise a node that is cut off would look like one without writes. */
    private void askLeaders(List<LogFeed> open, long now) {
        if (!listener.hasClients() || (askedNanos != 0 && now - askedNanos < SECOND_NANOS)) {
            return;
        }
        askedNanos = now;
        List<KeyRange> followed = open.stream().map(LogFeed::keys).toList();
        followedNanos.keySet().retainAll(followed);
        for (KeyRange keys : followed) {
            if (leaders.silentIn(keys, followedNanos.computeIfAbsent(keys, _ -> now), now) != null) {
                listener.cutOff(
                        keys,
                        new ServiceException(
                                ServiceException.Kind.NO_LEADER,
                                "this node has had no leader for "
                                        + TimeUnit.NANOSECONDS.toSeconds(leaders.limitNanos())
                                        + " s, or is that far behind it. Connect to another node"));
            }
        }
    }

    private static void guard(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) { // Such as a lack of memory. The other clients must be served.
            logger.error("Unexpected error while serving waiting clients", e);
        }
    }

    @Override
    public void close() {
        thread.stop();
        thread.join();
    }
}
