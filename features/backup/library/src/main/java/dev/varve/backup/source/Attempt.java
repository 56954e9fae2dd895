package dev.varve.backup.source;

import java.time.Instant;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * How the last attempt at a task has ended.
 *
 * @param since when the task began to end this way
 * @param error null after a success
 */
public record Attempt(Task task, Instant since, @Nullable String error) {

    /** What a command does to a repository. */
    public enum Task {
        BACKUP,
        ARCHIVE,
        PRUNE;

        /** Returns the name in reports. */
        public String label() {
            return name().toLowerCase(Locale.ROOT);
        }
    }
}
