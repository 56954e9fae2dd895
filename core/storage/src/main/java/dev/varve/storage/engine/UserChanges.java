package dev.varve.storage.engine;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.UserRows;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Reports changes of the rows of users and libraries, which their reader holds in memory. Thread safety: the thread
 * that applies entries calls the package-private methods; any thread calls the public ones.
 */
public final class UserChanges {

    private volatile Runnable listener = () -> {};

    /** The last entry with a change in the log behind the checkpoint when the store was opened; 0 if there is none. */
    private volatile long logged;

    /** True if an entry with a change was applied, but is not visible yet. */
    private boolean applied;

    /** Held from before a change becomes visible until the listener has returned. */
    private final ReentrantLock reporting = new ReentrantLock();

    /**
     * Sets the listener. It runs on the thread that applies entries, when a change is visible and before its writer
     * gets an answer.
     */
    public void listen(Runnable newListener) {
        listener = newListener;
    }

    /**
     * True while the state lacks a change that was in the log behind the checkpoint when the store of a member was
     * opened. It ends when that entry is applied, or another one in its place.
     *
     * @param lastIndex the last entry in the log. A new leader may have replaced the end of the log by a shorter one
     * @param appliedIndex the last entry that was applied, also if it has no client write
     */
    public boolean isBehind(long lastIndex, long appliedIndex) {
        return Math.min(logged, lastIndex) > appliedIndex;
    }

    /** Looks at an entry that is read from the log, but not applied. */
    void read(RecordHeader header, ByteBuffer payload) throws IOException {
        if (header.type() == RecordType.WRITES) {
            FrameCursor frames = FrameCursor.trusted(payload);
            while (frames.next()) {
                if (UserRows.changesTable(frames)) {
                    logged = header.index();
                }
            }
        }
    }

    /** Looks at a frame that is about to be applied. */
    void applying(FrameCursor frame) {
        applied |= UserRows.changesTable(frame);
    }

    /** Makes a revision visible, which is the last applied one, and reports the changes of users up to it. */
    void publish(VisibleState visible, long revision) {
        if (!applied) {
            visible.publish(revision);
            return;
        }
        applied = false;
        reporting.lock();
        try {
            visible.publish(revision);
            listener.run();
        } finally {
            reporting.unlock();
        }
    }

    /** Waits until the listener has seen every change of users that is visible now. */
    public void awaitReported() {
        if (reporting.isLocked()) {
            reporting.lock();
            try {
                // Getting the lock is the wait.
            } finally {
                reporting.unlock();
            }
        }
    }
}
