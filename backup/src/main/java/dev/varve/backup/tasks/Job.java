package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/** Work that is repeated for ever. It notes a failure when it begins, changes and ends, and every ten minutes. */
final class Job {

    private static final Duration REMINDER = Duration.ofMinutes(10);

    @FunctionalInterface
    interface Work {
        void run() throws IOException;
    }

    private final String subject;
    private final TaskContext context;

    /** The last failure that was noted; null after a success. */
    private @Nullable String noted;

    private Duration notedAt = Duration.ZERO;

    /** @param subject begins a sentence, such as "Pruning" */
    Job(String subject, TaskContext context) {
        this.subject = subject;
        this.context = context;
    }

    /**
     * Does the work once, and returns whether it succeeded.
     *
     * @param strict says whether a failure that no repetition cures is thrown
     */
    boolean attempt(Work work, BooleanSupplier strict) throws IOException {
        try {
            work.run();
        } catch (IOException e) {
            Pause.checkInterrupt();
            boolean permanent = e instanceof BackupException
                    || e instanceof UnsupportedVersionException
                    || e instanceof AccessDeniedException;
            if (permanent && strict.getAsBoolean()) {
                throw e;
            }
            String reason = TaskContext.sentence(e);
            if (!reason.equals(noted) || context.hasPassed(REMINDER, notedAt)) {
                noted = reason;
                notedAt = context.elapsed();
                context.progress().note(subject + " failed, and will be retried: " + reason);
            }
            return false;
        }
        if (noted != null) {
            noted = null;
            context.progress().note(subject + " works again.");
        }
        return true;
    }
}
