package dev.varve.service.waits;

import dev.varve.commands.Consistency;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.ShardFeed;
import dev.varve.service.feeds.ShardFeeds;
import dev.varve.service.feeds.ShardLogs;
import dev.varve.service.feeds.Silence;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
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
 * <p>With shards it follows those that have the listener's keys, each in the order of its own log.
 */
final class LogFollower implements AutoCloseable {

    /** How long the node may be without a leader before the listener is notified; see {@link Silence}. */
    private static final Duration SILENCE_MAX = Duration.ofSeconds(10);

    private static final Logger logger = LoggerFactory.getLogger(LogFollower.class);
    private static final Duration LONGEST_WAIT = Duration.ofMillis(250);
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** With shards, the feeds are compared with the listener's keys at this interval. */
    private static final long REVIEW_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** Rounds with writes are this far apart, so that many writes wake the thread only once. Tasks do not wait. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    /** Receives the writes. All methods run on the follower's thread. */
    interface Listener {

        /** Returns what the writes are shown to. */
        WriteVisitor visitor();

        /** The visitor has seen a record of the write with this commit revision. */
        default void recordEnded(long revision) {}

        /** Returns whether the listener needs another round soon, even without a write or a task. */
        default boolean hasWork() {
            return false;
        }

        /** Returns whether any client waits. */
        boolean hasClients();

        /** Returns the keys and channels that clients wait for. The start of each range is a prefix of its keys. */
        Stream<KeyRange> keys();

        /** Writes of some keys may have been missed, for example because a checkpoint has replaced the store. */
        void skipped(KeyRange keys);

        /** No leader has confirmed for {@link #silenceNanosMax} that this node gets the writes of some keys. */
        void cutOff(KeyRange keys, ServiceException failure);

        /** The writes and the tasks of a round are done. */
        void roundEnded();
    }

    /** A task that waits until the feeds have reached the confirmed revisions of their shards. */
    private record Awaited(
            List<KeyRange> keys,
            List<ShardLogs.Confirmed> shards,
            long deadlineNanos,
            Consumer<@Nullable ServiceException> task) {}

    /** The questions to the leader of some keys. */
    private final class Contact {
        final Silence silence = logs.silence(SILENCE_MAX);
        boolean asking;

        /** When the first of the questions began that have failed in a row; null if the last one has not. */
        @Nullable
        Long silentSinceNanos;
    }

    private final ShardLogs logs;
    private final Listener listener;
    private final OwnedThread thread;
    private final AtomicBoolean started = new AtomicBoolean();
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    // The following fields belong to the thread.
    private final ShardFeeds feeds;
    private final List<Awaited> awaited = new ArrayList<>();
    private final Map<KeyRange, Contact> contacts = new HashMap<>();
    private @Nullable ShardFeed visited;
    private long position;
    private boolean failing;
    private long neededNanos;
    private long askedNanos;
    private boolean isReviewed;
    private long reviewedNanos;

    /** @param kind what the listener needs of the writes */
    LogFollower(String name, ShardLogs logs, Interest.Kind kind, Listener listener) {
        this.logs = logs;
        this.listener = listener;
        this.thread = new OwnedThread(name, this::run);
        this.feeds = new ShardFeeds(logs, Tenant.SYSTEM, kind, this::wanted, thread::wake);
    }

    private Stream<KeyRange> wanted() {
        return Stream.concat(listener.keys(), awaited.stream().flatMap(each -> each.keys.stream()));
    }

    /** Returns how long the node may be without a leader. */
    long silenceNanosMax() {
        return logs.silence(SILENCE_MAX).limitNanos();
    }

    /** Runs a task in the next round. */
    void execute(Runnable task) {
        tasks.add(task);
        if (!started.get() && started.compareAndSet(false, true)) {
            thread.start();
        }
        thread.wake();
    }

    /**
     * Runs a task once the listener has got every write of some keys that was answered before this call, on whatever
     * node. Only a spanning write may come later.
     *
     * @param keys returns at least one range. It is called on any thread, and only if there are shards
     * @param task receives null, or why no leader has confirmed that in time
     */
    void whenCurrent(Supplier<List<KeyRange>> keys, long withinNanos, Consumer<@Nullable ServiceException> task) {
        long deadlineNanos = logs.nanos() + withinNanos;
        if (logs.isSharded()) {
            whenShardsAreCurrent(keys.get(), deadlineNanos, task);
            return;
        }
        logs.served()
                .replica()
                .awaitCurrent(
                        Consistency.LINEARIZABLE,
                        deadlineNanos,
                        failure -> execute(() -> {
                            if (logs.isSharded()) {
                                whenShardsAreCurrent(keys.get(), deadlineNanos, task);
                            } else {
                                task.accept(failure == null ? null : ServiceException.of(failure));
                            }
                        }));
    }

    private void whenShardsAreCurrent(
            List<KeyRange> keys, long deadlineNanos, Consumer<@Nullable ServiceException> task) {
        logs.confirm(
                keys,
                deadlineNanos,
                (shards, failure) -> execute(() -> {
                    if (failure == null) {
                        awaited.add(new Awaited(keys, shards, deadlineNanos, task));
                        keys.forEach(this::follow);
                    } else {
                        task.accept(failure);
                    }
                }));
    }

    /** Gives the listener the later writes of some keys too. For the thread, like the following methods. */
    void follow(KeyRange keys) {
        List<ShardFeed> before = feeds.all();
        feeds.addShards(keys, ShardFeed.NOW);
        feeds.want(keys);
        if (feeds.all().size() > before.size()) {
            thread.wake();
        }
    }

    /** Returns the feeds that the listener gets its writes from. */
    ShardFeeds feeds() {
        return feeds;
    }

    /** Returns the feed whose record the listener is being shown. */
    ShardFeed visited() {
        return Objects.requireNonNull(visited);
    }

    /** The number of records that the listener has got. */
    long position() {
        return position;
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
                contacts.clear();
                thread.await(Long.MAX_VALUE);
                continue;
            }
            guard(() -> review(now));
            boolean busy = false;
            for (ShardFeed feed : feeds.all()) {
                busy |= catchUp(feed);
            }
            due.forEach(LogFollower::guard);
            due.clear();
            if (!awaited.isEmpty()) {
                guard(() -> runAwaited(now));
            }
            guard(() -> askLeaders(now));
            guard(listener::roundEnded);
            awaitWork(busy || listener.hasWork());
        }
        feeds.close();
    }

    /** Opens the feeds that are needed, and closes the others. */
    private void review(long now) {
        if (!logs.isSharded()) {
            if (feeds.all().isEmpty()) {
                feeds.add(Descriptor.ROOT, KeyRange.all(), ShardFeed.NOW);
            }
        } else if (!isReviewed || now - reviewedNanos > REVIEW_NANOS) {
            reviewedNanos = now;
            isReviewed = true;
            feeds.keepWanted();
            wanted().forEach(keys -> feeds.addShards(keys, ShardFeed.NOW));
        }
    }

    /** Gives the new writes of a feed to the listener, and returns whether there were any. */
    private boolean catchUp(ShardFeed feed) {
        try {
            boolean begins = feed.position() == ShardFeed.NOW;
            long from = position;
            visited = feed;
            feed.refresh();
            while (!thread.isStopping() && feed.next(listener.visitor())) {
                position++;
                listener.recordEnded(feed.commitRevision());
            }
            if (begins && feed.position() != ShardFeed.NOW) {
                failing = false;
                listener.skipped(feed.keys());
            }
            return from < position;
        } catch (RuntimeException | Error e) {
            failed(feed, e);
            return false;
        }
    }

    private void runAwaited(long now) {
        List<Runnable> due = new ArrayList<>();
        awaited.removeIf(each -> {
            boolean reached = each.shards.stream().allMatch(shard -> hasReached(shard, each.keys));
            return (reached || now - each.deadlineNanos >= 0)
                    && due.add(() -> each.task.accept(reached ? null : behind()));
        });
        due.forEach(LogFollower::guard);
    }

    /** The feeds of a parent reach a child's revisions only at the split, and those of a child are beyond them. */
    private boolean hasReached(ShardLogs.Confirmed confirmed, List<KeyRange> keys) {
        for (KeyRange range : keys) {
            if (range.overlaps(confirmed.shard().range())) {
                List<ShardFeed> own = feeds.overlapping(confirmed.shard().clip(range));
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
                "this node is behind the log of a shard. Try again, or use another node");
    }

    private void awaitWork(boolean busy) {
        try {
            feeds.fetch(busy ? ShardFeed::isRemote : feed -> true);
            if (busy) {
                thread.await(PAUSE_NANOS);
            } else if (!feeds.needsAwait()) {
                feeds.pause();
                thread.await(LONGEST_WAIT.toNanos());
            } else if (tasks.isEmpty() && !thread.isStopping() && !feeds.await(LONGEST_WAIT) && tasks.isEmpty()) {
                feeds.pause(); // Frees the buffer of the last write, which may be large.
            }
        } catch (InterruptedException | RuntimeException e) {
            feeds.all().forEach(feed -> failed(feed, e));
        }
    }

    private void failed(ShardFeed feed, Throwable cause) {
        boolean isKnown = cause instanceof StoreException || cause instanceof ServiceException;
        if (!failing && isKnown) { // Such as a store that another one replaces.
            logger.info("Blocked clients and subscribers cannot follow the log for now: {}", cause.getMessage());
        } else if (!failing) {
            logger.error("Blocked clients and subscribers cannot follow the log after an unexpected error", cause);
        }
        failing = true;
        isReviewed = false;
        feed.close();
        guard(() -> listener.skipped(feed.keys()));
    }

    /** Asks for the leaders once a second. Otherwise a node that is cut off would look like one without writes. */
    private void askLeaders(long now) {
        if (!listener.hasClients() || (askedNanos != 0 && now - askedNanos < SECOND_NANOS)) {
            return;
        }
        askedNanos = now;
        List<KeyRange> followed =
                logs.isSharded() ? feeds.all().stream().map(ShardFeed::keys).toList() : List.of(KeyRange.all());
        contacts.keySet().retainAll(followed);
        followed.forEach(keys -> ask(keys, contacts.computeIfAbsent(keys, absent -> new Contact()), now));
    }

    private void ask(KeyRange keys, Contact contact, long now) {
        if (contact.asking) {
            return;
        }
        contact.asking = true;
        Consumer<@Nullable ServiceException> answered = failure -> {
            contact.asking = false;
            long since = contact.silentSinceNanos == null ? now : contact.silentSinceNanos;
            contact.silentSinceNanos = failure == null ? null : since;
            if (failure != null && contact.silence.isTooLong(since, logs.nanos(), isHeldByJob(keys))) {
                listener.cutOff(
                        keys,
                        new ServiceException(
                                ServiceException.Kind.NO_LEADER,
                                "this node has had no leader for " + contact.silence.limitSeconds()
                                        + " s, or is that far behind it. Connect to another node"));
            }
        };
        if (logs.isSharded()) { // Unlike a client's question, this one must not make the feed wanted.
            logs.confirm(
                    List.of(keys), now + SECOND_NANOS, (shards, failure) -> execute(() -> answered.accept(failure)));
        } else {
            whenCurrent(() -> List.of(keys), SECOND_NANOS, answered);
        }
    }

    private boolean isHeldByJob(KeyRange keys) {
        return logs.isSharded() && logs.shardsIn(keys).stream().anyMatch(shard -> logs.isHeldByJob(shard.id()));
    }

    private static void guard(Runnable task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) { // Such as a lack of memory. The other clients must be served.
            logger.error("Unexpected error while serving blocked clients or subscribers", e);
        }
    }

    @Override
    public void close() {
        thread.stop();
        thread.join();
    }
}
