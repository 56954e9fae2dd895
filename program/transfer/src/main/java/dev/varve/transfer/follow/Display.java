package dev.varve.transfer.follow;

import dev.varve.transfer.Meter;

/** Shows the user the phases of a move. Thread-safe. */
public interface Display {

    /** A phase with a progress bar. */
    interface Task extends Meter, AutoCloseable {
        @Override
        void close();
    }

    /**
     * Begins a phase.
     *
     * @param steps how many keys or bytes it has; -1 if unknown
     */
    Task begin(String name, long steps, boolean countsKeys);

    /** Shows a line of text. */
    void say(String line);

    /** Shows how far the target is behind its source. Called several times a second. */
    void lag(long nanos);
}
