package dev.varve.sequencer;

import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Actions deferred until the sequencer's lock is released: answers, and slow runs, which an executor may make on the
 * calling thread. They are kept in order. Guarded by that lock, but the caller of {@link #take} owns the returned list.
 *
 * <p>No answer reveals an uncommitted write. A command with effects is answered when they are committed. They follow
 * all writes on which the decision was based, and a log commits in order. Any other answer that is based on pending
 * writes is attached to the latest of them as a {@code Follower}, and is given after its commit. If a write fails,
 * everything proposed after it fails as well ({@link Proposer}, promise 4), and its followers fail with the same
 * exception. A command that was only waiting for the failed write is now decided by the state without it, as for any
 * read.
 */
final class Outbox {

    private static final Logger logger = LoggerFactory.getLogger(WriteSequencer.class);

    private final Admission admission;
    private List<Runnable> actions = new ArrayList<>();

    /** @param admission released by each answer */
    Outbox(Admission admission) {
        this.admission = admission;
    }

    void add(Runnable action) {
        actions.add(action);
    }

    /** Gives an answer when the write on which it is based has ended; at once if there is none. */
    void answer(PendingCommand.Follower follower, @Nullable PendingCommand basis) {
        if (basis == null || basis.released) {
            follow(basis, follower);
        } else {
            basis.addFollower(follower);
        }
    }

    /** Gives an answer that is based on a write, which has ended. */
    void follow(@Nullable PendingCommand write, PendingCommand.Follower follower) {
        Outcome answer = follower.answer();
        PendingCommand writer = follower.writer();
        if (write != null && write.failure != null) {
            answer = new Outcome.Failed(write.failure);
        } else if (writer != null && answer instanceof Outcome.ConditionFailed failed) {
            answer = new Outcome.ConditionFailed(failed.condition(), writer.revision);
        }
        admission.leave(follower.command());
        tellLater(follower.command(), answer);
    }

    void failed(PendingCommand command, StoreException failure) {
        admission.leave(command);
        tellLater(command, new Outcome.Failed(failure));
    }

    /** Answers a command that holds no share of the admission. */
    void tellLater(PendingCommand command, Outcome outcome) {
        actions.add(() -> tell(command, outcome));
    }

    /** Returns and removes all deferred actions. The caller runs them without the lock. */
    List<Runnable> take() {
        if (actions.isEmpty()) {
            return List.of();
        }
        List<Runnable> taken = actions;
        actions = new ArrayList<>();
        return taken;
    }

    /** Runs an action that calls other code. An exception must not prevent the remaining actions. */
    static void run(Runnable action) {
        try {
            action.run();
        } catch (RuntimeException e) {
            logger.error("a message between shards could not be handled", e);
        }
    }

    /** Answers a command. An exception from its callback must not prevent the remaining answers. */
    static void tell(PendingCommand command, Outcome outcome) {
        try {
            command.callback.accept(outcome);
        } catch (RuntimeException e) {
            logger.error("the callback of a write threw", e);
        }
    }
}
