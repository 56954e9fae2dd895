package dev.varve.commands;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.PendingCommand.Follower;
import dev.varve.commands.shards.ShardCalls;
import dev.varve.commands.sharing.Tenant;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Puts commands into one order. Each command is decided against the state that all earlier commands leave, committed or
 * not. The result of a command is a batch of plain changes. Batches are proposed in the same order.
 *
 * <h2>Deciding</h2>
 *
 * A command is decided and proposed during one hold of a short lock, so the order of the log is the order of the
 * decisions. The state before a command is the applied state, covered by the {@link Overlay} of writes that are
 * proposed but have not ended. A write enters the overlay under the same lock hold in which it is proposed. It leaves
 * the overlay after its callback, when the applied state includes it. So every write is visible in at least one of them
 * at any time.
 *
 * <p>A plain write is encoded before the lock, and needs no decision. Any other command gets a {@link Run}. A <em>quick
 * run</em> is made by the submitting thread under the lock, so nothing can interfere. If it stops, the command queues
 * on its keys and waits; see {@link PriorState.Wait}. A <em>slow run</em> is made by a thread of the read pool without
 * the lock, once the command owns its keys. It is dropped if it may have read state that never commits, if a key that
 * it has read has expired since, or if its user was changed. After an expiry the next run <em>pins</em> the
 * {@link ExpiryTime}: commands that would advance it wait. The committing thread never applies the operations of
 * commands that have waited.
 *
 * <p>A quick run that misses its only key in memory has usually made the system start to read it. So the sender's event
 * loop makes a second quick run after its other requests. On a busy server the key is mostly there by then, and the
 * command is spared two thread switches.
 *
 * <p>{@link PieceWriter} describes writes of any size, {@link RequestTable} requests with a name, {@link UserBarrier}
 * what happens when users change, {@link ValueMemory} how large values are bounded, {@link ExpiryTime} when keys have
 * expired, {@link Outbox} when a command is answered, and {@link ShardLeader} what a shard adds.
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

    /** A command whose runs are stopped or dropped so often fails. */
    static final int RUNS_MAX = 32;

    /** For so long a run may keep the keys of other users from expiring. */
    private static final long PIN_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** The deadline of a command that may wait for any time. */
    public static final long NO_DEADLINE = Long.MIN_VALUE;

    /** Raises the level of the cluster. */
    @FunctionalInterface
    public interface Raising {

        /** Passes null to the callback once the cluster has the level, or why it has not. */
        void require(int level, Consumer<@Nullable StoreException> callback);
    }

    private final StateReader state;
    private final Executor pool;
    private final int quickSteps;
    private final Host host = new Host();
    final ThreadShare largeRuns;
    private final Consumer<Progress.Runs> spreading = this::spread;
    private final AtomicLong coldReads = new AtomicLong();

    /** Writes that have ended, in the order of the log. The holder of the lock removes them from the overlay. */
    private final ConcurrentLinkedQueue<PendingCommand> completions = new ConcurrentLinkedQueue<>();

    private final ReentrantLock lock = new ReentrantLock();

    /** Written under the lock. */
    private volatile Proposer proposer;

    private volatile BiConsumer<Sender, List<KeyRange>> rangeDeletes = (sender, ranges) -> {};

    private volatile Raising raising = (level, callback) -> callback.accept(null);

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

    @GuardedBy("lock")
    private final Admission admission;

    private final ValueMemory memory;
    private final RequestTable requests;
    private final KeyExpiry expiry;
    private final RowSweeper sweeper;

    @GuardedBy("lock")
    private final UserBarrier users;

    /** When {@link Progress} was last spread. */
    private volatile long spreadNanos;

    /** Counts the accepted writes that have failed, and the splits. A slow run may have read them, so it is dropped. */
    @GuardedBy("lock")
    private long failedWrites;

    /** The latest write that was accepted in this epoch, until it has ended. */
    @GuardedBy("lock")
    private @Nullable PendingCommand lastWrite;

    /** Null unless the store is a shard, or may become one. Written under the lock. */
    private volatile @Nullable ShardLeader shard;

    /** The latest {@link ExpiryTime} that was proposed in this epoch and has not failed, or 0. */
    @GuardedBy("lock")
    private long expiryTimeMicros;

    /** Its write, until that has ended. */
    @GuardedBy("lock")
    private @Nullable PendingCommand expiryTimeWrite;

    /** The slow run that pins the expiry time, or null. */
    @GuardedBy("lock")
    private @Nullable Run pinningRun;

    @GuardedBy("lock")
    private long pinnedSinceNanos;

    /** Whether that run blocks a command of another user. Written under the lock. */
    private volatile boolean pinBlocksOthers;

    /** The commands that must advance the expiry time, and wait for the end of that run. */
    @GuardedBy("lock")
    private final List<PendingCommand> blockedByPin = new ArrayList<>();

    /** The slow run that the holder of the lock has just ended, so that it can make the next one; or null. */
    @GuardedBy("lock")
    private @Nullable Run endedRun;

    /** The slow run that the thread of {@link #endedRun} makes next, or null. */
    @GuardedBy("lock")
    private @Nullable Run nextRun;

    /**
     * Creates a sequencer with nothing in flight. It owns neither threads nor files, so it need not be closed.
     *
     * @param state the applied state
     * @param proposer the log
     * @param pool makes the slow runs, which may wait for the disk. It must run or reject every task. A rejected run
     *     fails its command with {@link StoreException.Kind#OVERLOADED}
     * @param limits limits for the commands in flight
     */
    public WriteSequencer(StateReader state, Proposer proposer, Executor pool, SequencerLimits limits) {
        this(state, proposer, pool, limits, limits.maxBytes());
    }

    /** @param valueBytes a further limit for the {@link ValueMemory} */
    WriteSequencer(StateReader state, Proposer proposer, Executor pool, SequencerLimits limits, long valueBytes) {
        this(state, proposer, pool, new SequencerMemory(state, limits, valueBytes));
    }

    /** Creates one of the sequencers of a node. Its owner must {@linkplain #leave give back} its share. */
    public WriteSequencer(StateReader state, Proposer proposer, Executor pool, SequencerMemory node) {
        SequencerLimits limits = node.limits;
        this.state = state;
        this.pool = pool;
        this.quickSteps = limits.quickSteps();
        this.proposer = proposer;
        this.memory = new ValueMemory(node, () -> act(settleWithLock()));
        this.admission = new Admission(memory);
        this.outbox = new Outbox(admission);
        this.requests = new RequestTable(state, pool, limits.maxRequests(), node::slotsKnown);
        this.waiting = new WaitingCommands(overlay, memory);
        this.users = new UserBarrier(state);
        this.expiry = new KeyExpiry(state, this);
        this.sweeper = new RowSweeper(state, this);
        this.spreadNanos = state.nanos();
        this.largeRuns = node.largeRuns;
        node.join(spreading);
    }

    /**
     * Submits a command. Never blocks. Commands that name a common key take effect in the order of their submission,
     * unless one of them has to wait for a key that it did not name.
     *
     * @param durability how durable the effects must be before the callback is called
     * @param callback called once with the outcome, possibly before this method returns
     */
    public void submit(Command command, Durability durability, Consumer<Outcome> callback) {
        submit(command, durability, NO_DEADLINE, callback);
    }

    /**
     * Submits a command that fails, without a run, if it has waited beyond a deadline. So commands that nobody awaits
     * any more keep no thread busy.
     *
     * @param deadlineNanos on the ticker of the store. The command's {@link WaitObserver} may move it
     */
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        PendingCommand pending;
        do {
            try {
                pending = new PendingCommand(
                        this, state, command, requests.note(command), durability, deadlineNanos, callback, isCrowded());
                pending.encodeEarly(proposer);
                if (command.operations().size() > 1) {
                    state.keys().expect(command.keys());
                }
            } catch (StoreException e) {
                callback.accept(new Outcome.Failed(e));
                return;
            }
        } while (!enter(pending));
    }

    @SuppressWarnings("GuardedBy") // Admission answers this without the lock.
    private boolean isCrowded() {
        return admission.isCrowded();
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
                outbox.tellLater(pending, new Outcome.Failed(suspended));
            } else if (!admission.enter(pending)) {
                outbox.tellLater(pending, new Outcome.Failed(admission.overloaded(pending.tenant())));
            } else if (overlay.hasWaiting(pending)) {
                waiting.enqueue(pending);
                if (shard != null) {
                    shard.queued();
                }
            } else {
                decide(pending, true);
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
            expiryTimeMicros = 0;
            expiryTimeWrite = null;
            lastWrite = null;
            expiry.end();
            sweeper.end();
            if (shard != null) {
                shard.suspend(reason);
            }
            for (PendingCommand command : waiting.clear()) {
                if (command.sequence == 0) { // A write with claims waits although it is proposed.
                    outbox.failed(command, reason);
                }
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
        resume(next, 0);
    }

    /**
     * Starts the next epoch of a term. A shard first reads its descriptor, prepared rows and decision rows, which may
     * wait for the disk. If it cannot, the sequencer stays suspended, and the node hands over.
     */
    public void resume(Proposer next, long term) {
        ShardLeader leader = shard;
        ShardLeader.Rows rows = leader == null ? null : leader.read();
        if (leader != null && rows == null) {
            return;
        }
        List<Runnable> actions;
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
            sweeper.begin();
            if (leader != null && rows != null) {
                leader.resume(rows, term);
            }
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    /**
     * Makes this the sequencer of a shard, or of a root that may get shards. Called once, while it is suspended.
     *
     * @param runs the node's share of the pool for spanning writes. It must leave threads for their remote reads
     */
    public ShardLeader shard(int id, ShardCalls calls, ShardLeader.Group group, ThreadShare runs) {
        lock.lock();
        try {
            if (suspended == null || shard != null) {
                throw new IllegalStateException("only a suspended sequencer can become that of a shard, and only once");
            }
            ShardLeader leader = new ShardLeader(id, new Steps(), calls, group, runs);
            shard = leader;
            return leader;
        } finally {
            lock.unlock();
        }
    }

    /** Returns whether a key belongs to another shard. Never blocks. */
    boolean isForeign(byte[] key) {
        ShardLeader leader = shard;
        return leader != null && !leader.descriptor().has(key);
    }

    /** Returns what deletes the keys that have expired. The owner of this sequencer starts and closes it. */
    public KeyExpiry expiry() {
        return expiry;
    }

    /** Returns what deletes the rows of replaced collections. The owner of this sequencer starts and closes it. */
    public RowSweeper sweeper() {
        return sweeper;
    }

    /**
     * Counts a copy of large writes that is on its way to another node, against the memory for values. So further large
     * writes wait for a slow follower, and its backlog cannot fill the heap.
     *
     * @param bytes negative when the copy is freed. Only then may the call take the lock and answer commands
     */
    public void countCopy(long bytes) {
        memory.count(bytes);
        if (bytes < 0) {
            act(settleWithLock());
        }
    }

    /** Gives back this suspended sequencer's share of the node. Proposed writes give back theirs when they end. */
    public void leave() {
        memory.node().leave(spreading);
        memory.close();
        act(settleWithLock());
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
                    overlay.waiting(),
                    overlay.size(),
                    coldReads.get(),
                    expiry.stats(),
                    sweeper.swept());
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
            expiry.committed(write.effects());
            if (!write.deleted.isEmpty()) {
                rangeDeletes.accept(write.command.sender(), write.deleted);
            }
        } else if (write.failure.kind() == StoreException.Kind.DISK_FULL) {
            sweeper.diskIsFull();
        }
        if (lock.isHeldByCurrentThread()) {
            write.answerDue = true;
            completions.add(write);
            return;
        }
        completions.add(write);
        if (write.failure != null) {
            List<Runnable> actions = settleWithLock();
            Outbox.tell(write, write.outcome());
            act(actions);
        } else {
            Outbox.tell(write, write.outcome());
            settleWhatIsLeft();
        }
    }

    /** Sets who learns of each committed write that deletes ranges of keys. It must be quick, and must not throw. */
    public void onRangeDelete(BiConsumer<Sender, List<KeyRange>> listener) {
        rangeDeletes = listener;
    }

    /** Sets how a slow run gets the level that only its size shows it to need. */
    public void raiseLevelBy(Raising way) {
        raising = way;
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
    @GuardedBy("lock")
    private void decide(PendingCommand pending, boolean own) {
        if ((!own && isRefused(pending, pending.ifLate(state)))
                || (!users.isPassedBy(pending) && !isAllowed(pending))
                || (shard != null && !shard.takeTurn(pending))) {
            return;
        }
        Effects plain =
                pending.note == null && pending.command.conditions().isEmpty() ? pending.encodedFor(proposer) : null;
        if (plain != null && !expiry.mayReplaceOverdue(plain.changes())) {
            propose(pending, plain);
        } else if (pending.runs >= RUNS_MAX) {
            isRefused(
                    pending,
                    new StoreException(
                            StoreException.Kind.OVERLOADED,
                            "the write was started " + RUNS_MAX
                                    + " times, since other writes used its keys; nothing was written"));
        } else if (!own && pending.hasOperations() && pending.role == null) {
            startSlowRun(pending);
        } else {
            Run run = newRun(pending, false);
            run.run();
            conclude(run);
        }
    }

    @GuardedBy("lock")
    private Run newRun(PendingCommand pending, boolean slow) {
        pending.runs++;
        PriorState prior = new PriorState(pending, state, host, memory, slow, quickSteps);
        prior.foreign = shard == null ? null : shard.foreignKeys(pending, prior);
        Proposer log = pending.role == null ? proposer : pending.role.proposer(proposer);
        return new Run(pending, prior, state, requests, log, failedWrites);
    }

    /** Proposes the effects of a run, gives its answer, or lets its command wait. */
    @GuardedBy("lock")
    private void conclude(Run run) {
        PendingCommand pending = run.pending;
        PriorState prior = run.prior;
        if (prior.wait != null) {
            await(pending, prior, prior.wait);
            return;
        }
        if (prior.latestExpiredMicros > expiryTimeMicros && pinningRun != null) {
            waiting.enqueue(pending);
            blockedByPin.add(pending);
            pending.progress().state = Progress.State.AWAITS_PIN;
            String user = pending.tenant().user();
            if (!user.equals(pinningRun.pending.tenant().user()) && !user.equals(Tenant.SYSTEM.user())) {
                pinBlocksOthers = true;
            }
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
            outbox.answer(new Follower(pending, Objects.requireNonNull(run.answer), run.writer), basis);
            waiting.dequeue(pending);
        } else if (!isRefused(pending, logExpiries(prior.expiries)) && hasRoom(pending, effects)) {
            propose(pending, effects);
        }
    }

    @GuardedBy("lock")
    private void await(PendingCommand pending, PriorState prior, PriorState.Wait wait) {
        pending.use(prior.used());
        if (prior.wantedRange != null) {
            pending.use(prior.wantedRange);
        }
        pending.progress().state = wait == PriorState.Wait.MEMORY ? Progress.State.AWAITS_MEMORY : Progress.State.OTHER;
        if (pending.role != null && !pending.role.stopped(wait)) {
            return;
        }
        switch (wait) {
            case SHARD -> Objects.requireNonNull(shard).span(pending);
            case TURN -> waiting.awaitTurn(pending);
            case COMMIT -> waiting.awaitEnd(pending, prior.basis);
            case MEMORY -> waiting.awaitMemory(pending);
            case DISK -> awaitDisk(pending);
            case THREAD -> {
                waiting.enqueue(pending);
                startSlowRun(pending);
            }
        }
    }

    @GuardedBy("lock")
    private void awaitDisk(PendingCommand pending) {
        waiting.enqueue(pending);
        Executor loop = pending.loopForSecondRun();
        if (loop == null) {
            startSlowRun(pending);
        } else {
            outbox.add(() -> repeatOn(loop, pending));
        }
    }

    /** Proposes that the deadlines up to a time have passed. Returns why that is not possible, or null. */
    @GuardedBy("lock")
    private @Nullable StoreException logTime(long micros) {
        PendingCommand write = systemWrite(outcome -> {});
        StoreException refusal = proposeSystem(write, new ExpiryTime(micros), new Expiries.Part());
        if (refusal == null) {
            expiryTimeMicros = micros;
            expiryTimeWrite = write;
            if (shard != null) {
                shard.timeLogged(micros);
            }
        }
        return refusal;
    }

    /** Proposes that keys have expired. Returns why that is not possible, or null. */
    @GuardedBy("lock")
    private @Nullable StoreException logExpiries(@Nullable Expiries expiries) {
        if (expiries == null) {
            return null;
        }
        for (Expiries.Part part : expiries.parts()) {
            StoreException refusal = proposeSystem(systemWrite(outcome -> {}), part.keys()::addTo, part);
            if (refusal != null) {
                return refusal;
            }
        }
        return null;
    }

    private PendingCommand systemWrite(Consumer<Outcome> callback) {
        return ownCommand(new Write().command(Sender.SYSTEM), callback);
    }

    private PendingCommand ownCommand(Command command, Consumer<Outcome> callback) {
        return new PendingCommand(this, state, command, null, Durability.MAJORITY, NO_DEADLINE, callback, false);
    }

    /** Proposes frames that let some keys expire, or none. Returns why that is not possible, or null. */
    @GuardedBy("lock")
    private @Nullable StoreException proposeSystem(PendingCommand write, SystemRows frames, Expiries.Part expired) {
        WriteBatch rows = new WriteBatch();
        expired.rows().addTo(rows);
        PreparedWrite prepared;
        try {
            prepared = write.prepare(proposer, rows, frames);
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
                        proposer,
                        prepared,
                        List.of(),
                        null,
                        Long.MAX_VALUE,
                        expired.keys().expired()));
        return write.inOverlay ? null : write.failure;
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
            if (pending.role != null) {
                pending.role.refused(reason);
            }
        }
        return reason != null;
    }

    /** Reserves room in the request table. If it is full, fails the command and returns false. */
    @GuardedBy("lock")
    private boolean hasRoom(PendingCommand pending, Effects effects) {
        RequestRecord note = effects.note();
        return note == null || !pending.takesRoom() || !isRefused(pending, requests.admit(note));
    }

    @GuardedBy("lock")
    private void propose(PendingCommand pending, Effects effects) {
        pending.decided(effects);
        pending.sequence = ++lastSequence;
        pending.epoch = requests.epoch();
        users.proposed(pending);
        effects.write().submit();
        lastWrite = pending.ended ? lastWrite : pending;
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

    /** Removes an ended write from the overlay, answers its followers and wakes the commands that waited for it. */
    @GuardedBy("lock")
    private void release(PendingCommand write) {
        overlay.forget(write);
        waiting.dequeue(write);
        users.ended(write);
        admission.leave(write);
        write.released = true;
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

    // ---- Second quick runs.

    private void repeatOn(Executor loop, PendingCommand pending) {
        try {
            loop.execute(() -> repeat(pending));
        } catch (RejectedExecutionException stopped) {
            repeat(pending);
        }
    }

    /** Decides a command that owns its keys, without a thread of the pool if memory has them by now. */
    private void repeat(PendingCommand pending) {
        List<Runnable> actions;
        lock.lock();
        try {
            settle();
            if (pending.waiting) { // Otherwise its epoch has ended, and it has failed.
                decide(pending, true);
            }
            settle();
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    // ---- Slow runs.

    /** Has a thread of the pool make a run of a command that owns its keys. */
    @GuardedBy("lock")
    private void startSlowRun(PendingCommand pending) {
        Run run = newRun(pending, true);
        users.started(run);
        pending.waitsFor(null);
        pending.progress().state = Progress.State.AWAITS_THREAD;
        if (endedRun != null && nextRun == null && endedRun.passesThreadTo(run)) {
            nextRun = run;
        } else {
            outbox.add(() -> handToPool(run));
        }
    }

    private void handToPool(Run first) {
        for (Run run = first; run != null; run = endSlowRun(run)) {
            Run handed = run;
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

    /** Makes a run, and then those of the commands that it frees. So the queue of a hot key drains on one thread. */
    private void runSlowly(Run first) {
        for (Run run = first; run != null; run = endSlowRun(run)) {
            StoreException late = run.pending.ifLate(state);
            if (late != null) {
                run.fail(late);
            } else if (run.pending.waiting) { // Otherwise its epoch has ended while it waited for a thread.
                if (run.pending.expiredDuringRun) {
                    pinExpiryTime(run);
                }
                advance(run.pending, state.nanos());
                run.run();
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
    private Progress.Runs spread(Progress.Runs others) {
        Progress.Runs all;
        lock.lock();
        try {
            all = Progress.spread(overlay.waitingCommands(), others);
        } finally {
            lock.unlock();
        }
        settleWhatIsLeft();
        return all;
    }

    private void pinExpiryTime(Run run) {
        lock.lock();
        try {
            if (pinningRun == null) {
                pinningRun = run;
                pinnedSinceNanos = state.nanos();
            }
        } finally {
            lock.unlock();
        }
        settleWhatIsLeft();
    }

    @GuardedBy("lock")
    private void unpinExpiryTime() {
        pinningRun = null;
        pinBlocksOthers = false;
        for (PendingCommand blocked : blockedByPin) {
            waiting.wake(blocked);
        }
        blockedByPin.clear();
    }

    /** Concludes a slow run, or drops it. Returns another one that the caller has to make, or null. */
    private @Nullable Run endSlowRun(Run run) {
        List<Runnable> actions;
        Run next;
        lock.lock();
        try {
            settle();
            users.finished(run);
            run.pending.progress().state = Progress.State.OTHER;
            endedRun = run;
            if (run == pinningRun) {
                unpinExpiryTime();
            }
            boolean expired = run.prior.earliestLiveMicros <= expiryTimeMicros;
            run.pending.expiredDuringRun |= expired;
            if ((run.failedWrites != failedWrites || run.userChanged || expired) && !run.exceedsLimit()) {
                waiting.wake(run.pending);
            } else if (run.pending.waiting) { // Otherwise its epoch has ended, and it has failed.
                conclude(run);
            }
            if (run.pending.sequence == 0 && !run.pending.keepsKeys()) {
                waiting.unclaim(run.pending);
            }
            settle();
            sweeper.sweepSoon(run.prior.pieceGenerations());
            next = nextRun;
            endedRun = null;
            nextRun = null;
            actions = outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
        return next;
    }

    private final class Host implements PriorState.Host {

        @Override
        public KeyExpiry expiry() {
            return expiry;
        }

        @Override
        public ThreadShare largeRuns() {
            return largeRuns;
        }

        @Override
        public boolean use(PendingCommand command, HeldKey key, boolean slow) {
            lock.lock(); // A quick run has it already.
            try {
                PendingCommand owner = command.role == null ? command : command.role.owner(command);
                return (owner.waiting || !slow) && overlay.use(owner, key, slow);
            } finally {
                lock.unlock();
                if (slow) {
                    settleWhatIsLeft();
                }
            }
        }

        @Override
        public @Nullable StoreException writePiece(PendingCommand command, WriteBatch rows) {
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            PendingCommand write = systemWrite(outcome::complete);
            Proposer log = proposer;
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
                } else if (admission.enter(write)) {
                    propose(write, new Effects(new WriteBatch(), null, log, prepared, null));
                } else {
                    outcome.complete(new Outcome.Failed(admission.overloaded(command.tenant())));
                }
            } finally {
                lock.unlock();
            }
            act(settleWithLock());
            return outcome.join() instanceof Outcome.Failed failed ? failed.failure() : null;
        }

        @Override
        public @Nullable StoreException raiseLevel(int level) {
            CompletableFuture<Optional<StoreException>> refusal = new CompletableFuture<>();
            raising.require(level, failure -> refusal.complete(Optional.ofNullable(failure)));
            return refusal.join().orElse(null);
        }

        @Override
        public void progressed(PendingCommand command, long nowNanos) {
            advance(command, nowNanos);
            if (pinBlocksOthers) {
                lock.lock();
                try {
                    if (nowNanos - pinnedSinceNanos > PIN_NANOS) {
                        unpinExpiryTime();
                    }
                } finally {
                    lock.unlock();
                }
                act(settleWithLock());
            }
        }

        @Override
        public void readsDisk(PendingCommand command, boolean first) {
            coldReads.incrementAndGet();
            if (first) {
                Prefetch.start(command, state, pool);
            }
        }
    }

    /** What a {@link ShardLeader} may do with this sequencer. It holds the lock, unless a method says otherwise. */
    @SuppressWarnings("GuardedBy")
    final class Steps {

        /** Takes the lock for an action. */
        void locked(Runnable action) {
            List<Runnable> actions;
            lock.lock();
            try {
                settle();
                action.run();
                settle();
                actions = outbox.take();
            } finally {
                lock.unlock();
            }
            act(actions);
        }

        /** Runs an action when the lock is released. Its failure must not prevent the other actions. */
        void later(Runnable action) {
            outbox.add(() -> Outbox.run(action));
        }

        /** Needs no lock. */
        StateReader state() {
            return state;
        }

        /** Needs no lock. */
        Proposer proposer() {
            return proposer;
        }

        Overlay overlay() {
            return overlay;
        }

        WaitingCommands waiting() {
            return waiting;
        }

        Outbox outbox() {
            return outbox;
        }

        Admission admission() {
            return admission;
        }

        ValueMemory memory() {
            return memory;
        }

        UserBarrier users() {
            return users;
        }

        @Nullable
        PendingCommand lastWrite() {
            return lastWrite;
        }

        /** Returns a command that is not admitted yet. */
        PendingCommand command(Command command, Consumer<Outcome> callback) {
            return ownCommand(command, callback);
        }

        /** Admits a command that names no key, and decides it when a write has ended. */
        void submit(PendingCommand pending, @Nullable PendingCommand write) {
            if (!admission.enter(pending)) {
                outbox.tellLater(pending, new Outcome.Failed(admission.overloaded(pending.tenant())));
            } else if (write == null) {
                decide(pending, true);
            } else {
                waiting.awaitEnd(pending, write);
            }
        }

        void startSlowRun(PendingCommand pending) {
            WriteSequencer.this.startSlowRun(pending);
        }

        void dropSlowRuns() {
            failedWrites++;
        }

        /** Returns whether a run may have read state that never commits, or that has been split off. */
        boolean drops(Run run) {
            return run.failedWrites != failedWrites;
        }

        @Nullable
        StoreException logExpiries(@Nullable Expiries expiries) {
            return WriteSequencer.this.logExpiries(expiries);
        }

        boolean hasRoom(PendingCommand pending, Effects effects) {
            return WriteSequencer.this.hasRoom(pending, effects);
        }

        void propose(PendingCommand pending, Effects effects) {
            WriteSequencer.this.propose(pending, effects);
        }

        /** Fails a command if there is a reason. Returns whether there is one. */
        boolean refuses(PendingCommand pending, @Nullable StoreException reason) {
            return isRefused(pending, reason);
        }

        void refuse(PendingCommand pending, StoreException reason) {
            var _ = isRefused(pending, reason);
        }
    }

    // ---- Without the lock.

    /** Waits for the lock and settles. Returns the deferred actions. */
    private List<Runnable> settleWithLock() {
        lock.lock();
        try {
            settle();
            return outbox.take();
        } finally {
            lock.unlock();
        }
    }

    /** Runs the deferred actions, then processes writes that ended while the lock was held. */
    private void act(List<Runnable> actions) {
        for (int i = 0; i < actions.size(); i++) {
            Runnable action = actions.get(i);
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
        if (memory.node().hasWakeUps() && !lock.isHeldByCurrentThread()) {
            memory.node().wake();
        }
    }
}
