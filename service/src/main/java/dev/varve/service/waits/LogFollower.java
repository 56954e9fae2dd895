package dev.varve.service.waits;

import dev.varve.commands.Consistency;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.ServiceException;
import dev.varve.storage.Changes;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.io.OwnedThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A thread that follows the applied log for one listener, and runs the listener's tasks. It works in rounds: first the
 * new writes, then the tasks. So a task runs after every write that was visible when the task was queued.
 */
final class LogFollower implements AutoCloseable {

    /** How long the node may be without a leader before the listener is notified. */
    static final long SILENCE_NANOS_MAX = TimeUnit.SECONDS.toNanos(10);

    private static final Logger logger = LoggerFactory.getLogger(LogFollower.class);
    private static final Duration LONGEST_WAIT = Duration.ofMillis(250);
    private static final long SECOND_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** Rounds with writes are this far apart, so that many writes wake the thread only once. Tasks do not wait. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    /** Receives the writes. All methods run on the follower's thread. */
    interface Listener {

        /** Returns what the writes are shown to. */
        WriteVisitor visitor();

        /** Returns whether the listener needs another round soon, even without a write or a task. */
        default boolean hasWork() {
            return false;
        }

        /** Returns whether any client waits. */
        boolean hasClients();

        /** Writes may have been missed, for example because a checkpoint has replaced the store. */
        void skipped();

        /** No leader has confirmed for {@link #SILENCE_NANOS_MAX} that this node gets the writes of its cluster. */
        void cutOff(ServiceException failure);

        /** The writes and the tasks of a round are done. */
        void roundEnded();
    }

    private final ServedStore served;
    private final Listener listener;
    private final OwnedThread thread;
    private final AtomicBoolean started = new AtomicBoolean();
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();

    // The following fields belong to the thread.
    private @Nullable Store store;
    private @Nullable Changes changes;
    private boolean failing;
    private long neededNanos;
    private long askedNanos;
    private boolean asking;

    /** When the first of the questions to the leader began that have failed in a row; null if the last one has not. */
    private @Nullable Long silentSinceNanos;

    LogFollower(String name, ServedStore served, Listener listener) {
        this.served = served;
        this.listener = listener;
        this.thread = new OwnedThread(name, this::run);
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
     * Runs a task once this node has applied every write that was answered before this call, on whatever node.
     *
     * @param task receives null, or why no leader has confirmed that in time
     */
    void whenCurrent(long withinNanos, Consumer<@Nullable ServiceException> task) {
        served.replica()
                .awaitCurrent(
                        Consistency.LINEARIZABLE,
                        served.nanos() + withinNanos,
                        failure -> execute(() -> task.accept(failure == null ? null : ServiceException.of(failure))));
    }

    /** The revision up to which the listener has got all writes; 0 while the log cannot be read. For the thread. */
    long position() {
        return changes == null ? 0 : changes.position();
    }

    /** Opens another reader of the log that is being followed. For the thread. */
    Changes changes(long after) {
        return Objects.requireNonNull(store).changes(after);
    }

    private void run() {
        List<Runnable> due = new ArrayList<>();
        while (!thread.isStopping()) {
            for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                due.add(task);
            }
            long now = served.nanos();
            if (!due.isEmpty() || listener.hasClients() || listener.hasWork()) {
                neededNanos = now;
            } else if (now - neededNanos > SECOND_NANOS) { // A worker usually comes back at once.
                stopReading();
                silentSinceNanos = null;
                thread.await(Long.MAX_VALUE);
                continue;
            }
            boolean busy = catchUp();
            due.forEach(LogFollower::guard);
            due.clear();
            guard(() -> askLeader(now));
            guard(listener::roundEnded);
            awaitWork(busy || listener.hasWork());
        }
        stopReading();
    }

    /** Gives the new writes to the listener, and returns whether there were any. */
    private boolean catchUp() {
        try {
            Store followed = store;
            Changes reader = changes;
            if (followed == null || reader == null) {
                followed = served.replica().store();
                reader = followed.changes(followed.revision());
                store = followed;
                changes = reader;
                listener.skipped();
            }
            long from = reader.position();
            long target = followed.revision();
            boolean more = true;
            while (more && reader.position() < target) {
                more = !thread.isStopping() && reader.visitNext(listener.visitor());
            }
            failing = false;
            return from < target;
        } catch (RuntimeException | Error e) {
            failed(e);
            return false;
        }
    }

    private void awaitWork(boolean busy) {
        Changes reader = changes;
        try {
            if (reader == null || busy) {
                thread.await(busy ? PAUSE_NANOS : LONGEST_WAIT.toNanos());
            } else if (tasks.isEmpty() && !thread.isStopping() && !reader.await(LONGEST_WAIT) && tasks.isEmpty()) {
                reader.pause(); // Frees the buffer of the last write, which may be large.
            }
        } catch (InterruptedException | RuntimeException e) {
            failed(e);
        }
    }

    private void failed(Throwable cause) {
        if (!failing && cause instanceof StoreException) { // Such as a store that another one replaces.
            logger.info("Blocked clients and subscribers cannot follow the log for now: {}", cause.getMessage());
        } else if (!failing) {
            logger.error("Blocked clients and subscribers cannot follow the log after an unexpected error", cause);
        }
        failing = true;
        stopReading();
        guard(listener::skipped);
    }

    private void stopReading() {
        if (changes != null) {
            changes.close();
        }
        changes = null;
        store = null;
    }

    /** Asks for a leader once a second. Otherwise a node that is cut off would look like one without writes. */
    private void askLeader(long now) {
        if (asking || !listener.hasClients() || (askedNanos != 0 && now - askedNanos < SECOND_NANOS)) {
            return;
        }
        askedNanos = now;
        asking = true;
        whenCurrent(SECOND_NANOS, failure -> {
            asking = false;
            long since = silentSinceNanos == null ? now : silentSinceNanos;
            silentSinceNanos = failure == null ? null : since;
            if (failure != null && served.nanos() - since >= SILENCE_NANOS_MAX) {
                listener.cutOff(new ServiceException(
                        ServiceException.Kind.NO_LEADER,
                        "this node has had no leader for 10 s, or is that far behind it. Connect to another node"));
            }
        });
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
