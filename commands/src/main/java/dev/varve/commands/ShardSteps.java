package dev.varve.commands;

import dev.varve.storage.StoreException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The steps that a {@link ShardLeader} may take in its {@link WriteSequencer}. The caller holds the sequencer's lock,
 * unless a method says otherwise.
 */
final class ShardSteps {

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
    void locked(Runnable action) {
        sequencer.locked(action);
    }

    /** Runs an action when the lock is released. Its failure must not prevent the other actions. */
    void later(Runnable action) {
        decider.outbox.add(() -> Outbox.run(action));
    }

    /** Needs no lock. */
    StateReader state() {
        return state;
    }

    /** Needs no lock. */
    Proposer proposer() {
        return sequencer.proposer();
    }

    Overlay overlay() {
        return decider.overlay;
    }

    WaitingCommands waiting() {
        return decider.waiting;
    }

    Outbox outbox() {
        return decider.outbox;
    }

    Admission admission() {
        return decider.admission;
    }

    ValueMemory memory() {
        return memory;
    }

    RowSweeper sweeper() {
        return sequencer.sweeper();
    }

    ExpiryPin pin() {
        return decider.pin;
    }

    UserBarrier users() {
        return decider.users;
    }

    @Nullable
    PendingCommand lastWrite() {
        return decider.lastWrite();
    }

    /** Returns a command that is not admitted yet. */
    PendingCommand command(Command command, Consumer<Outcome> callback) {
        return sequencer.ownCommand(command, callback);
    }

    /** Admits a command that names no key, and decides it when a write has ended. */
    void submit(PendingCommand pending, @Nullable PendingCommand write) {
        if (!decider.admission.enter(pending)) {
            decider.outbox.tellLater(pending, new Outcome.Failed(decider.admission.overloaded(pending.tenant())));
        } else if (write == null) {
            decider.decide(pending, true);
        } else {
            decider.waiting.awaitEnd(pending, write);
        }
    }

    void startSlowRun(PendingCommand pending) {
        sequencer.slowRuns.start(pending);
    }

    long requestGeneration() {
        return sequencer.requestGeneration();
    }

    /** Lets expiry look at all deadlines again. */
    void checkDeadlines() {
        sequencer.expiry().check();
    }

    /** Ends expiry and the sweeps until the next epoch. */
    void endSweeps() {
        sequencer.expiry().end();
        sequencer.sweeper().end();
    }

    void dropSlowRuns() {
        decider.dropSlowRuns();
    }

    /** Returns whether a run may have read state that never commits, or that has been split off. */
    boolean drops(Run run) {
        return decider.drops(run);
    }

    @Nullable
    StoreException logExpiries(@Nullable Expiries expiries) {
        return decider.logExpiries(expiries);
    }

    boolean hasRoom(PendingCommand pending, Effects effects) {
        return decider.hasRoom(pending, effects);
    }

    void propose(PendingCommand pending, Effects effects) {
        decider.propose(pending, effects);
    }

    /** Fails a command if there is a reason. Returns whether there is one. */
    boolean refuses(PendingCommand pending, @Nullable StoreException reason) {
        return decider.isRefused(pending, reason);
    }

    void refuse(PendingCommand pending, StoreException reason) {
        var _ = decider.isRefused(pending, reason);
    }
}
