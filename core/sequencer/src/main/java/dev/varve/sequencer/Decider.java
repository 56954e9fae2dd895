package dev.varve.sequencer;

import dev.varve.sequencer.PendingCommand.Follower;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.DirectReads;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Decides the commands of a {@link WriteSequencer}: it makes their quick runs, lets them wait, and proposes their
 * effects. It owns the state from which the next command is decided. Guarded by the sequencer's lock.
 */
final class Decider {

    final Overlay overlay = new Overlay();
    final WaitingCommands waiting;
    final Outbox outbox;
    final Admission admission;
    final UserBarrier users;
    final ExpiryPin pin;

    private final WriteSequencer sequencer;
    private final StateReader state;
    private final ValueMemory memory;
    private final RequestTable requests;
    private final KeyExpiry expiry;
    private final int quickSteps;
    private final QuotaGate quotas;

    /** See {@link WriteSequencer#ended}, which adds to this queue without the lock. */
    private final Queue<PendingCommand> completions;

    /** The pending writes with deadlines that no later one undercuts. So the first has the earliest deadline. */
    private final ArrayDeque<PendingCommand> expiring = new ArrayDeque<>();

    private long lastSequence;

    /** Counts the accepted writes that have failed, and the splits. A slow run may have read them, so it is dropped. */
    private long failedWrites;

    /** The latest write that was accepted in this epoch, until it has ended. */
    private @Nullable PendingCommand lastWrite;

    /** The latest {@link ExpiryTime} that was proposed in this epoch and has not failed, or 0. */
    private long expiryTimeMicros;

    /** The log may have this time, also after a write has failed. A run that judges by an earlier one logs this. */
    long leastTimeMicros;

    /** Its write, until that has ended. */
    private @Nullable PendingCommand expiryTimeWrite;

    Decider(
            WriteSequencer sequencer,
            Queue<PendingCommand> completions,
            StateReader state,
            ValueMemory memory,
            RequestTable requests,
            KeyExpiry expiry,
            int quickSteps) {
        this.sequencer = sequencer;
        this.completions = completions;
        this.state = state;
        this.memory = memory;
        this.requests = requests;
        this.expiry = expiry;
        this.quickSteps = quickSteps;
        this.admission = new Admission(memory);
        this.outbox = new Outbox(admission);
        this.waiting = new WaitingCommands(overlay, memory);
        this.users = new UserBarrier(state);
        this.pin = new ExpiryPin(state, waiting);
        this.quotas = new QuotaGate(sequencer, this, memory);
    }

    /** Forgets the writes of the epoch that ends. */
    void endEpoch() {
        expiryTimeMicros = 0;
        leastTimeMicros = 0;
        expiryTimeWrite = null;
        lastWrite = null;
        expiring.clear();
        reportExpiring();
    }

    @Nullable
    PendingCommand lastWrite() {
        return lastWrite;
    }

    void dropSlowRuns() {
        failedWrites++;
    }

    /** Returns whether the state that a slow run has read may no longer hold. */
    boolean isOutdated(Run run) {
        return isOutdated(run, expiryTimeMicros);
    }

    /**
     * A run is outdated if it may have read state that never commits or has been split off, if its user was changed, or
     * if a key has expired that it has taken as present. After an expiry, the command's next run pins the time.
     *
     * @param loggedMicros the latest {@link ExpiryTime} that was proposed
     */
    boolean isOutdated(Run run, long loggedMicros) {
        boolean expired = run.prior.earliestLiveMicros <= loggedMicros;
        run.pending.expiredDuringRun |= expired;
        return expired || run.userChanged || run.failedWrites != failedWrites;
    }

    /** Processes ended writes and decides commands whose wait is over, until none are left. */
    void settle() {
        while (true) {
            PendingCommand write = completions.poll();
            if (write != null) {
                release(write);
                continue;
            }
            PendingCommand command = waiting.poll();
            if (command == null) {
                return;
            } else if (command.waiting) { // A lock may have ended since its turn has come.
                decide(command, false);
            }
        }
    }

    /**
     * Decides a command that no other one is ahead of, or makes it wait.
     *
     * @param own whether this thread is the one of the command's sender
     */
    void decide(PendingCommand pending, boolean own) {
        ShardHooks shard = sequencer.shard();
        if ((!own && isRefused(pending, pending.ifLate(state)))
                || (!users.isPassedBy(pending) && !isAllowed(pending))
                || !quotas.resumes(pending)
                || (shard != null && !shard.takeTurn(pending))) {
            return;
        }
        Effects plain = pending.note == null && pending.command.conditions().isEmpty()
                ? pending.encodedFor(sequencer.proposer())
                : null;
        if (plain != null
                && !expiry.mayReplaceOverdue(plain.changes())
                && !PlainEvents.concern(state.events(), plain.changes())) {
            if (pending.quotas.isEmpty()
                    || quotas.admits(pending, new QuotaCharge(pending.quotas).plus(plain.changes()))) {
                propose(pending, plain);
            }
        } else if (pending.runs >= WriteSequencer.RUNS_MAX) {
            isRefused(
                    pending,
                    new StoreException(
                            StoreException.Kind.OVERLOADED,
                            "the write was started " + WriteSequencer.RUNS_MAX
                                    + " times, since other writes used its keys; nothing was written"));
        } else if (!own && pending.hasOperations() && pending.role == null) {
            sequencer.slowRuns.start(pending);
        } else {
            Run run = newRun(pending, false);
            DirectReads.begin(pending.directReads);
            run.run();
            DirectReads.end(pending.directReads);
            conclude(run);
        }
    }

    Run newRun(PendingCommand pending, boolean slow) {
        pending.runs++;
        PriorState prior = new PriorState(pending, state, sequencer.slowRuns, memory, slow, quickSteps);
        ShardHooks shard = sequencer.shard();
        prior.foreign = shard == null ? null : shard.foreignKeys(pending, prior);
        prior.judgeAt(pending.role == null ? 0 : pending.role.judgedMicros());
        Proposer log = pending.role == null ? sequencer.proposer() : pending.role.proposer(sequencer.proposer());
        return new Run(pending, prior, state, requests, log, failedWrites);
    }

    /** Proposes the effects of a run, gives its answer, or lets its command wait. */
    void conclude(Run run) {
        PendingCommand pending = run.pending;
        PriorState prior = run.prior;
        if (prior.wait != null) {
            await(pending, prior, prior.wait);
            return;
        }
        if (run.effects != null && prior.charge != null && !quotas.admits(pending, prior.charge)) {
            return;
        }
        if (prior.latestExpiredMicros > expiryTimeMicros && pin.blocks(pending)) {
            return;
        }
        if (prior.latestExpiredMicros > expiryTimeMicros && isRefused(pending, logTime(prior.nowMicros()))) {
            return;
        }
        if (pending.role != null && !pending.role.ran(run)) {
            return;
        }
        Effects effects = run.effects;
        if (effects == null) {
            PendingCommand basis =
                    PendingCommand.later(prior.basis, prior.latestExpiredMicros > 0 ? expiryTimeWrite : null);
            if (prior.expiries != null && run.answer instanceof Outcome.ConditionFailed) {
                basis = logExpiries(prior.expiries) == null ? lastWrite : basis; // The retry must not meet these keys.
            }
            answer(run, basis);
        } else if (!isRefused(pending, logExpiries(prior.expiries)) && hasRoom(pending, effects)) {
            if (prior.dropsRows) {
                pending.dropsRows = true;
                waiting.enqueue(pending);
            }
            propose(pending, effects);
        }
    }

    /** Ends a command whose run writes nothing. It is answered when the write on which it is based has ended. */
    void answer(Run run, @Nullable PendingCommand basis) {
        outbox.answer(new Follower(run.pending, Objects.requireNonNull(run.answer), run.writer), basis);
        waiting.dequeue(run.pending);
    }

    private void await(PendingCommand pending, PriorState prior, Run.Wait wait) {
        pending.use(prior.used());
        if (prior.wantedRange != null) {
            pending.use(prior.wantedRange);
        } else if (!prior.wantedClaims.isEmpty()) {
            pending.claim(prior.wantedClaims);
        }
        pending.progress().state = wait == Run.Wait.MEMORY ? Progress.State.AWAITS_MEMORY : Progress.State.OTHER;
        if (pending.role != null && !pending.role.stopped(wait)) {
            return;
        }
        switch (wait) {
            case SHARD -> Objects.requireNonNull(sequencer.shard()).span(pending);
            case TURN -> waiting.awaitTurn(pending);
            case COMMIT -> waiting.awaitEnd(pending, prior.basis);
            case MEMORY -> waiting.awaitMemory(pending);
            case DISK, THREAD -> awaitDisk(pending, wait);
        }
    }

    private void awaitDisk(PendingCommand pending, Run.Wait wait) {
        waiting.enqueue(pending);
        Executor loop = pending.eventLoop();
        DirectReads reads = pending.directReads;
        if (loop != null && reads != null && reads.hasMisses()) {
            outbox.add(() -> sequencer.repeatAfter(reads, loop, pending));
        } else if (loop != null && wait == Run.Wait.DISK && pending.meritsSecondRun()) {
            outbox.add(() -> sequencer.repeatOn(loop, pending));
        } else {
            sequencer.slowRuns.start(pending);
        }
    }

    /** Proposes that the deadlines up to a time have passed. Returns why that is not possible, or null. */
    private @Nullable StoreException logTime(long judgedMicros) {
        long micros = Math.max(judgedMicros, leastTimeMicros);
        PendingCommand write = sequencer.systemWrite(outcome -> {});
        StoreException refusal = proposeSystem(write, new ExpiryTime(micros), new Expiries.Part());
        if (refusal == null) {
            expiryTimeMicros = micros;
            leastTimeMicros = micros;
            expiryTimeWrite = write;
            ShardHooks shard = sequencer.shard();
            if (shard != null) {
                shard.timeLogged(micros);
            }
        }
        return refusal;
    }

    /** Proposes that keys have expired. Returns why that is not possible, or null. */
    @Nullable
    StoreException logExpiries(@Nullable Expiries expiries) {
        if (expiries == null) {
            return null;
        }
        for (Expiries.Part part : expiries.parts()) {
            SystemRows frames = write -> part.keys().addTo(write, state.events());
            StoreException refusal = proposeSystem(sequencer.systemWrite(outcome -> {}), frames, part);
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    /** Proposes frames that let some keys expire, or none. Returns why that is not possible, or null. */
    private @Nullable StoreException proposeSystem(PendingCommand write, SystemRows frames, Expiries.Part expired) {
        WriteBatch rows = new WriteBatch();
        expired.rows().addTo(rows);
        PreparedWrite prepared;
        try {
            prepared = write.prepare(sequencer.proposer(), rows, frames);
        } catch (StoreException e) {
            return e;
        }
        if (!admission.enter(write)) {
            return admission.overloaded(Tenant.SYSTEM);
        }
        WriteBatch deletes = new WriteBatch();
        expired.keys().addTo(deletes);
        propose(
                write,
                new Effects(
                        deletes,
                        Map.of(),
                        null,
                        sequencer.proposer(),
                        prepared,
                        List.of(),
                        null,
                        Long.MAX_VALUE,
                        expired.keys().expired()));
        return write.inOverlay ? null : write.failure;
    }

    /** Checks the sender's rights again. Returns false if the command waits for a change of users, or was refused. */
    private boolean isAllowed(PendingCommand pending) {
        PendingCommand change = users.awaitedBy(pending);
        if (change != null) {
            waiting.awaitEnd(pending, change);
            return false;
        }
        return !isRefused(pending, users.check(pending));
    }

    /** Fails a command if there is a reason. Returns whether there is one. */
    boolean isRefused(PendingCommand pending, @Nullable StoreException reason) {
        if (reason != null) {
            outbox.failed(pending, reason);
            waiting.dequeue(pending);
            if (pending.role != null) {
                pending.role.refused(reason);
            }
        }
        return reason != null;
    }

    /** Reserves room in the request table. If it is full, fails the command and returns false. */
    boolean hasRoom(PendingCommand pending, Effects effects) {
        RequestRecord note = effects.note();
        return note == null || !pending.takesRoom() || !isRefused(pending, requests.admit(note));
    }

    void propose(PendingCommand pending, Effects effects) {
        pending.decided(effects);
        pending.sequence = ++lastSequence;
        pending.epoch = requests.epoch();
        users.proposed(pending);
        effects.write().submit();
        lastWrite = pending.ended ? lastWrite : pending;
        if (effects.earliestMicros() != Long.MAX_VALUE && pending.failure == null) {
            noteExpiring(pending);
        }
        if (pending.claims != null || pending.keepsKeys()) {
            return; // It keeps all its keys until it has ended, so no run can depend on it.
        }
        // If the write has ended by now, it was refused or the state includes it. If it ends right after this check, it
        // is in `completions` and leaves the overlay in the next iteration of `settle`.
        if (!pending.ended) {
            overlay.enter(pending);
        }
        waiting.dequeue(pending);
    }

    private void noteExpiring(PendingCommand write) {
        long micros = write.effects().earliestMicros();
        while (!expiring.isEmpty() && expiring.getLast().effects().earliestMicros() >= micros) {
            expiring.removeLast();
        }
        expiring.add(write);
        reportExpiring();
    }

    private void reportExpiring() {
        expiry.pending(
                expiring.isEmpty()
                        ? Long.MAX_VALUE
                        : expiring.getFirst().effects().earliestMicros());
    }

    /** Removes an ended write from the overlay, answers its followers and wakes the commands that waited for it. */
    private void release(PendingCommand write) {
        overlay.forget(write);
        waiting.dequeue(write);
        users.ended(write);
        admission.leave(write);
        write.released = true;
        while (!expiring.isEmpty() && expiring.getFirst().released) {
            expiring.remove();
            reportExpiring();
        }
        if (write.failure != null) {
            write.decided(write.effects().ended());
            failedWrites += write.inOverlay ? 1 : 0;
            expiryTimeMicros = write == expiryTimeWrite ? 0 : expiryTimeMicros;
            if (write.takesRoom()) {
                requests.giveBack(write);
            }
        }
        expiryTimeWrite = write == expiryTimeWrite ? null : expiryTimeWrite;
        lastWrite = write == lastWrite ? null : lastWrite;
        if (write.role != null) {
            write.role.written(write);
        }
        if (write.answerDue) {
            outbox.tellLater(write, write.outcome());
        }
        if (!write.followers.isEmpty() || !write.waiters.isEmpty()) {
            write.followers.forEach(follower -> outbox.follow(write, follower));
            write.waiters.forEach(waiting::wake);
        }
    }
}
