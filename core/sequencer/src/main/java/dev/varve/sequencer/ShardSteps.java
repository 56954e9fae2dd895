package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The steps that a shard may take in its {@link WriteSequencer}; {@link ShardHooks} has the calls in the other
 * direction. A shard holds keys by a command with a {@link Role}, which it admits, queues and ends here. The caller
 * holds the sequencer's lock, unless a method says otherwise.
 */
public final class ShardSteps {

    /**
     * The result of {@link #take}.
     *
     * @param keys how many of the first keys the command owns now
     * @param lastWrite the latest pending write of these keys, or null
     */
    public record Taken(int keys, @Nullable PendingCommand lastWrite) {}

    private final WriteSequencer sequencer;
    private final Decider decider;
    private final StateReader state;
    private final ValueMemory memory;

    ShardSteps(WriteSequencer sequencer, Decider decider, StateReader state, ValueMemory memory) {
        this.sequencer = sequencer;
        this.decider = decider;
        this.state = state;
        this.memory = memory;
    }

    /** Takes the lock for an action. */
    public void locked(Runnable action) {
        sequencer.locked(action);
    }

    /** Runs an action when the lock is released. Its failure does not prevent the other actions. */
    public void later(Runnable action) {
        decider.outbox.add(() -> Outbox.run(action));
    }

    /** Needs no lock. */
    public StateReader state() {
        return state;
    }

    /** Needs no lock. */
    public Proposer proposer() {
        return sequencer.proposer();
    }

    // ---- The life of a command ----

    /** Returns a command that is not admitted yet. */
    public PendingCommand command(Command command, Consumer<Outcome> callback) {
        return sequencer.ownCommand(command, callback);
    }

    /** Admits a command. Returns why the node's limits refuse it, or null. */
    public @Nullable StoreException admit(PendingCommand pending) {
        return decider.admission.enter(pending) ? null : decider.admission.overloaded(pending.tenant());
    }

    /** Admits a command that no limit may refuse. */
    public void admitAlways(PendingCommand pending) {
        decider.admission.charge(pending);
    }

    /** Admits a command that names no key, and decides it when a write has ended. */
    public void submit(PendingCommand pending, @Nullable PendingCommand write) {
        StoreException refusal = admit(pending);
        if (refusal != null) {
            decider.outbox.tellLater(pending, new Outcome.Failed(refusal));
        } else if (write == null) {
            decider.decide(pending, true);
        } else {
            decider.waiting.awaitEnd(pending, write);
        }
    }

    /** Fails an admitted command. */
    public void refuse(PendingCommand pending, StoreException reason) {
        var _ = decider.isRefused(pending, reason);
    }

    /** Ends an admitted command without an answer. */
    public void remove(PendingCommand pending) {
        decider.waiting.dequeue(pending);
        decider.admission.leave(pending);
    }

    // ---- Keys ----

    /** Returns whether a command would have to wait for its keys. */
    public boolean wouldWait(PendingCommand pending) {
        return decider.overlay.hasWaiting(pending);
    }

    /** Queues a command on its keys, after earlier ones. Does nothing if it is queued already. */
    public void enqueue(PendingCommand pending) {
        decider.waiting.enqueue(pending);
    }

    /** Lets a command leave its queues. It stays admitted. */
    public void dequeue(PendingCommand pending) {
        decider.waiting.dequeue(pending);
    }

    /** Queues a command at the tail of its queues. It takes its turn when it is first. */
    public void awaitTurn(PendingCommand pending) {
        decider.waiting.awaitTurn(pending);
    }

    /** Lets a command keep its place, and take its turn after a write and the pending writes of its keys. */
    public void awaitEnd(PendingCommand pending, @Nullable PendingCommand write) {
        decider.waiting.awaitEnd(pending, write);
    }

    /** Lets a command that owns its keys take its turn. */
    public void wake(PendingCommand pending) {
        decider.waiting.wake(pending);
    }

    /** Lets a queued command own further keys, up to the first that another command is queued on. */
    public Taken take(PendingCommand holder, List<byte[]> keys) {
        PendingCommand write = null;
        int taken = 0;
        for (byte[] key : keys) {
            HeldKey used = new HeldKey(key);
            if (!decider.overlay.use(holder, used, true)) {
                break;
            }
            write = PendingCommand.later(write, used.writer);
            taken++;
        }
        return new Taken(taken, write);
    }

    /** Returns the commands that wait for the keys of a command. */
    public List<PendingCommand> waitingFor(PendingCommand holder) {
        return decider.overlay.waitingFor(holder);
    }

    /** Passes the {@link Progress} of each command on to those that wait for it. */
    public void spreadProgress() {
        var _ = Progress.spread(decider.overlay.waitingCommands(), Progress.Runs.NONE);
    }

    // ---- Memory ----

    /** Lets a command with a role hold the memory for frames and their copies. Returns false if there is none. */
    public boolean tryHoldFrames(PendingCommand holder, int bytes) {
        return memory.tryHold(Objects.requireNonNull(holder.valueShare), withCopies(bytes));
    }

    /** Like {@link #tryHoldFrames}, but no limit refuses that. */
    public void holdFrames(PendingCommand holder, int bytes) {
        memory.charge(Objects.requireNonNull(holder.valueShare), withCopies(bytes));
    }

    private static long withCopies(int bytes) {
        return (1L + PendingCommand.LOG_COPIES) * bytes;
    }

    /** Frees the memory that a command holds for values. */
    public void releaseMemory(PendingCommand pending) {
        memory.reduce(pending, 0);
    }

    // ---- Runs ----

    /** Starts a run of a command that owns its keys, on a thread of its role. */
    public void startSlowRun(PendingCommand pending) {
        sequencer.slowRuns.start(pending);
    }

    /** Drops the slow runs in progress, so that their commands are decided again. */
    public void dropSlowRuns() {
        decider.dropSlowRuns();
    }

    /** Keeps a run that has ended, until {@link #release}. A change of its user outdates it meanwhile. */
    public void keep(Run run) {
        decider.users.started(run);
        if (run.pending.expiredDuringRun) {
            decider.pin.pin(run.pending);
        }
    }

    /** Ends {@link #keep}. */
    public void release(Run run) {
        decider.users.finished(run);
        decider.pin.ended(run.pending);
    }

    /**
     * Returns whether the state that a kept run has read may no longer hold.
     *
     * @param loggedMicros the latest {@link ExpiryTime} that was proposed
     */
    public boolean isOutdated(Run run, long loggedMicros) {
        return decider.isOutdated(run, loggedMicros);
    }

    /** Proposes the expiries that a run has met; its answer waits for them. Returns false if its command has failed. */
    public boolean logExpiries(Run run) {
        Expiries expiries = run.prior.expiries;
        if (decider.isRefused(run.pending, decider.logExpiries(expiries))) {
            return false;
        }
        run.prior.basis = expiries == null ? run.prior.basis : decider.lastWrite();
        return true;
    }

    /** Gives the answer of a run that writes nothing, and ends its command. */
    public void answer(Run run) {
        decider.answer(run, null);
    }

    /** Reserves the request row of a run that writes. Returns false if its command has failed. */
    public boolean hasRoom(Run run) {
        return decider.hasRoom(run.pending, Objects.requireNonNull(run.effects));
    }

    // ---- Writes ----

    /** Proposes the write of a run. */
    public void propose(Run run) {
        decider.propose(run.pending, Objects.requireNonNull(run.effects));
    }

    /** Proposes frames as the write of a command that owns its keys. */
    public void propose(PendingCommand pending, SystemRows frames) {
        propose(pending, pending.prepare(proposer(), new WriteBatch(), frames), Long.MAX_VALUE);
    }

    /**
     * Proposes frames that no limit refuses.
     *
     * @param earliestMicros the earliest deadline that gets a row, or the largest number
     * @param ended is called under the lock, but not within this call
     */
    public PendingCommand write(SystemRows frames, long earliestMicros, Consumer<PendingCommand> ended) {
        return proposeOwn(write -> write.prepare(proposer(), new WriteBatch(), frames), earliestMicros, ended);
    }

    /** Like {@link #write}, for a {@linkplain Proposer#raise raise}. */
    public void raise(long floor, Consumer<PendingCommand> ended) {
        var _ = proposeOwn(write -> proposer().raise(floor, write), Long.MAX_VALUE, ended);
    }

    private PendingCommand proposeOwn(
            Function<PendingCommand, PreparedWrite> encoder, long earliestMicros, Consumer<PendingCommand> ended) {
        PendingCommand write = sequencer.systemWrite(_ -> {});
        write.watch(ended);
        PreparedWrite encoded = encoder.apply(write);
        admitAlways(write);
        propose(write, encoded, earliestMicros);
        return write;
    }

    private void propose(PendingCommand pending, PreparedWrite write, long earliestMicros) {
        decider.propose(
                pending,
                new Effects(new WriteBatch(), Map.of(), null, proposer(), write, List.of(), null, earliestMicros, 0));
    }

    /** Returns the latest write of this epoch, or null if all have ended. */
    public @Nullable PendingCommand lastWrite() {
        return decider.lastWrite();
    }

    /** Returns the present generation of request rows. */
    public long requestGeneration() {
        return sequencer.requestGeneration();
    }

    // ---- Expiry and sweeps ----

    /** Keeps the {@link ExpiryTime} from advancing for a command, unless another one does that already. */
    public void pinTime(PendingCommand holder) {
        decider.pin.pin(holder);
    }

    /** Returns the row for a write of the shard that lets the deadlines up to now pass. */
    public ExpiryTime presentTime() {
        decider.leastTimeMicros = state().clusterMicros();
        return new ExpiryTime(decider.leastTimeMicros);
    }

    /** Lets the next attempt of a command name the keys that a run has used. Returns whether any were not named. */
    public boolean nameKeys(Run run) {
        return run.pending.name(run.prior.used());
    }

    /** Ends the pin if this command has it. */
    public void unpinTime(PendingCommand holder) {
        decider.pin.ended(holder);
    }

    /** Ends a pin that has blocked other users for too long. */
    public void unpinTimeIfOld(long nowNanos) {
        if (decider.pin.blocksOthers()) {
            decider.pin.unpinIfOld(nowNanos);
        }
    }

    /** Lets expiry look at all deadlines again. */
    public void checkDeadlines() {
        sequencer.expiry().check();
    }

    /**
     * Deletes the rows of these generations soon, unless a head names them.
     *
     * @param hasMore whether further generations may have such rows, which takes a whole pass
     */
    public void sweep(List<Generation> generations, boolean hasMore) {
        sequencer.sweeper().sweepSoon(generations);
        if (hasMore) {
            sequencer.sweeper().sweepNow();
        }
    }

    /** Ends expiry and the sweeps until the next epoch. */
    public void endSweeps() {
        sequencer.expiry().end();
        sequencer.sweeper().end();
    }
}
