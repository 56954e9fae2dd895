package dev.varve.sequencer;

import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Learns what a command waits for before it is decided, and whether it advances. A command that is decided at once
 * causes no call. The methods may be called by any thread, also under the sequencer's lock, so they must be quick.
 */
public interface WaitObserver {

    /** A write may be silent for this part of the time for which it has advanced, as while its changes are encoded. */
    int SILENCE_DIVISOR = 4;

    /** What a command can wait for. */
    enum Wait {
        /** Earlier commands that use one of its keys. */
        KEY,
        /** The locks of a spanning write, or their confirmation. */
        LOCK,
        /** The prepared rows of its participants. */
        PREPARE,
        /** Memory for its values. */
        MEMORY
    }

    default void began(Wait wait) {}

    /** Called once for each call of {@link #began}. */
    default void ended(Wait wait) {}

    /** The command has read something that was not in memory. The times are those of the store's ticker. */
    default void readDisk(long beginNanos, long endNanos) {}

    /**
     * The command has advanced at this time, or the work for which it waits has. Called some times a second while long
     * work goes on, also with a time that was reported before.
     */
    default void advanced(long nanos) {}

    /**
     * Returns until when the command may wait. A sender that waits while the command advances returns a later time.
     *
     * @param firstNanos the deadline with which the command was submitted
     */
    default long deadlineNanos(long firstNanos) {
        return firstNanos;
    }

    /**
     * Returns the event loop of the sender, or null if it has none. The loop runs a task after the requests that it has
     * already received. The sequencer waits in this way for a short read from disk.
     */
    default @Nullable Executor eventLoop() {
        return null;
    }

    /** Returns whether another node has forwarded the command. */
    default boolean isOfPeer() {
        return false;
    }
}
