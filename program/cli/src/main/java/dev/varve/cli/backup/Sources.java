package dev.varve.cli.backup;

import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.cli.ErrorMessage;
import dev.varve.storage.io.Environment;
import java.io.Closeable;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The sources of a command, which it closes together. */
record Sources(List<? extends BackupSource> all) implements Closeable {

    @Override
    public void close() throws IOException {
        for (BackupSource source : all) {
            source.close();
        }
    }

    /**
     * Tells the nodes how a task of a command has ended. A node that cannot be told is skipped.
     *
     * @param failure null after a success. An interrupt is no failure
     */
    void ended(Attempt.Task task, @Nullable Exception failure) {
        if (failure instanceof InterruptedIOException || Thread.currentThread().isInterrupted()) {
            return;
        }
        Attempt attempt = new Attempt(
                task, Environment.system().wallClock().instant(), failure == null ? null : ErrorMessage.of(failure));
        for (BackupSource source : all) {
            try {
                source.reportAttempts(List.of(attempt));
            } catch (IOException e) {
                // The command prints its own outcome, and the other nodes pass the report on.
            }
        }
    }
}
