package dev.varve.backup.source;

import dev.varve.backup.format.BackupName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * How far backups have come. A time is null if the command does not know it.
 *
 * @param backup the time of the newest backup
 * @param archive all writes before this time are archived
 * @param verified the time of the last {@code verify} that found no damage
 * @param periods the newest periods that can be restored, oldest first; at most {@link #PERIODS_MAX}
 * @param backups the newest backups, oldest first; at most {@link #BACKUPS_MAX}
 * @param damagedObjects how many objects the last {@code verify} found damaged or missing
 * @param drill the last drill; null if none is known. A server keeps the newest one that it was told
 * @param archivedRevision the archiver needs no more writes up to this revision; null for other commands
 */
public record BackupStatus(
        @Nullable Instant backup,
        @Nullable Instant archive,
        @Nullable Instant verified,
        List<Span> periods,
        List<Listed> backups,
        int damagedObjects,
        @Nullable Drill drill,
        @Nullable Long archivedRevision) {

    public static final int PERIODS_MAX = 100;
    public static final int BACKUPS_MAX = 100;

    /** A status without a drill and an archived revision. */
    public BackupStatus(
            @Nullable Instant backup,
            @Nullable Instant archive,
            @Nullable Instant verified,
            List<Span> periods,
            List<Listed> backups,
            int damagedObjects) {
        this(backup, archive, verified, periods, backups, damagedObjects, null, null);
    }

    public BackupStatus withDrill(@Nullable Drill last) {
        return new BackupStatus(backup, archive, verified, periods, backups, damagedObjects, last, archivedRevision);
    }

    public BackupStatus withArchivedRevision(@Nullable Long revision) {
        return new BackupStatus(backup, archive, verified, periods, backups, damagedObjects, drill, revision);
    }

    /**
     * A trial restore by {@code verify --restore}.
     *
     * @param time when it ended
     * @param moment the moment that it restored; null if it found none
     * @param error why it failed; null if it succeeded
     */
    public record Drill(
            Instant time,
            Duration duration,
            @Nullable Instant moment,
            @Nullable String error) {}

    /** Every moment from one time to the other can be restored. */
    public record Span(Instant from, Instant to) {}

    /** A backup. It is spoiled if it needs an object that is damaged or missing. */
    public record Listed(BackupName name, long sizeBytes, boolean spoiled) {}
}
