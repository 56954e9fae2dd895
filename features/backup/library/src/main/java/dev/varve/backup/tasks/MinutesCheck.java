package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;

/** Protects a repository from {@code --keep 6m}, which means six minutes here, and six months in other programs. */
public final class MinutesCheck {

    private static final int DAYS_OF_A_MONTH = 30;

    private MinutesCheck() {}

    /**
     * Checks a prune whose duration was written with {@code m}. Writes nothing.
     *
     * @throws BackupException if it would delete a backup that is older than a day
     */
    public static void check(OpenRepository repository, Duration keep, TaskContext context) throws IOException {
        Instant dayAgo = context.environment().wallClock().instant().minus(Duration.ofDays(1));
        for (BackupName backup : Prune.preview(repository, keep, context).backups()) {
            if (backup.time().isBefore(dayAgo)) {
                long number = keep.toMinutes();
                throw new BackupException("--keep " + number + "m means minutes, and would delete the backup of "
                        + Times.show(backup.time()) + ". Nothing was deleted. Write " + number
                        + "min for minutes, or " + number * DAYS_OF_A_MONTH + "d for months.");
            }
        }
    }
}
