package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.Periods;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WaitLog;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** Decides commands while this node leads, both its own and those that other nodes forward. Thread-safe. */
public final class LeaderSequencer {

    private final WriteSequencer sequencer;
    private final ReadRounds rounds;
    private final LongSupplier leadingTerm;
    private final LongFunction<RaftProposer> proposers;
    private final WriteThrottle throttle;
    private final Ticker ticker;
    private final WaitLog following = new WaitLog();

    /** The term that began last, or 0 if it has ended. */
    @GuardedBy("this")
    private long term;

    /** The proposer of the term in which this node last decided commands. Written under the monitor. */
    private volatile @Nullable RaftProposer proposer;

    @GuardedBy("this")
    private long proposerTerm;

    private volatile boolean begun;

    /**
     * Creates the sequencer, which starts suspended.
     *
     * @param sequencer decides the commands; only this class suspends and resumes it
     * @param leadingTerm returns the term in which this node leads, or 0 if it does not lead
     * @param proposers returns the log for such a term
     * @param throttle holds back the commands of clients
     */
    public LeaderSequencer(
            WriteSequencer sequencer,
            ReadRounds rounds,
            LongSupplier leadingTerm,
            LongFunction<RaftProposer> proposers,
            WriteThrottle throttle,
            Ticker ticker) {
        this.sequencer = sequencer;
        this.rounds = rounds;
        this.leadingTerm = leadingTerm;
        this.proposers = proposers;
        this.throttle = throttle;
        this.ticker = ticker;
        sequencer.suspend(notLeading());
        following.begin(ticker.nanos());
    }

    /**
     * Starts to decide commands, because this node leads in the given term. If a leadership transfer failed, the term
     * continues, and so do the writes proposed in it. The sequencer then waits until they have ended, because only then
     * does the applied state include them.
     *
     * @param first run just before that, to submit the commands that must precede those of all clients
     * @param then run when the sequencer decides commands; not run if the term ends before
     */
    public synchronized void begin(long newTerm, Runnable first, Runnable then) {
        term = newTerm;
        if (proposer != null && proposerTerm == newTerm) {
            proposer.close(() -> resume(newTerm, first, then));
        } else {
            resume(newTerm, first, then);
        }
    }

    private synchronized void resume(long newTerm, Runnable first, Runnable then) {
        if (term != newTerm || begun) {
            return; // Leadership has changed while this node waited for earlier writes.
        }
        proposerTerm = newTerm;
        proposer = proposers.apply(newTerm);
        sequencer.resume(proposer, newTerm);
        first.run();
        throttle.begin();
        begun = true;
        following.end(ticker.nanos());
        then.run();
    }

    /** Suspends the sequencer, because this node does not lead. */
    public synchronized void end() {
        term = 0;
        if (begun) {
            following.begin(ticker.nanos());
        }
        begun = false;
        sequencer.suspend(notLeading());
        throttle.end();
    }

    /** Returns when this node did not decide commands. */
    WaitLog following() {
        return following;
    }

    /** Returns when entries of this node's last term as leader were in flight, within a period. */
    Periods entriesInFlight(long fromNanos, long toNanos) {
        RaftProposer last = proposer;
        return last == null ? Periods.NONE : last.waits(fromNanos, toNanos);
    }

    /** Returns whether this node decides commands. */
    public boolean isBegun() {
        return begun;
    }

    /**
     * Decides a command of this node itself, which is never throttled. An answer without a write comes from the applied
     * state, which is out of date if another node leads by now. So it is given only after a ReadIndex round, and only
     * if this node still leads in the same term: such a round succeeds on any node.
     */
    public void decide(Command command, Consumer<Outcome> callback) {
        submit(command, WriteSequencer.NO_DEADLINE, callback);
    }

    /** Decides a command of a client, which may wait only until a deadline. The throttle may delay it. */
    public void decide(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        RaftProposer first = proposer;
        if (throttle.isEngaged()) {
            throttle.run(
                    command.sender().tenant(),
                    deadlineNanos,
                    () -> decideWith(first, command, deadlineNanos, callback));
        } else {
            decideWith(first, command, deadlineNanos, callback);
        }
    }

    /** Only the proposer at the command's arrival knows its floor. */
    private void decideWith(
            @Nullable RaftProposer first, Command command, long deadlineNanos, Consumer<Outcome> callback) {
        if (begun && Objects.equals(first, proposer)) {
            submit(command, deadlineNanos, callback);
        } else {
            callback.accept(new Outcome.Failed(notLeading()));
        }
    }

    private void submit(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        long term = leadingTerm.getAsLong();
        sequencer.submit(command, Durability.MAJORITY, deadlineNanos, outcome -> {
            if (outcome instanceof Outcome.Failed
                    || (outcome instanceof Outcome.Committed done && done.revision() > 0)) {
                callback.accept(outcome);
            } else {
                rounds.await(
                        ticker.nanos(),
                        failure -> callback.accept(
                                failure == null && term != 0 && term == leadingTerm.getAsLong()
                                        ? outcome
                                        : new Outcome.Failed(notLeading())));
            }
        });
    }

    /** Returns the time on the ticker of the deadlines. */
    long nanos() {
        return ticker.nanos();
    }

    /** Returns the failure for a write on a node that does not lead. */
    public static StoreException notLeading() {
        return new StoreException(StoreException.Kind.NO_LEADER, "this node is not the leader; nothing was written");
    }
}
