package dev.varve.backupserver;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Finding;
import dev.varve.protocol.RepositoryStatus;
import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Checks what {@code varve backup} has reported, for each repository alone. The shipped alarms have the same rules. */
public final class BackupChecks {

    /** A nightly backup, and two hours to make it. */
    private static final Duration BACKUP_AGE_MAX = Duration.ofHours(26);

    /** A weekly verification, and a day to make it. */
    private static final Duration VERIFICATION_AGE_MAX = Duration.ofDays(8);

    /** An election makes the archive fail for a moment. */
    private static final Duration ARCHIVE_FAILURE_MIN = Duration.ofMinutes(1);

    /** A word that a shell takes as it is. */
    private static final Pattern PLAIN = Pattern.compile("[\\w/][\\w/:.@+-]*");

    private final RepositoryStatus status;
    private final String name;
    private final Instant now;

    /** Such as " in /mnt/backups"; empty for an unnamed repository. */
    private final String where;

    private final String location;
    private final String drop;
    private final List<Finding> found = new ArrayList<>();

    private BackupChecks(RepositoryStatus status, String name, Instant now) {
        RepositoryStatus.Place place = status.repository();
        this.status = status;
        this.name = name;
        this.now = now;
        this.where = place == null ? "" : " in " + name;
        this.location = place == null ? "REPOSITORY" : word(place.location(), "REPOSITORY");
        this.drop = " If it was given up, run 'varve backup drop " + word(name, "NAME") + "'.";
    }

    /** Users paste remedies into a shell, and any user who may back up chooses the location. */
    private static String word(String text, String placeholder) {
        return PLAIN.matcher(text).matches() ? text : placeholder;
    }

    public static List<Finding> check(BackupOverview overview, Instant now) {
        if (overview.repositories().isEmpty()) {
            return List.of(new Finding(
                    "no-backup",
                    NOTE,
                    null,
                    "No backup has been reported.",
                    "Make one with 'varve backup create REPOSITORY'. If there are backups, run 'varve backup report"
                            + " REPOSITORY'."));
        }
        return overview.repositories().stream()
                .flatMap(status -> new BackupChecks(status, overview.name(status), now).check().stream())
                .toList();
    }

    /**
     * Names the archivers that are older than this node.
     *
     * @param level that of the cluster
     */
    public static List<Finding> ofArchivers(List<Archiver> old, int level) {
        return old.stream()
                .map(archiver -> new Finding(
                        "outdated-archiver",
                        archiver.level() < level ? WARNING : NOTE,
                        null,
                        "The command " + archiver.tooOldFor(Math.max(level, archiver.level() + 1))
                                + (archiver.level() < level
                                        ? ". Its backups fail, and its archive stops at the first new format."
                                        : ". A cluster stays at level " + level + " while it runs."),
                        "Restart it in the version of the nodes, with the same repository."))
                .toList();
    }

    private List<Finding> check() {
        failures();
        Instant backup = status.progress().backup();
        if (backup == null) {
            add("no-backup", WARNING, "There is no backup" + where + ".", "Run " + command("create") + "." + drop);
        } else {
            age(backup);
            verification(backup);
        }
        drill();
        return found;
    }

    private void failures() {
        for (RepositoryStatus.Failure failure : status.failures()) {
            Duration age = Duration.between(failure.time(), now);
            if (failure.ended() == null
                    && (!failure.task().equals("archive") || age.compareTo(ARCHIVE_FAILURE_MIN) > 0)) {
                add(
                        "failed-backup",
                        WARNING,
                        "The " + failure.task() + where + " has been failing for " + length(age) + ": "
                                + FindingText.stopped(failure.message()),
                        "Remove the cause. The warning ends with the next success." + drop);
            }
        }
    }

    /** An old backup is enough while the log archive continues it. */
    private void age(Instant backup) {
        Instant archive = status.progress().archive();
        Duration archiveAge = archive == null ? null : Duration.between(archive, now);
        if (archiveAge != null && archiveAge.abs().compareTo(status.archiveAgeMax()) <= 0) {
            return;
        }
        Duration age = Duration.between(backup, now);
        if (age.abs().compareTo(BACKUP_AGE_MAX) > 0) {
            add(
                    "old-backup",
                    WARNING,
                    "The newest backup" + where
                            + (age.isNegative() ? " is" + ahead(age) : " is " + length(age) + " old."),
                    "Run " + command("create") + ", and read the output of the job that should have done so." + drop);
        }
        if (archiveAge != null) {
            add(
                    "old-archive",
                    WARNING,
                    "The log archive" + where
                            + (archiveAge.isNegative()
                                    ? " is" + ahead(archiveAge)
                                    : " lacks the writes of the last " + length(archiveAge) + "."),
                    "Start " + command("run") + ". If it runs, its output names the cause." + drop);
        }
    }

    private void verification(Instant backup) {
        BackupProgress progress = status.progress();
        String verify = command("verify") + " and then " + command("report");
        Integer damaged = progress.damagedObjects();
        if (damaged != null && damaged > 0) {
            add(
                    "damaged-backup",
                    ERROR,
                    "The last verification of the backups" + where + " found " + FindingText.count(damaged, "object")
                            + " damaged or missing.",
                    "Run " + command("create") + ", which copies the files that the store still has. After that, run "
                            + verify + ". Other damage stays until a prune deletes it by its age.");
            return;
        }
        Instant verified = progress.verified();
        Instant oldest = progress.periods().isEmpty()
                ? backup
                : progress.periods().getFirst().from();
        Duration age = Duration.between(verified == null ? oldest : verified, now);
        boolean due = age.abs().compareTo(VERIFICATION_AGE_MAX) > 0;
        if (verified == null || due) {
            add(
                    "unverified-backup",
                    due ? WARNING : NOTE,
                    "The backups" + where
                            + (verified == null
                                    ? " have never been verified."
                                    : age.isNegative()
                                            ? " have a verification that is" + ahead(age)
                                            : " were last verified " + length(age) + " ago."),
                    "Once a week, run " + verify + ".");
        }
    }

    private void drill() {
        RepositoryStatus.Drill drill = status.drill();
        if (drill == null) {
            return;
        }
        String subject =
                "The last drill of the backups" + where + ", " + length(Duration.between(drill.time(), now)) + " ago,";
        String again = command("verify --restore");
        String error = drill.error();
        Instant moment = drill.moment();
        if (error != null) {
            add(
                    "failed-drill",
                    WARNING,
                    subject + " failed: " + FindingText.stopped(error),
                    "Remove the cause, or make a new backup. Then run " + again + ".");
        } else {
            add(
                    "last-drill",
                    NOTE,
                    subject + " restored " + (moment == null ? "them" : moment.truncatedTo(ChronoUnit.SECONDS)) + " in "
                            + length(drill.duration().plusMillis(999)) + ".",
                    "Repeat it with " + again + " as the data grow.");
        }
    }

    /** A time far in the future does not tell how old something is. */
    private static String ahead(Duration age) {
        return " dated " + FindingText.length(age.abs()) + " ahead, so a clock was wrong.";
    }

    /** The clock of a command may be ahead. */
    private static String length(Duration time) {
        return FindingText.length(time.isNegative() ? Duration.ZERO : time);
    }

    private String command(String name) {
        return "'varve backup " + name + " " + location + "'";
    }

    private void add(String id, Finding.Severity severity, String message, String remedy) {
        found.add(new Finding(id, severity, null, message, remedy, name));
    }
}
