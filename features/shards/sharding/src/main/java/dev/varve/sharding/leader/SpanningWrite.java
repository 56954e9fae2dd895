package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Progress;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Run;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.Setback;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A command with keys in several shards, on the leader of its home. Each attempt takes the first four steps of
 * {@code docs/design/shards.md}: lock, run, prepare, decide. The {@link Coordinator} takes the further ones.
 *
 * <p>The command's place in the queues of the sequencer is its lock in the home, and a {@link LockSet} has the
 * others. Before the command waits for a key or for memory in the home, it ends its attempt. Guarded by the sequencer's
 * lock.
 */
final class SpanningWrite implements Role {

    /** A step over so many keys is work that counts as {@link Progress}. */
    private static final int MANY_KEYS = 1000;

    /** A command fails when so many attempts were lost after they had begun to write pieces. */
    private static final int LOST_ATTEMPTS_MAX = 3;

    private enum State {
        /** The attempt takes its locks. */
        LOCKING,
        /** It holds all locks, and its runs may begin. */
        LOCKED,
        /** The shards whose locks lag log the time of its next run. */
        TIMING,
        /** Its run writes nothing, and it waits for the commit of what the run has read. */
        ANSWERED,
        /** The participants confirm their locks, or prepare. */
        VOTING,
        /** The decision is proposed. */
        DECIDING
    }

    /** The throttles of other shards may delay a write this long in all. It may have waited in its home too. */
    private static final long THROTTLE_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(500);

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final Coordinator coordinator;
    private final PendingCommand pending;
    private final LockMemory limit;
    private final HomeMemory keyMemory;

    /** Until when other shards may throttle the write. At least half of its time remains after that. */
    private final long throttledNanos;

    private int attempts;
    private int lostAttempts;

    /** Null between attempts. */
    private @Nullable Attempt attempt;

    /** Why the last attempt has ended. */
    private @Nullable Setback setback;

    /** Whether a run has mixed times. Later ones then hold back expiry in the home. */
    private boolean hasMixedTimes;

    private boolean ended;

    SpanningWrite(ShardLeader leader, Coordinator coordinator, PendingCommand pending) {
        this.leader = leader;
        this.steps = leader.steps;
        this.coordinator = coordinator;
        this.pending = pending;
        this.limit = leader.budgets.limit;
        this.keyMemory = new HomeMemory(leader.budgets.homeKeys, pending.tenant());
        long now = steps.state().nanos();
        boolean isOfClient = !pending.tenant().equals(Tenant.SYSTEM);
        this.throttledNanos = now + (isOfClient ? Math.min(THROTTLE_NANOS_MAX, pending.nanosLeftAt(now) / 2) : 0);
    }

    private final class Attempt implements LockSet.Owner {
        final AttemptId id = coordinator.begin();
        final Descriptor home = leader.descriptor();
        final LockSet locks = new LockSet(leader.calls, id, pending.tenant(), limit, this);
        final Progress progress = pending.progress();

        /** Later attempts report no steps, since a command that is only repeated must reach its deadline. */
        final boolean reportsSteps;

        State state = State.LOCKING;

        /** The time by which its last run judges the deadlines of all shards. */
        long micros;

        /** Continues the locking when the command is first in its home again. */
        @Nullable
        Runnable entered;

        @Nullable
        Slices slices;

        /** The run that has ended, and whose result the attempt carries out. */
        @Nullable
        Run run;

        Attempt(int keys) {
            reportsSteps = attempts == 1 && keys >= MANY_KEYS;
        }

        /** Takes a step under the sequencer's lock, unless this attempt has ended. */
        void step(Runnable step) {
            steps.locked(() -> {
                if (attempt == this) {
                    step.run();
                }
            });
        }

        /** Returns the callback for a step of the lock set. */
        Consumer<@Nullable Setback> then(Runnable next) {
            return failed -> {
                if (failed == null) {
                    noteStep();
                }
                step(failed == null ? next : () -> repeat(failed));
            };
        }

        void noteStep() {
            if (reportsSteps) {
                advanced(0);
            }
        }

        Run run() {
            return Objects.requireNonNull(run);
        }

        @Override
        public Descriptor home() {
            return home;
        }

        @Override
        public boolean isLate() {
            return pending.isLateAt(steps.state().nanos());
        }

        @Override
        public int throttleMillis() {
            return (int) TimeUnit.NANOSECONDS.toMillis(
                    Math.max(0, throttledNanos - steps.state().nanos()));
        }

        @Override
        public void beforeWait(boolean leavesHome) {
            step(() -> {
                steps.releaseMemory(pending); // The holder of the lock may wait for that memory.
                if (leavesHome) {
                    steps.dequeue(pending);
                }
                pending.waitsFor(WaitObserver.Wait.LOCK);
            });
        }

        @Override
        public void enterHome(Runnable then) {
            step(() -> {
                entered = then;
                steps.awaitTurn(pending);
            });
        }

        @Override
        public int idleMillis() {
            return progress.idleMillis(steps.state().nanos(), ShardRequest.NEVER);
        }

        @Override
        public void advanced(int idleMillis) {
            long nanos = progress.advancedBefore(steps.state().nanos(), idleMillis);
            WaitObserver observer = pending.command().observer();
            if (observer != null) {
                observer.advanced(nanos);
            }
        }
    }

    @Override
    public boolean takeTurn() {
        Attempt now = attempt;
        if (now == null) {
            lock();
        } else if (now.state == State.LOCKING) {
            pending.waitsFor(WaitObserver.Wait.LOCK);
            steps.later(Objects.requireNonNull(now.entered));
        } else if (now.state == State.LOCKED || now.state == State.TIMING) {
            run(now);
        } else {
            confirm(now);
        }
        return false;
    }

    // ---- Step 1: lock ----

    private void lock() {
        if (attempts++ >= WriteSequencer.RUNS_MAX) {
            giveUp(WriteSequencer.RUNS_MAX);
            return;
        }
        List<byte[]> keys = pending.userKeys();
        List<KeyRange> ranges = pending.ranges();
        if (!holdsMemory(limit.bytesOf(keys, ranges))) {
            return;
        }
        steps.enqueue(pending);
        Attempt next = new Attempt(keys.size());
        attempt = next;
        pending.waitsFor(WaitObserver.Wait.LOCK);
        steps.later(() -> {
            next.noteStep();
            next.locks.lock(keys, ranges, next.then(() -> {
                next.state = State.LOCKED;
                pending.waitsFor(null);
                steps.wake(pending); // The sequencer checks deadline and rights again.
            }));
            next.noteStep();
        });
    }

    /** Takes the memory for the keys. Returns false if the command waits for it, or was refused. */
    private boolean holdsMemory(long bytes) {
        if (bytes > limit.bytesMax()) {
            steps.refuse(pending, limit.tooLarge());
            return false;
        } else if (keyMemory.tryHold(bytes)) {
            return true;
        }
        leaveHome();
        pending.waitsFor(WaitObserver.Wait.MEMORY);
        keyMemory.await(bytes, () -> leader.calls.later(() -> steps.locked(this::returnHome), 0));
        return false;
    }

    private void leaveHome() {
        steps.releaseMemory(pending);
        steps.dequeue(pending);
    }

    private void returnHome() {
        if (!ended) {
            steps.awaitTurn(pending);
        }
    }

    // ---- Step 2: run ----

    private void run(Attempt now) {
        if (now.locks.setback() != null
                || now.home.version() != leader.descriptor().version()) {
            repeat(now.locks.setback());
        } else if (pending.runs() >= WriteSequencer.RUNS_MAX) {
            giveUp(WriteSequencer.RUNS_MAX);
        } else if (now.state == State.TIMING || hasOneTime(now)) {
            now.state = State.LOCKED;
            steps.startSlowRun(pending);
        } else {
            now.state = State.TIMING;
            long micros = now.micros;
            steps.later(() -> now.locks.passTime(micros, now.then(() -> steps.wake(pending))));
        }
    }

    /** Chooses the time of the next run, the latest of all shards. Returns false if a lock lags behind that. */
    private boolean hasOneTime(Attempt now) {
        if (hasMixedTimes || pending.hasLostToExpiry()) {
            steps.pinTime(pending);
        }
        steps.state().advanceClock(now.locks.latestMicros());
        now.micros = steps.state().clusterMicros();
        return !now.locks.lags(now.micros);
    }

    @Override
    public long judgedMicros() {
        return attempt == null ? 0 : attempt.micros;
    }

    /**
     * Returns whether a run may have found a key or field, and missed one that expired no earlier. That takes a key
     * which was not named, and so was locked late. The next attempt names it.
     */
    private boolean mixesTimes(Attempt now, Run run) {
        long foreignMicros = Math.max(now.micros, now.locks.latestMicros());
        long latestMicros = Math.max(foreignMicros, leader.loggedMicros());
        boolean mixes = hasLive(now, run, latestMicros) && (steps.nameKeys(run) || hasLive(now, run, foreignMicros));
        hasMixedTimes |= mixes;
        return mixes;
    }

    private static boolean hasLive(Attempt now, Run run, long micros) {
        return run.earliestLiveMicros() <= micros || now.locks.lags(micros);
    }

    /** Returns the locks under which a run reads foreign keys. */
    LockSet locks() {
        return Objects.requireNonNull(attempt).locks;
    }

    @Override
    public Proposer proposer(Proposer log) {
        Attempt now = Objects.requireNonNull(attempt);
        now.slices =
                new Slices(log, steps.state(), now.id, now.home, now.locks, () -> KeepAdvice.of(pending, now.locks));
        return now.slices;
    }

    @Override
    public Executor threads(Executor pool) {
        return task -> leader.runs.execute(leader.calls.waitingThreads(), task);
    }

    @Override
    public boolean stopped(Run.Wait wait) {
        if (wait == Run.Wait.SHARD) {
            repeat(locks().setback());
            return false;
        } else if (wait != Run.Wait.COMMIT && wait != Run.Wait.THREAD) { // These need no lock and no memory.
            abort();
        }
        return true;
    }

    @Override
    public boolean ran(Run run) {
        Attempt now = Objects.requireNonNull(attempt);
        if (now.locks.setback() != null || mixesTimes(now, run)) {
            repeat(now.locks.setback());
            return false;
        }
        now.run = run;
        steps.keep(run);
        if (run.writes()) {
            prepare(now);
        } else if (steps.lastWrite() != null && run.dependsOnLog()) {
            now.state = State.ANSWERED; // The foreign keys must not change before these writes are committed.
            steps.awaitEnd(pending, steps.lastWrite());
        } else {
            confirm(now);
        }
        return false;
    }

    @Override
    public boolean keepsKeys() {
        return attempt != null && attempt.run != null;
    }

    /** Answers a command that writes nothing, if all its locks are still valid. */
    private void confirm(Attempt now) {
        now.state = State.VOTING;
        pending.waitsFor(WaitObserver.Wait.LOCK);
        long liveMicros = now.run().foreignLiveMicros();
        steps.later(() -> now.locks.confirm(liveMicros, now.then(() -> {
            Run run = now.run();
            if (leader.isValid(run)) {
                end();
                steps.answer(run);
            } else {
                repeat(null);
            }
        })));
    }

    // ---- Steps 3 and 4: prepare and decide ----

    private void prepare(Attempt now) {
        if (steps.logExpiries(now.run())) {
            now.state = State.VOTING;
            pending.waitsFor(WaitObserver.Wait.PREPARE);
            Slices slices = Objects.requireNonNull(now.slices);
            long liveMicros = now.run().foreignLiveMicros();
            steps.later(() -> now.locks.prepare(slices::of, liveMicros, now.then(() -> decide(now))));
        }
    }

    private void decide(Attempt now) {
        Slices slices = Objects.requireNonNull(now.slices);
        pending.waitsFor(null);
        steps.unpinTime(pending);
        if (!leader.isValid(now.run())) {
            repeat(null);
            return;
        }
        Proposer log = steps.proposer();
        try {
            log.reserve(slices.homeClaim(), slices.homeBytes());
        } catch (StoreException e) {
            steps.refuse(pending, e);
            return;
        }
        if (steps.hasRoom(now.run())) {
            now.state = State.DECIDING;
            log.exceed(now.locks.revision());
            steps.propose(now.run());
        }
        log.release(slices.homeBytes());
    }

    @Override
    public void written(PendingCommand write) {
        Attempt now = Objects.requireNonNull(attempt);
        Slices slices = now.slices;
        StoreException failure = write.failure();
        if (failure == null || failure.outcomeUnknown()) {
            now.locks.abandon();
            forget(now);
        }
        if (failure == null) {
            coordinator.committed(now.id, Objects.requireNonNull(slices).participants(), write.revision());
        }
        end();
    }

    // ---- Ending ----

    /**
     * Ends the attempt, and lets the command make another one.
     *
     * @param reason null if the home has changed under the attempt
     */
    private void repeat(@Nullable Setback reason) {
        boolean losesPieces =
                reason != null && attempt != null && attempt.locks.sentPieces().hasBegun();
        abort();
        setback = reason;
        if (losesPieces && !Objects.requireNonNull(reason).isFinal() && ++lostAttempts == LOST_ATTEMPTS_MAX) {
            giveUp(LOST_ATTEMPTS_MAX);
            return;
        }
        long pauseMillis = reason == null ? 0 : reason.pauseMillis(attempts);
        // The failure at the deadline would not name the shard that is in the way.
        boolean isLast = pauseMillis > 0
                && pending.isLateAt(steps.state().nanos() + TimeUnit.MILLISECONDS.toNanos(2 * pauseMillis));
        if (reason != null && (reason.isFinal() || isLast)) {
            steps.refuse(pending, reason.failure());
        } else if (pauseMillis == 0) {
            steps.awaitTurn(pending);
        } else {
            leaveHome();
            // Commands that have competed for memory must not retry at the same time.
            leader.after(pauseMillis + steps.state().random().nextLong(pauseMillis / 2 + 1), this::returnHome);
        }
    }

    private void giveUp(int starts) {
        String reason = setback == null
                ? "other writes used its keys; nothing was written"
                : setback.failure().getMessage();
        steps.refuse(
                pending,
                new StoreException(
                        StoreException.Kind.OVERLOADED, "the write was started " + starts + " times, since " + reason));
    }

    /** Ends the attempt, if there is one. It has no decision, and will never get one. */
    private void abort() {
        Attempt now = attempt;
        if (now != null) {
            coordinator.aborted(now.id);
            steps.unpinTime(pending);
            steps.later(now.locks::close);
            forget(now);
        }
    }

    /** A call to a silent shard may still refer to the attempt, whose values are no longer charged. */
    private void forget(Attempt now) {
        if (now.run != null) {
            steps.release(now.run);
        }
        now.run = null;
        now.slices = null;
        attempt = null;
    }

    @Override
    public void refused(StoreException reason) {
        end();
    }

    private void end() {
        abort();
        ended = true;
        keyMemory.release();
        pending.waitsFor(null);
        coordinator.ended(this);
    }

    /** Fails the command at the end of an epoch, unless the log will tell its outcome. */
    void suspend(StoreException reason) {
        if (attempt == null || attempt.state != State.DECIDING) {
            steps.refuse(pending, reason);
        }
    }
}
