package dev.varve.server.findings;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Finding;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/** Checks what {@code varve backup} has reported. */
public final class BackupChecks {

    /** A nightly backup, and two hours to make it. */
    private static final Duration BACKUP_AGE_MAX = Duration.ofHours(26);

    /** Twice the longest {@code --interval}. */
    private static final Duration ARCHIVE_AGE_MAX = Duration.ofHours(1);

    /** After this time, an archive has probably been stopped on purpose. */
    private static final Duration ARCHIVE_ENDED = Duration.ofDays(7);

    /** A weekly verification, and a day to make it. */
    private static final Duration VERIFICATION_AGE_MAX = Duration.ofDays(8);

    private static final String VERIFY = "'varve backup verify REPOSITORY' and then 'varve backup report REPOSITORY'";

    private BackupChecks() {}

    /** Checks a progress, or its {@linkplain BackupProgress#summary summary}. */
    public static List<Finding> check(BackupProgress progress, Instant now) {
        Instant backup = progress.backup();
        if (backup == null) {
            return List.of(new Finding(
                    "no-backup",
                    NOTE,
                    null,
                    "No backup has been reported since the start.",
                    "Make one with 'varve backup create REPOSITORY'. If there are backups, run 'varve backup report"
                            + " REPOSITORY'."));
        }
        List<Finding> found = new ArrayList<>(age(backup, progress, now));
        Integer damaged = progress.damagedObjects();
        if (damaged != null && damaged > 0) {
            found.add(new Finding(
                    "damaged-backup",
                    ERROR,
                    null,
                    "The last verification of the backups found " + Words.count(damaged, "object")
                            + " damaged or missing.",
                    "Run 'varve backup create REPOSITORY', which copies them again. After that, run " + VERIFY + "."));
        } else {
            found.addAll(verification(backup, progress, now));
        }
        return found;
    }

    /** An old backup is enough while the log archive continues it. */
    private static List<Finding> age(Instant backup, BackupProgress progress, Instant now) {
        Instant archive = progress.archive();
        Duration archiveAge = archive == null ? null : Duration.between(archive, now);
        if (archiveAge != null && archiveAge.compareTo(ARCHIVE_AGE_MAX) <= 0) {
            return List.of();
        }
        List<Finding> found = new ArrayList<>();
        Duration age = Duration.between(backup, now);
        if (age.compareTo(BACKUP_AGE_MAX) > 0) {
            found.add(new Finding(
                    "old-backup",
                    WARNING,
                    null,
                    "The newest backup is " + Words.length(age) + " old.",
                    "Run 'varve backup create REPOSITORY', and read the output of the job that should have done so."));
        }
        if (archiveAge != null) {
            found.add(new Finding(
                    "old-archive",
                    archiveAge.compareTo(ARCHIVE_ENDED) > 0 ? NOTE : WARNING,
                    null,
                    "The log archive lacks the writes of the last " + Words.length(archiveAge) + ".",
                    "Start 'varve backup run REPOSITORY'. If it runs, its output names the cause."));
        }
        return found;
    }

    private static List<Finding> verification(Instant backup, BackupProgress progress, Instant now) {
        Instant verified = progress.verified();
        Instant oldest = progress.periods().isEmpty()
                ? backup
                : progress.periods().getFirst().from();
        Duration age = Duration.between(verified == null ? oldest : verified, now);
        boolean due = age.compareTo(VERIFICATION_AGE_MAX) > 0;
        if (verified != null && !due) {
            return List.of();
        }
        return List.of(new Finding(
                "unverified-backup",
                due ? WARNING : NOTE,
                null,
                verified == null
                        ? "The backups have never been verified."
                        : "The backups were last verified " + Words.length(age) + " ago.",
                "Once a week, run " + VERIFY + "."));
    }
}
