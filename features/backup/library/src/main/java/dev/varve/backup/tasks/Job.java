package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.source.Attempt;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.time.Instant;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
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

    /** Null before the first attempt has ended. */
    private volatile @Nullable Outcome outcome;

    private record Outcome(Instant since, @Nullable String error) {}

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
            ended(reason);
            if (!reason.equals(noted) || context.hasPassed(REMINDER, notedAt)) {
                noted = reason;
                notedAt = context.elapsed();
                context.progress().note(subject + " failed, and will be retried: " + reason);
            }
            return false;
        }
        ended(null);
        if (noted != null) {
            noted = null;
            context.progress().note(subject + " works again.");
        }
        return true;
    }

    private void ended(@Nullable String error) {
        Outcome last = outcome;
        boolean goesOn = last != null && (last.error == null) == (error == null);
        outcome = new Outcome(
                last != null && goesOn
                        ? last.since
                        : context.environment().wallClock().instant(),
                error);
    }

    /** Returns how the last attempt has ended, as one at the given task; nothing before the first one. */
    Stream<Attempt> lastAttempt(Attempt.Task task) {
        return Stream.ofNullable(outcome).map(last -> new Attempt(task, last.since, last.error));
    }
}
