package dev.varve.sequencer;

import dev.varve.storage.StoreException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps the order between commands and changes of users: no write of a user follows a change that forbids it. A command
 * was allowed by some table of users. If users have changed since, it is checked again when it is decided. While such a
 * change is uncommitted, commands wait for it. The change itself waits for no command, so there is no deadlock. Guarded
 * by the sequencer's lock.
 */
final class UserBarrier {

    private final StateReader state;

    /** The change that is proposed and has not ended, or null. */
    private @Nullable PendingCommand change;

    /** Commands that an older table allowed must be checked again. The largest number while there is a change. */
    private long revision;

    /** The slow runs in progress. They check rights while they run, so a change of their user makes them invalid. */
    private final Set<Run> slowRuns = new HashSet<>();

    UserBarrier(StateReader state) {
        this.state = state;
        this.revision = state.usersRevision();
    }

    /** Returns whether the users have not changed since the command was allowed. */
    boolean isPassedBy(PendingCommand command) {
        return command.usersRevision >= revision;
    }

    /** Returns the change for which a command must wait, or null. */
    @Nullable
    PendingCommand awaitedBy(PendingCommand command) {
        return command.command.users() == null ? change : null;
    }

    /** Checks a command against the present users. Returns why it is refused, or null. */
    @Nullable
    StoreException check(PendingCommand command) {
        if (command.command.users() != null) { // It was derived from the users before the last change.
            return new StoreException(
                    StoreException.Kind.NO_LEADER, "users were changed at the same time; nothing was changed");
        }
        StoreException refusal = state.refusal(command.command);
        command.usersRevision = revision;
        return refusal;
    }

    /** Called when a write is proposed. */
    void proposed(PendingCommand write) {
        if (write.command.users() != null) {
            change = write;
            revision = Long.MAX_VALUE;
            for (Run run : slowRuns) {
                run.userChanged |= !(write.command.users() instanceof UserRows rows)
                        || rows.names().contains(run.pending.command.sender().user());
            }
        }
    }

    void started(Run slow) {
        slowRuns.add(slow);
    }

    void finished(Run slow) {
        slowRuns.remove(slow);
    }

    /** Called when a write has ended. */
    void ended(PendingCommand write) {
        if (write == change) {
            begin();
        }
    }

    /** Starts with the applied state, which includes all earlier changes. */
    void begin() {
        change = null;
        revision = state.usersRevision();
    }
}
