package dev.varve.sequencer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Makes the slow runs of a {@link WriteSequencer} on the read pool, and concludes or drops them. It also gives every
 * run access to the sequencer.
 *
 * <p>Thread-safe. The lock is the sequencer's. The caller of {@link #start} holds it, and the other methods take it
 * where they need it.
 */
final class SlowRuns implements RunBudget.Host {

    private final WriteSequencer sequencer;
    private final ReentrantLock lock;
    private final StateReader state;
    private final Executor pool;
    private final ValueMemory memory;
    private final AtomicLong coldReads = new AtomicLong();

    @GuardedBy("lock")
    private final Decider decider;

    /** Guarded by the lock, except for {@link ExpiryPin#blocksOthers}. */
    private final ExpiryPin pin;

    private volatile IntConsumer allowing = bytes -> {};

    /** When {@link Progress} was last spread. */
    private volatile long spreadNanos;

    /** The slow run that the holder of the lock has just ended, so that it can make the next one; or null. */
    @GuardedBy("lock")
    private @Nullable Run endedRun;

    /** The slow run that the thread of {@link #endedRun} makes next, or null. */
    @GuardedBy("lock")
    private @Nullable Run nextRun;

    SlowRuns(
            WriteSequencer sequencer,
            ReentrantLock lock,
            Decider decider,
            StateReader state,
            Executor pool,
            ValueMemory memory) {
        this.sequencer = sequencer;
        this.lock = lock;
        this.decider = decider;
        this.pin = decider.pin;
        this.state = state;
        this.pool = pool;
        this.memory = memory;
        this.spreadNanos = state.nanos();
    }

    /** See {@link WriteSequencer#allowValuesBy}. */
    void allowValuesBy(IntConsumer way) {
        allowing = way;
    }

    /** Returns how often slow runs have read from disk. */
    long coldReads() {
        return coldReads.get();
    }

    /** Starts a run of a command that owns its keys, on a thread of the pool. */
    @SuppressWarnings("GuardedBy") // The caller holds the lock.
    void start(PendingCommand pending) {
        Run run = decider.newRun(pending, true);
        decider.users.started(run);
        pending.waitsFor(null);
        pending.progress().state = Progress.State.AWAITS_THREAD;
        if (endedRun != null && nextRun == null && endedRun.passesThreadTo(run)) {
            nextRun = run;
        } else {
            decider.outbox.add(() -> handToPool(run));
        }
    }

    private void handToPool(Run first) {
        for (Run run = first; run != null; run = endSlowRun(run)) {
            AtomicReference<@Nullable Run> handed = new AtomicReference<>(run);
            Runnable task = new ThreadShare.Task(run.pending.tenant(), () -> runSlowly(handed));
            try {
                ThreadShare share = run.share();
                Role role = run.pending.role;
                Executor threads = role == null ? pool : role.threads(pool);
                if (share == null) {
                    threads.execute(task);
                } else {
                    share.execute(threads, task);
                }
                return;
            } catch (RejectedExecutionException e) {
                run.fail(new StoreException(
                        StoreException.Kind.OVERLOADED, "too many reads wait for the disk; try again later", e));
            }
        }
    }

    /**
     * Makes a run, and then those of the commands that it frees. So the queue of a hot key drains on one thread.
     *
     * @param first is emptied, since the values of a run are no longer charged when it has ended
     */
    private void runSlowly(AtomicReference<@Nullable Run> first) {
        for (Run run = first.getAndSet(null); run != null; run = endSlowRun(run)) {
            StoreException late = run.pending.ifLate(state);
            if (late != null) {
                run.fail(late);
            } else if (run.pending.waiting) { // Otherwise its epoch has ended while it waited for a thread.
                if (run.pending.expiredDuringRun) {
                    pinExpiryTime(run);
                }
                advance(run.pending, state.nanos());
                memory.runSlowly(run);
                advance(run.pending, state.nanos()); // The commit gets the full time.
            }
        }
    }

    /** Notes the progress of a slow run, and spreads that of all runs if it is time to. */
    private void advance(PendingCommand running, long nowNanos) {
        if (running.progress().advance(nowNanos) || nowNanos - spreadNanos >= Progress.SPREAD_NANOS) {
            spreadNanos = nowNanos;
            memory.node().advanced(spread(Progress.Runs.NONE), nowNanos);
        }
    }

    /** See {@link Progress#spread}. */
    Progress.Runs spread(Progress.Runs others) {
        Progress.Runs all;
        lock.lock();
        try {
            all = Progress.spread(decider.overlay.waitingCommands(), others);
        } finally {
            lock.unlock();
        }
        sequencer.settleWhatIsLeft();
        return all;
    }

    private void pinExpiryTime(Run run) {
        lock.lock();
        try {
            pin.pin(run.pending);
        } finally {
            lock.unlock();
        }
        sequencer.settleWhatIsLeft();
    }

    /** Concludes a slow run, or drops it. Returns another one that the caller has to make, or null. */
    private @Nullable Run endSlowRun(Run run) {
        List<Runnable> actions;
        Run next;
        lock.lock();
        try {
            decider.settle();
            decider.users.finished(run);
            run.pending.progress().state = Progress.State.OTHER;
            endedRun = run;
            pin.ended(run.pending);
            if (decider.isOutdated(run) && !run.exceedsLimit()) {
                decider.waiting.wake(run.pending);
            } else if (run.pending.waiting) { // Otherwise its epoch has ended, and it has failed.
                decider.conclude(run);
            }
            if (run.pending.sequence == 0 && !run.pending.keepsKeys()) {
                decider.waiting.unclaim(run.pending);
            }
            decider.settle();
            sequencer.sweeper().sweepSoon(run.prior.pieceGenerations());
            next = nextRun;
            endedRun = null;
            nextRun = null;
            actions = decider.outbox.take();
        } finally {
            lock.unlock();
            run.prior.endLoan();
        }
        sequencer.act(actions);
        return next;
    }

    // ---- For the runs.

    @Override
    public KeyExpiry expiry() {
        return sequencer.expiry();
    }

    @Override
    public ThreadShare largeRuns() {
        return sequencer.largeRuns;
    }

    @Override
    public boolean use(PendingCommand command, HeldKey key, boolean slow) {
        lock.lock(); // A quick run has it already.
        try {
            PendingCommand owner = command.owner();
            return (owner.waiting || !slow) && decider.overlay.use(owner, key, slow);
        } finally {
            lock.unlock();
            if (slow) {
                sequencer.settleWhatIsLeft();
            }
        }
    }

    @Override
    public @Nullable PendingCommand lastWriteIn(RangeSet ranges) {
        lock.lock();
        try {
            return decider.overlay.lastWriteIn(ranges);
        } finally {
            lock.unlock();
            sequencer.settleWhatIsLeft();
        }
    }

    @Override
    public @Nullable StoreException writePiece(PendingCommand command, WriteBatch rows) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        PendingCommand write = sequencer.systemWrite(outcome::complete);
        Proposer log = sequencer.proposer();
        PreparedWrite prepared;
        try {
            prepared = write.prepare(log, rows, null);
        } catch (StoreException e) {
            return e;
        }
        lock.lock();
        try {
            if (!command.waiting) { // Its epoch has ended, and it has failed.
                outcome.complete(new Outcome.Failed(new StoreException(StoreException.Kind.CLOSED, "no leader")));
            } else if (decider.admission.enter(write)) {
                decider.propose(write, new Effects(new WriteBatch(), null, log, prepared, null));
            } else {
                outcome.complete(new Outcome.Failed(decider.admission.overloaded(command.tenant())));
            }
        } finally {
            lock.unlock();
        }
        sequencer.act(sequencer.settleWithLock());
        ShardHooks shard = sequencer.shard();
        return (shard == null ? outcome.join() : shard.await(outcome)) instanceof Outcome.Failed failed
                ? failed.failure()
                : null;
    }

    @Override
    public void allowValue(int bytes) {
        allowing.accept(bytes);
    }

    @Override
    public void progressed(PendingCommand command, long nowNanos) {
        advance(command, nowNanos);
        if (pin.blocksOthers()) {
            lock.lock();
            try {
                pin.unpinIfOld(nowNanos);
            } finally {
                lock.unlock();
            }
            sequencer.act(sequencer.settleWithLock());
        }
    }

    @Override
    public void readsDisk() {
        coldReads.incrementAndGet();
    }
}
