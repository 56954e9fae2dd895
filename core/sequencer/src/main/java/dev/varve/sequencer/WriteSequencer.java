package dev.varve.sequencer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.DirectReads;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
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
 * <p>A plain write is encoded before the lock, and needs no decision. So are {@link ExpiringPuts}. Any other command
 * gets a {@link Run}. A <em>quick run</em> is made by the submitting thread under the lock, so nothing can interfere.
 * That thread has made its {@link EarlyLookups} before. If the run stops, the command queues on its keys and waits; see
 * {@link RunBudget.Wait}. A <em>slow run</em> is made by a thread of the read pool without the lock, once the command
 * owns its keys. It is dropped if it may have read state that never commits, if a key that it has read has expired
 * since, or if its user was changed. After an expiry the next run <em>pins</em> the {@link ExpiryTime}: commands that
 * would advance it wait. The committing thread never applies the operations of commands that have waited.
 *
 * <p>A quick run that misses its only key in memory has usually made the system start to read it. So the sender's event
 * loop makes a second quick run after its other requests. On a busy server the key is mostly there by then, and the
 * command is spared two thread switches. In a store beyond memory, that loop first reads the misses from the device
 * ({@link DirectReads}).
 *
 * <p>{@link PieceWriter} describes writes of any size, {@link RequestTable} requests with a name, {@link UserBarrier}
 * what happens when users change, {@link ValueMemory} how large values are bounded, {@link ExpiryTime} when keys have
 * expired, {@link Outbox} when a command is answered, and {@link ShardHooks} what a shard adds.
 *
 * <h2>Parts</h2>
 *
 * This class has the lock, the epochs, and the entry and end of each command. The {@link Decider} does the work under
 * the lock, and {@link SlowRuns} the work on the read pool. A shard acts through {@link ShardSteps}.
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
    public static final int RUNS_MAX = 32;

    /** The deadline of a command that may wait for any time. */
    public static final long NO_DEADLINE = Long.MIN_VALUE;

    private final StateReader state;
    final ThreadShare largeRuns;
    final SlowRuns slowRuns;
    private final Consumer<Progress.Runs> spreading;

    /** Writes that have ended, in the order of the log. The holder of the lock removes them from the overlay. */
    private final ConcurrentLinkedQueue<PendingCommand> completions = new ConcurrentLinkedQueue<>();

    private final ReentrantLock lock = new ReentrantLock();

    /** Written under the lock. */
    private volatile Proposer proposer;

    private volatile BiConsumer<Sender, List<KeyRange>> rangeDeletes = (sender, ranges) -> {};

    /** The failure for new commands while the sequencer is suspended, or null. */
    @GuardedBy("lock")
    private @Nullable StoreException suspended;

    @GuardedBy("lock")
    private final Decider decider;

    private final ValueMemory memory;
    private final RequestTable requests;
    private final KeyExpiry expiry;
    private final RowSweeper sweeper;

    /** Null unless the store is a shard, or may become one. Written under the lock. */
    private volatile @Nullable ShardHooks shard;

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

    /** Creates one of the sequencers of a node. Its owner must {@linkplain #leave release} its share. */
    public WriteSequencer(StateReader state, Proposer proposer, Executor pool, SequencerMemory node) {
        SequencerLimits limits = node.limits;
        this.state = state;
        this.proposer = proposer;
        this.memory = new ValueMemory(node, () -> act(settleWithLock()));
        this.requests = new RequestTable(state, pool, limits.maxRequests(), node::slotsKnown);
        this.expiry = new KeyExpiry(state, this);
        this.sweeper = new RowSweeper(state, this);
        this.decider = new Decider(this, completions, state, memory, requests, expiry, limits.quickSteps());
        this.slowRuns = new SlowRuns(this, lock, decider, state, pool, memory);
        this.spreading = slowRuns::spread;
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
        Command plain = ExpiringPuts.asPlain(command, state);
        if (plain != null) {
            submit(plain, durability, deadlineNanos, ExpiringPuts.answering(command, callback));
            return;
        }
        PendingCommand pending;
        do {
            try {
                RequestRecord note = command.onlyChecks() ? null : requests.note(command);
                pending = new PendingCommand(
                        this, state, command, note, durability, deadlineNanos, callback, isCrowded());
                pending.encodeEarly(proposer);
                pending.directReads = pending.eventLoop() == null ? null : DirectReads.create();
                pending.earlyKeys = EarlyLookups.make(command, state, pending.directReads);
            } catch (StoreException e) {
                callback.accept(new Outcome.Failed(e));
                return;
            }
        } while (!enter(pending));
    }

    @SuppressWarnings("GuardedBy") // Admission answers this without the lock.
    private boolean isCrowded() {
        return decider.admission.isCrowded();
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
            decider.settle();
            if (suspended != null) {
                decider.outbox.tellLater(pending, new Outcome.Failed(suspended));
            } else if (!decider.admission.enter(pending)) {
                decider.outbox.tellLater(pending, new Outcome.Failed(decider.admission.overloaded(pending.tenant())));
            } else if (decider.overlay.hasWaiting(pending)) {
                decider.waiting.enqueue(pending);
                if (shard != null) {
                    shard.queued();
                }
            } else {
                decider.decide(pending, true);
            }
            pending.earlyKeys = null;
            decider.settle();
            actions = decider.outbox.take();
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
            decider.settle();
            suspended = reason;
            decider.endEpoch();
            expiry.end();
            sweeper.end();
            if (shard != null) {
                shard.suspend(reason);
            }
            for (PendingCommand command : decider.waiting.clear()) {
                if (command.sequence == 0) { // A write with claims waits although it is proposed.
                    decider.outbox.failed(command, reason);
                }
            }
            actions = decider.outbox.take();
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
        ShardHooks hooks = shard;
        Runnable resumeShard = hooks == null ? () -> {} : hooks.prepareEpoch(term);
        if (resumeShard == null) {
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
            decider.users.begin();
            expiry.begin();
            sweeper.begin();
            resumeShard.run();
            actions = decider.outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    /** Makes this the sequencer of a shard, or of a root that may get shards. Called once, while it is suspended. */
    public <S extends ShardHooks> S shard(Function<ShardSteps, S> factory) {
        lock.lock();
        try {
            if (suspended == null || shard != null) {
                throw new IllegalStateException("only a suspended sequencer can become that of a shard, and only once");
            }
            S hooks = factory.apply(new ShardSteps(this, decider, state, memory));
            shard = hooks;
            return hooks;
        } finally {
            lock.unlock();
        }
    }

    /** Lets every write of a shard that is decided from now on exceed a revision. Any other log has no floors. */
    public void exceed(long floor) {
        ShardHooks hooks = shard;
        if (hooks != null && hooks.descriptor().isSharded()) {
            proposer.exceed(floor);
        }
    }

    /** Returns the budgets that this sequencer shares with the others of its node. */
    public SequencerMemory sharedMemory() {
        return memory.node();
    }

    /** Returns whether a key belongs to another shard. Never blocks. */
    boolean isForeign(byte[] key) {
        ShardHooks hooks = shard;
        return hooks != null && !hooks.descriptor().has(key);
    }

    /** Returns whether a key belongs to the copy that this shard makes for a merge. Never blocks. */
    boolean isCopied(byte[] key) {
        ShardHooks hooks = shard;
        return hooks != null && hooks.isCopied(key);
    }

    /** Returns the present generation of request rows. */
    long requestGeneration() {
        return requests.generation();
    }

    /** Returns what deletes the keys that have expired. The owner of this sequencer starts and closes it. */
    public KeyExpiry expiry() {
        return expiry;
    }

    /** Returns what deletes the rows of replaced collections. The owner of this sequencer starts and closes it. */
    public RowSweeper sweeper() {
        return sweeper;
    }

    /** Releases this suspended sequencer's share of the node. Proposed writes release theirs when they end. */
    public void leave() {
        memory.node().leave(spreading);
        act(settleWithLock());
    }

    /** Returns the current load. Answered commands are not counted. */
    public SequencerStats stats() {
        SequencerStats stats;
        List<Runnable> actions;
        lock.lock();
        try {
            decider.settle();
            stats = new SequencerStats(
                    decider.admission.commands(),
                    decider.admission.bytes() + memory.usedBytes(),
                    decider.overlay.waiting(),
                    decider.overlay.size(),
                    slowRuns.coldReads(),
                    expiry.stats(),
                    sweeper.swept());
            actions = decider.outbox.take();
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

    /**
     * Sets how the store gets ready for a value beyond its options. The way is called on a thread that may block, with
     * the size of the value. It throws a {@link StoreException} to refuse the write.
     */
    public void allowValuesBy(IntConsumer way) {
        slowRuns.allowValuesBy(way);
    }

    // ---- For the parts of the sequencer.

    /** Needs no lock. */
    Proposer proposer() {
        return proposer;
    }

    /** Returns null unless the store is a shard, or may become one. Needs no lock. */
    @Nullable
    ShardHooks shard() {
        return shard;
    }

    PendingCommand systemWrite(Consumer<Outcome> callback) {
        return ownCommand(new Write().command(Sender.SYSTEM), callback);
    }

    PendingCommand ownCommand(Command command, Consumer<Outcome> callback) {
        return new PendingCommand(this, state, command, null, Durability.MAJORITY, NO_DEADLINE, callback, false);
    }

    /** Takes the lock for an action. */
    void locked(Runnable action) {
        List<Runnable> actions;
        lock.lock();
        try {
            decider.settle();
            action.run();
            decider.settle();
            actions = decider.outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    // ---- Second quick runs.

    /** Repeats a command when its event loop has read its misses. */
    void repeatAfter(DirectReads reads, Executor loop, PendingCommand pending) {
        Command command = pending.command;
        boolean waits = reads.waits() == 0 // Its early lookups have noted all that memory can tell.
                ? reads.hasMisses()
                : new NamedReads(command.conditions(), command.operations()).noteMisses(state.keys(), reads);
        if (waits) {
            reads.await(pending.tenant(), () -> repeatOn(loop, pending));
        } else {
            pending.directReads = null;
            repeatOn(loop, pending);
        }
    }

    void repeatOn(Executor loop, PendingCommand pending) {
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
            decider.settle();
            if (pending.waiting) { // Otherwise its epoch has ended, and it has failed.
                decider.decide(pending, true);
            }
            decider.settle();
            actions = decider.outbox.take();
        } finally {
            lock.unlock();
        }
        act(actions);
    }

    // ---- Without the lock.

    /** Waits for the lock and settles. Returns the deferred actions. */
    List<Runnable> settleWithLock() {
        lock.lock();
        try {
            decider.settle();
            return decider.outbox.take();
        } finally {
            lock.unlock();
        }
    }

    /** Runs the deferred actions, then processes writes that ended while the lock was held. */
    void act(List<Runnable> actions) {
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
    void settleWhatIsLeft() {
        while (!completions.isEmpty() && lock.tryLock()) {
            List<Runnable> actions;
            try {
                decider.settle();
                actions = decider.outbox.take();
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
