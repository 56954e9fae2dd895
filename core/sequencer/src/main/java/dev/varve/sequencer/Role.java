package dev.varve.sequencer;

import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.Executor;

/**
 * Makes a {@link PendingCommand} a part of the protocol between shards, such as a lock or a spanning write. The
 * sequencer asks the role at each step of the command, under its lock. An ordinary command has no role.
 */
public interface Role {

    /** The command is first on all its keys. Returns whether the sequencer decides it as usual. */
    default boolean takeTurn() {
        return true;
    }

    /** Returns the keys of the rows of the system on which the command queues besides its keys. */
    default List<byte[]> rows() {
        return List.of();
    }

    /** Returns the command whose keys a run uses. */
    default PendingCommand owner(PendingCommand own) {
        return own;
    }

    /** Returns the time by which a new run judges deadlines, or 0 for the present one. The clock has reached it. */
    default long judgedMicros() {
        return 0;
    }

    /** Returns the proposer that encodes the write of a new run. */
    default Proposer proposer(Proposer log) {
        return log;
    }

    /** Returns the executor for the slow runs. Called without the lock. */
    default Executor threads(Executor pool) {
        return pool;
    }

    /** Returns whether the command needs memory for an attempt that holds some already, perhaps on this node. */
    default boolean servesAttempt() {
        return false;
    }

    /** A run has stopped. Returns whether the command waits as usual. */
    default boolean stopped(Run.Wait wait) {
        return true;
    }

    /** A run has ended. Returns whether the sequencer concludes it as usual. */
    default boolean ran(Run run) {
        return true;
    }

    /** Returns whether the command keeps its keys and claims from now until it has ended. */
    default boolean keepsKeys() {
        return false;
    }

    /** The command has failed without a write, and has left its queues. */
    default void refused(StoreException reason) {}

    /** The write of the command has ended, and the command has left its queues. Its epoch may have ended before. */
    default void written(PendingCommand write) {}
}
