package dev.varve.commands;

import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Learns what a command waits for before it is decided. A command that is decided at once causes no call. The methods
 * may be called by any thread, also under the sequencer's lock, so they must be quick.
 */
public interface WaitObserver {

    /** What a command can wait for. */
    enum Wait {
        /** Earlier commands that use one of its keys. */
        KEY,
        /** Memory for its values. */
        MEMORY
    }

    void began(Wait wait);

    /** Called once for each call of {@link #began}. */
    void ended(Wait wait);

    /** The command has read something that was not in memory. The times are those of the store's ticker. */
    void readDisk(long beginNanos, long endNanos);

    /**
     * Returns the event loop of the sender, or null if it has none. The loop runs a task after the requests that it has
     * already received. The sequencer waits in this way for a short read from disk.
     */
    default @Nullable Executor eventLoop() {
        return null;
    }
}
