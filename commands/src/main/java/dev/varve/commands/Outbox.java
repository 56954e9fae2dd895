package dev.varve.commands;

import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Actions deferred until the sequencer's lock is released: answers, and reads that an executor may run on the calling
 * thread. They are kept in order. Guarded by that lock, except that the caller of {@link #take} owns the returned list.
 *
 * <p>No answer reveals an uncommitted write. A command with effects is answered when they are committed. They follow
 * all writes on which the decision was based, and a log commits in order. A negative answer that is based on pending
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
        if (basis == null) {
            follow(null, follower);
        } else {
            basis.addFollower(follower);
        }
    }

    private void unchanged(PendingCommand command) {
        admission.leave(command);
        actions.add(() -> guarded(() -> command.callback.committed(0, CommandCallback.NO_COUNTERS)));
    }

    void conditionFailed(PendingCommand command, int condition, long currentRevision) {
        admission.leave(command);
        actions.add(() -> guarded(() -> command.callback.conditionFailed(condition, currentRevision)));
    }

    /**
     * Answers a request that was answered before with the same outcome. Fails it if the remembered request is a
     * different one.
     */
    void answeredBefore(PendingCommand command, RequestId id, ConditionResult finding) {
        byte[] row = finding.row();
        if (row == null) {
            failed(command, id.notTheSame()); // A later request of the same slot was answered.
            return;
        }
        RequestRecord.Earlier earlier = RequestRecord.decode(row);
        if (!id.isMarked(earlier.mark())) {
            failed(command, id.notTheSame());
        } else if (earlier.failedCondition() >= 0) {
            conditionFailed(command, earlier.failedCondition(), earlier.currentRevision());
        } else if (earlier.counters().length == command.command.increments()) {
            admission.leave(command);
            actions.add(() -> guarded(() -> command.callback.committed(finding.revision(), earlier.counters())));
        } else {
            failed(
                    command,
                    new StoreException(
                            StoreException.Kind.OUTCOME_UNKNOWN,
                            "the write was made, but it has too many counters to remember them"));
        }
    }

    /** Gives an answer that is based on a write, which has ended. */
    void follow(@Nullable PendingCommand write, PendingCommand.Follower follower) {
        StoreException failure = write != null && write.failure != null ? write.failure : follower.failure();
        PendingCommand writer = follower.writer();
        if (failure != null) {
            failed(follower.command(), failure);
        } else if (follower.condition() == PendingCommand.UNCHANGED) {
            unchanged(follower.command());
        } else {
            long revision = writer == null ? follower.revision() : writer.revision;
            conditionFailed(follower.command(), follower.condition(), revision);
        }
    }

    void failed(PendingCommand command, StoreException failure) {
        admission.leave(command);
        refused(command, failure);
    }

    /** Fails a command that was not admitted. */
    void refused(PendingCommand command, StoreException failure) {
        actions.add(() -> guarded(() -> command.callback.failed(failure)));
    }

    void ended(PendingCommand write) {
        actions.add(() -> tellEnd(write));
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

    /** Answers a command whose effects were proposed. */
    static void tellEnd(PendingCommand write) {
        StoreException failure = write.failure;
        int refusedBy = write.refusedBy;
        if (failure == null && refusedBy >= 0) {
            guarded(() -> write.callback.conditionFailed(refusedBy, write.refusedRevision));
        } else if (failure == null) {
            guarded(() -> write.callback.committed(write.revision, write.counters()));
        } else {
            guarded(() -> write.callback.failed(failure));
        }
    }

    /** Runs a callback. An exception from it must not prevent the remaining answers. */
    private static void guarded(Runnable answer) {
        try {
            answer.run();
        } catch (RuntimeException e) {
            logger.error("the callback of a write threw", e);
        }
    }
}
