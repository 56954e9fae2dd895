package dev.varve.backup.progress;

import java.io.InterruptedIOException;
import java.time.Duration;

/** Waits. Tests pass one that advances a simulated clock instead. */
@FunctionalInterface
public interface Pause {

    /** Waits in real time. */
    Pause REAL = duration -> {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        checkInterrupt();
    };

    /** Waits, or throws if the thread is interrupted. Its interrupt flag stays set. */
    void sleep(Duration duration) throws InterruptedIOException;

    /**
     * Ends long work if its thread is interrupted. The interrupt flag stays set.
     *
     * @throws InterruptedIOException if the thread is interrupted
     */
    static void checkInterrupt() throws InterruptedIOException {
        if (Thread.currentThread().isInterrupted()) {
            throw new InterruptedIOException("The command was interrupted.");
        }
    }
}
