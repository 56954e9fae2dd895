package dev.varve.commands;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.PendingCommand.Follower;
import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Puts commands into one order. Each command is decided against the state that all earlier commands leave, committed or
 * not. The result of a command is a batch of plain changes. Batches are proposed in the same order.
 *
 * <h2>Deciding</h2>
 *
 * The submitting thread first encodes the command. It then decides and proposes it while holding one short lock once,
 * so the order of the log is the order of the decisions. The state before a command is the applied state, covered by
 * the {@link Overlay} of writes that are proposed but have not ended. A write enters the overlay under the same lock
 * hold in which it is proposed. It leaves the overlay after its callback, when the applied state includes it. A
 * decision reads the overlay first and the applied state second, under one lock hold. So every write is visible in at
 * least one of them at any time.
 *
 * <p>The overlay knows the value of a key, but not its revision, which is assigned only at commit. If the overlay
 * cannot decide a condition, the command waits until the key's newest write is committed. If the applied state would
 * have to read the disk, the command waits for a read on the cold-read executor. The log holds the results of
 * {@linkplain ComputedChange computed changes}, based on the same state.
 *
 * <p>A command that waits is queued on its keys; see {@link Overlay}. {@link RequestTable} describes requests with a
 * name, {@link UserBarrier} what happens when users change, {@link ValueMemory} how large values are bounded, and
 * {@link Outbox} when a command is answered.
 *
 * <h2>The committing thread</h2>
 *
 * The committing thread answers a committed write itself and adds the write to {@link #completions}. It takes the lock
 * only if the lock is free. Otherwise the thread that holds the lock processes the completion, before or after it
 * releases the lock. After a failure the committing thread always waits for the lock: once its callback returns, the
 * proposer may accept writes again, and none of them may be based on the failed write.
 *
 * <p>Thread-safe. Callbacks run without the lock.
 */
public final class WriteSequencer {

    private final StateReader state;

    /** Writes that have ended, in the order of the log. The holder of the lock removes them from the overlay. */
    private final ConcurrentLinkedQueue<PendingCommand> completions = new ConcurrentLinkedQueue<>();

    private final ReentrantLock lock = new ReentrantLock();

    /** Written under the lock. */
    private volatile Proposer proposer;

    /** The failure for new commands while the sequencer is suspended, or null. */
    @GuardedBy("lock")
    private @Nullable StoreException suspended;

    @GuardedBy("lock")
    private final Overlay overlay = new Overlay();

    @GuardedBy("lock")
    private final WaitingCommands waiting;

    @GuardedBy("lock")
    private final Outbox outbox;

    @GuardedBy("lock")
    private long lastSequence;

    /** Guarded by the lock, except for {@link Admission#isCrowded}. */
    private final Admission admission;

    private final ValueMemory memory;
    private final RequestTable requests;
    private final KeyExpiry expiry;

    @GuardedBy("lock")
    private final UserBarrier users;

    /**
     * Creates a sequencer with nothing in flight. It owns neither threads nor files, so it need not be closed.
     *
     * @param state the applied state
     * @param proposer the log
     * @param coldReads runs reads that may wait for the disk. It must run or reject every task. A rejected read fails
     *     its command with {@link StoreException.Kind#OVERLOADED}
     * @param limits limits for the commands in flight
     */
    public WriteSequencer(StateReader state, Proposer proposer, Executor coldReads, SequencerLimits limits) {
        this.state = state;
        this.proposer = proposer;
        this.memory =
                new ValueMemory(Math.min(limits.maxBytes(), Runtime.getRuntime().maxMemory() / 8), state.limits());
        this.admission = new Admission(limits, memory);
        this.outbox = new Outbox(admission);
        this.requests = new RequestTable(state, coldReads, limits.maxRequests());
        this.waiting = new WaitingCommands(
                overlay, state, requests, new ColdReads(state, coldReads, memory, this::readEnded), outbox, memory);
        this.users = new UserBarrier(state);
        this.expiry = new KeyExpiry(state, this);
    }

    /**
     * Submits a command. Never blocks. Commands that name a common key take effect in the order of their submission.
     *
     * @param durability how durable the effects must be before the callback is called
     * @param callback called once with the outcome, possibly before this method returns
     */
    public void submit(Command command, Durability durability, CommandCallback callback) {
        PendingCommand pending;
        do {
            try {
                pending = new PendingCommand(
                        this,
                        state,
                        proposer,
                        command,
                        requests.note(command),
                        durability,
                        callback,
                        admission.isCrowded());
            } catch (StoreException e) {
                callback.failed(e);
                return;
            }
        } while (!enter(pending));
    }

    /**
     * Decides a command or queues it. Returns false, without doing anything, if the command needs a row for a newer
     * generation.
     */
    private boolean enter(PendingCommand pending) {
        List<Runnable> actions;
        lock.lock();
        try {
            RequestRecord note = pending.note;
            if (note != null && requests.isPast(note)) {
                return false;
            }
            settle();
            if (suspended != null) {
                outbox.refused(pending, suspended);
            } else if (!admission.enter(pending.sizeBytes)) {
                outbox.refused(pending, admission.overloaded());
            } else if (waiting.isBlocking(pending)) {
                waiting.enqueue(pending);
            } else {
                decide(pending);
            }
            settle();
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
        return true;
    }

    /**
     * Ends the epoch. Drops the overlay, fails every undecided command, and fails every new one until {@link #resume}.
     * Writes that were already proposed, and answers based on them, still get the outcome that their log reports.
     * Called when leadership is lost: earlier decisions must not enter the log of a later term, and nothing may be
     * decided from a state that other leaders may have changed.
     *
     * @param reason the failure of these commands; its kind must mean that nothing was written
     */
    public void suspend(StoreException reason) {
        List<Runnable> actions;
        lock.lock();
        try {
            settle();
            suspended = reason;
            expiry.end();
            for (PendingCommand command : waiting.clear()) {
                outbox.failed(command, reason);
            }
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    /**
     * Starts the next epoch. Call this when leadership is won and an entry of the new term has been applied, or when
     * all proposals of the same term have ended. Only then does the applied state include every write of earlier
     * epochs, which the overlay no longer contains.
     *
     * @param next the log of the new epoch. Under Raft it is bound to its term, so it refuses later writes
     */
    public void resume(Proposer next) {
        lock.lock();
        try {
            if (suspended == null) {
                throw new IllegalStateException("only a suspended sequencer can be resumed");
            }
            proposer = next;
            suspended = null;
            requests.reset();
            users.begin();
            expiry.begin();
        } finally {
            lock.unlock();
        }
        settleWhatIsLeft();
    }

    /** Notes from now on which of these keys change, see {@link Overlay#observe}. */
    void observe(List<byte[]> keys) {
        lock.lock();
        try {
            overlay.observe(suspended == null ? keys : List.of());
        } finally {
            lock.unlock();
        }
        settleWhatIsLeft();
    }

    /** Returns what ends the keys with a deadline. The owner of this sequencer starts and closes it. */
    public KeyExpiry expiry() {
        return expiry;
    }

    /** Returns the current load. Answered commands are not counted. */
    public SequencerStats stats() {
        SequencerStats stats;
        List<Runnable> actions;
        lock.lock();
        try {
            settle();
            stats = new SequencerStats(
                    admission.commands(),
                    admission.bytes() + memory.usedBytes(),
                    waiting.size(),
                    overlay.size(),
                    waiting.readCount());
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
        return stats;
    }

    /**
     * Handles the end of a write. Called by the committing thread, or within {@link PreparedWrite#submit} if the write
     * was refused.
     */
    void ended(PendingCommand write) {
        if (write.failure == null) {
            requests.remember(write);
            expiry.expect(write.deadlineMicros());
        }
        if (lock.isHeldByCurrentThread()) {
            write.answerDue = true;
            completions.add(write);
            return;
        }
        completions.add(write);
        if (write.failure != null) {
            List<Runnable> actions;
            lock.lock();
            try {
                settle();
                actions = outbox.take();
            } finally {
                lock.unlock();
            }
            Outbox.tellEnd(write);
            act(actions);
        } else {
            Outbox.tellEnd(write);
            settleWhatIsLeft();
        }
    }

    // ---- Under the lock: decisions.

    /** Processes ended writes and decides commands whose wait is over, until none are left. */
    @GuardedBy("lock")
    private void settle() {
        while (true) {
            PendingCommand write = completions.poll();
            if (write != null) {
                release(write);
                continue;
            }
            PendingCommand command = waiting.poll();
            if (command == null) {
                return;
            }
            if (isRefused(command, command.readFailure)) {
                continue;
            }
            if (command.lacksMemory) {
                waiting.awaitMemory(command);
            } else {
                decide(command);
            }
        }
    }

    /** Decides a command that is first on all its keys, or makes it wait. */
    @GuardedBy("lock")
    private void decide(PendingCommand pending) {
        if (!users.isPassedBy(pending) && !isAllowed(pending)) {
            return;
        }
        try {
            List<Condition> conditions = pending.conditions;
            PendingCommand basis = null;
            for (int i = 0; i < conditions.size(); i++) {
                Condition condition = conditions.get(i);
                HeldKey held = overlay.find(condition);
                PendingCommand writer = held == null ? null : held.writer;
                ConditionResult finding;
                if (held == null || writer == null) {
                    finding = waiting.appliedFinding(pending, i);
                } else {
                    finding = pending.pendingFinding(held, condition);
                    basis = PendingCommand.later(basis, writer);
                }
                if (finding == null) {
                    waiting.await(pending, i);
                    return;
                }
                if (!finding.holds()) {
                    answerNegative(pending, i, finding, writer, basis);
                    return;
                }
                if (!pending.holds(condition, finding.keptBytes(), memory)) {
                    waiting.awaitMemory(pending);
                    return;
                }
                pending.take(condition, finding);
            }
            if (isComputed(pending, basis) && hasRoom(pending)) {
                propose(pending);
            }
        } catch (RuntimeException e) {
            outbox.failed(pending, ColdReads.asStoreException(e));
            waiting.dequeue(pending);
        }
    }

    /** Computes and encodes the effects. Returns false if the command was answered instead, or waits for memory. */
    @GuardedBy("lock")
    private boolean isComputed(PendingCommand pending, @Nullable PendingCommand basis) {
        Follower answer;
        try {
            pending.compute(overlay, state);
            if (!pending.holdsComputed(memory)) {
                waiting.awaitMemory(pending);
                return false;
            }
            if (!pending.changesNothing()) {
                pending.write(proposer);
                return true;
            }
            answer = new Follower(pending, PendingCommand.UNCHANGED, null, 0, null);
        } catch (StoreException e) {
            answer = new Follower(pending, -1, null, 0, e);
        }
        outbox.answer(answer, basis);
        waiting.dequeue(pending);
        return false;
    }

    /** Checks the sender's rights again. Returns false if the command waits for a change of users, or was refused. */
    @GuardedBy("lock")
    private boolean isAllowed(PendingCommand pending) {
        PendingCommand change = users.awaitedBy(pending);
        if (change != null) {
            waiting.awaitEnd(pending, change);
            return false;
        }
        return !isRefused(pending, users.check(pending));
    }

    /** Fails a command if there is a reason. Returns whether there is one. */
    @GuardedBy("lock")
    private boolean isRefused(PendingCommand pending, @Nullable StoreException reason) {
        if (reason != null) {
            outbox.failed(pending, reason);
            waiting.dequeue(pending);
        }
        return reason != null;
    }

    /** Reserves room in the request table. If it is full, fails the command and returns false. */
    @GuardedBy("lock")
    private boolean hasRoom(PendingCommand pending) {
        RequestRecord note = pending.note;
        if (note == null || !pending.takesRoom()) {
            return true;
        }
        return !isRefused(pending, requests.admit(note));
    }

    /** Proposes the effects of a command whose conditions hold. */
    @GuardedBy("lock")
    private void propose(PendingCommand pending) {
        pending.sequence = ++lastSequence;
        pending.epoch = requests.epoch();
        users.proposed(pending);
        overlay.noteChanges(pending);
        pending.write(proposer).submit();
        // If the write has ended by now, it was refused or the state includes it. If it ends right after this check, it
        // is in `completions` and leaves the overlay in the next iteration of `settle`.
        if (!pending.ended) {
            overlay.enter(pending);
        }
        waiting.dequeue(pending);
    }

    /**
     * Answers a command whose condition does not hold, at once or after the commit of the write on which the answer is
     * based.
     */
    @GuardedBy("lock")
    private void answerNegative(
            PendingCommand pending,
            int index,
            ConditionResult finding,
            @Nullable PendingCommand writer,
            @Nullable PendingCommand basis) {
        Condition failed = pending.conditions.get(index);
        int condition = pending.indexInCommand(index);
        if (failed instanceof Condition.OnRequest repeated) {
            outbox.answeredBefore(pending, repeated.id(), finding);
        } else if (pending.remembersRefusal()) {
            if (hasRoom(pending)) {
                pending.refuse(condition, finding.revision());
                propose(pending);
            }
            return;
        } else if (basis == null) {
            outbox.conditionFailed(pending, condition, finding.revision());
        } else {
            boolean exists = failed instanceof Condition.Absent;
            basis.addFollower(new Follower(pending, condition, exists ? writer : null, finding.revision(), null));
        }
        waiting.dequeue(pending);
    }

    /** Removes an ended write from the overlay, answers its followers and wakes the commands that waited for it. */
    @GuardedBy("lock")
    private void release(PendingCommand write) {
        overlay.forget(write);
        users.ended(write);
        admission.leave(write);
        if (write.failure != null && write.tookRoom()) {
            requests.giveBack(write);
        }
        if (write.answerDue) {
            outbox.ended(write);
        }
        write.followers.forEach(follower -> outbox.follow(write, follower));
        for (PendingCommand waiter : write.waiters) {
            waiting.arrived(waiter);
        }
    }

    // ---- Without the lock.

    /** Runs the deferred actions, then processes writes that ended while the lock was held. */
    private void act(List<Runnable> actions) {
        for (Runnable action : actions) {
            action.run();
        }
        settleWhatIsLeft();
    }

    /**
     * Processes ended writes. A thread that does not get the lock can return: the holder of the lock calls this method
     * after it releases the lock.
     */
    private void settleWhatIsLeft() {
        while (!completions.isEmpty() && lock.tryLock()) {
            List<Runnable> actions;
            try {
                settle();
                actions = outbox.take();
            } finally {
                lock.unlock();
            }
            for (Runnable action : actions) {
                action.run();
            }
        }
    }

    private void readEnded(
            PendingCommand pending, int index, @Nullable ConditionResult finding, @Nullable StoreException failure) {
        List<Runnable> actions;
        lock.lock();
        try {
            pending.readEnded(index, finding, failure);
            waiting.arrived(pending);
            settle();
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }
}
