package dev.varve.sequencer;

import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.NodeLimits;
import dev.varve.sequencer.operations.ValueLimitRow;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.log.Log;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides the commands for a store that belongs to no cluster, and writes the results to its log. Also deletes keys at
 * their deadline, and logs the time while nobody writes. All writes to the store must go through this object.
 * Thread-safe.
 */
public final class LocalSequencer implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(LocalSequencer.class);

    /** Interval of the checks whether the log needs an entry with the time. */
    private static final long TIME_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Store store;
    private final Users users;
    private final OverdueKeys overdue;
    private final StoredCounts counts;
    private final List<Consumer<@Nullable StoreException>> timeWaiters = new ArrayList<>();

    /** Guarded by {@link #timeWaiters}. */
    private boolean passesTime;

    private final WriteSequencer sequencer;
    private final OwnedThread time = new OwnedThread("varve-time", this::keepTime);

    /**
     * Starts to decide commands. The first write raises the level of the store, which must stay open until this is
     * closed.
     *
     * @param coldReads runs reads that may wait for the disk
     */
    public LocalSequencer(Store store, Executor coldReads) {
        this(store, coldReads, Thresholds.DEFAULTS);
    }

    /** @param thresholds lets tests reach both forms of collections with few rows */
    public LocalSequencer(Store store, Executor coldReads, Thresholds thresholds) {
        this.store = store;
        store.writer().raiseLevel();
        this.overdue = OverdueKeys.ofSingle(store);
        Log log = store.state().log();
        this.users = new Users(store.state(), log.clock()::micros, coldReads);
        StoreOptions limits = store.options();
        // The log refuses writes while too many bytes are pending. So large writes wait in the sequencer when they
        // fill three quarters of that limit. The rest is for small writes.
        long valueBytes = PendingCommand.LOG_COPIES * (limits.maxPendingBytes() * 3L / 4);
        StoredState state = new StoredState(store, users, thresholds);
        this.counts = state.counts();
        this.sequencer = new WriteSequencer(state, this::prepare, coldReads, SequencerLimits.defaults(), valueBytes);
        log.space().prepareFor(Math.max(limits.maxBatchBytes(), limits.maxValueBytes()));
        sequencer.allowValuesBy(this::allowValue);
        time.start();
        sequencer.expiry().start();
        sequencer.sweeper().start();
    }

    /** Submits a command; see {@link WriteSequencer#submit}. */
    public void submit(Command command, Durability durability, Consumer<Outcome> callback) {
        submit(command, durability, WriteSequencer.NO_DEADLINE, callback);
    }

    /** Submits a command that may wait only until a deadline, on the ticker of the store. */
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        sequencer.submit(command, durability, deadlineNanos, callback);
    }

    /** Records that the store has large values, for the nodes that may join it later. Waits for the disk. */
    private synchronized void allowValue(int bytes) {
        if (bytes > ValueLimitRow.read(store.state())) {
            int step = ValueLimitRow.stepFor(bytes, NodeLimits.capacityBytes(store));
            CompletableFuture<@Nullable StoreException> written = new CompletableFuture<>();
            write(ValueLimitRow.write(step), written::complete);
            StoreException failure = written.join();
            if (failure != null) {
                throw failure;
            }
        }
    }

    private PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        if (rows == null) {
            return store.writer().prepare(batch, durability, callback);
        }
        FrameEncoder frames =
                batch.isEmpty() ? new FrameEncoder(0) : store.writer().encode(batch);
        rows.addTo(frames);
        return store.writer().prepare(batch, frames, durability, callback);
    }

    private void keepTime() {
        while (time.pause(TIME_NANOS)) {
            logTime();
        }
    }

    /**
     * Logs that the deadlines up to now have passed. Callers that arrive during such a write share the next one.
     *
     * @param callback receives null when readers see that, or why they do not; must not block
     */
    public void passTime(Consumer<@Nullable StoreException> callback) {
        synchronized (timeWaiters) {
            timeWaiters.add(callback);
            if (passesTime) {
                return;
            }
            passesTime = true;
        }
        passTimeForWaiters();
    }

    private void passTimeForWaiters() {
        List<Consumer<@Nullable StoreException>> waiters;
        synchronized (timeWaiters) {
            waiters = List.copyOf(timeWaiters);
            timeWaiters.clear();
            passesTime = !waiters.isEmpty();
        }
        if (!waiters.isEmpty()) {
            long now = overdue.latestMicros(Consistency.LINEARIZABLE);
            sequencer.submit(Command.logTime(now), Durability.MAJORITY, outcome -> {
                StoreException failure =
                        outcome instanceof Outcome.Failed failed ? assumeTime(now, failed.failure()) : null;
                waiters.forEach(waiter -> waiter.accept(failure));
                passTimeForWaiters();
            });
        }
    }

    /** Lets the clock decide if the store cannot write, unless a write in flight may still renew a key. */
    private @Nullable StoreException assumeTime(long micros, StoreException failure) {
        if (failure.kind() == StoreException.Kind.OVERLOADED || isBusy()) {
            return new StoreException(
                    StoreException.Kind.OVERLOADED,
                    "the read has to wait for writes, and too many are in flight; try again later",
                    failure);
        }
        overdue.assumeTime(micros);
        return null;
    }

    /** Returns the counts for ranks, which readers share with the writes. */
    public StoredCounts counts() {
        return counts;
    }

    /** Returns what hides overdue keys from readers. */
    public OverdueKeys overdue() {
        return overdue;
    }

    /** Writes the time if nobody else writes, see {@link ClusterTime#isDue}. Another attempt follows in any case. */
    public void logTime() {
        try {
            if (ClusterTime.isDue(store.state())) {
                write(new FrameEncoder(0), failure -> {});
            }
        } catch (RuntimeException e) { // Such as a store that cannot write now.
            logger.warn("cannot log the time; trying again soon", e);
        }
    }

    /** Writes data of the system. */
    private void write(FrameEncoder frames, Consumer<@Nullable StoreException> callback) {
        store.writer()
                .prepare(new WriteBatch(), frames, Durability.MAJORITY, (revision, failure) -> callback.accept(failure))
                .submit();
    }

    /** Returns the users of the store. */
    public Users users() {
        return users;
    }

    /** Returns the sequencer that decides the commands. */
    public WriteSequencer sequencer() {
        return sequencer;
    }

    /** Returns whether commands have no answer yet. */
    public boolean isBusy() {
        return sequencer.stats().commandsInFlight() > 0;
    }

    /** Returns what deletes keys when their deadline has passed. */
    public KeyExpiry expiry() {
        return sequencer.expiry();
    }

    /** Ends the threads. Later commands are still decided, as long as the store is open. */
    @Override
    public void close() {
        time.stop();
        time.join();
        sequencer.expiry().close();
        sequencer.sweeper().close();
    }
}
