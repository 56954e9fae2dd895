package dev.varve.cli.shell;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** The command that runs, so that Ctrl-C ends it and nothing else. Thread-safe. */
final class Foreground {

    private @Nullable Thread running;
    private boolean interrupted;

    /** A command. */
    interface Task {
        int run() throws IOException;
    }

    /** Runs a command in this thread. */
    int run(Task task) throws IOException {
        synchronized (this) {
            running = Thread.currentThread();
            interrupted = false;
        }
        try {
            return task.run();
        } finally {
            synchronized (this) {
                running = null;
                Thread.interrupted(); // So that the next command begins without the interrupt of this one.
            }
        }
    }

    synchronized void interrupt() {
        if (running != null) {
            interrupted = true;
            running.interrupt();
        }
    }

    /** Whether somebody has interrupted the last command. */
    synchronized boolean wasInterrupted() {
        return interrupted;
    }
}
