package dev.varve.protocol;

import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How far the backups in a repository have come: a part of its {@link RepositoryStatus}. An unknown time is null.
 *
 * @param backup the time of the newest backup
 * @param archive all writes before this time are archived
 * @param verified the time of the last {@code backup verify} that found no damage
 * @param periods the newest periods that can be restored, oldest first
 * @param backups the newest backups, oldest first
 * @param damagedObjects how many objects the last {@code backup verify} found damaged or missing; null if unknown
 * @param reported when the node got the last report. A request need not have it
 */
public record BackupProgress(
        @Nullable Instant backup,
        @Nullable Instant archive,
        @Nullable Instant verified,
        List<Period> periods,
        List<Backup> backups,
        @Nullable Integer damagedObjects,
        @Nullable Instant reported) {

    /** Nothing was reported. */
    public static final BackupProgress NONE = new BackupProgress(null, null, null, List.of(), List.of(), null, null);

    private static final int PERIODS_MAX = 100;
    private static final int BACKUPS_MAX = 100;
    private static final Pattern BACKUP_NAME = Pattern.compile("[A-Za-z0-9._-]{1,80}");
    private static final Instant LAST_TIME = Instant.parse("9999-12-31T23:59:59Z");

    public BackupProgress {
        periods = List.copyOf(periods);
        backups = List.copyOf(backups);
    }

    /** Every moment from one time to the other can be restored. */
    public record Period(Instant from, Instant to) {

        private void write(JsonWriter json) {
            json.time("from", from);
            json.time("to", to);
        }

        private static Period read(JsonFields json) {
            return new Period(json.time("from"), json.time("to"));
        }
    }

    /**
     * One backup.
     *
     * @param name its name, which {@code varve restore --to} takes
     * @param sizeBytes the size of its files in the store
     * @param spoiled true if it needs an object that is damaged or missing
     */
    public record Backup(String name, Instant time, long sizeBytes, boolean spoiled) {

        private void write(JsonWriter json) {
            json.text("name", name);
            json.time("time", time);
            json.number("sizeBytes", sizeBytes);
            json.flag("spoiled", spoiled);
        }

        private static Backup read(JsonFields json) {
            return new Backup(json.text("name"), json.time("time"), json.number("sizeBytes"), json.flag("spoiled"));
        }
    }

    /**
     * Returns the state after a later report. What that report leaves out stays. Backups without periods mean that
     * nothing can be restored.
     */
    public BackupProgress after(BackupProgress report) {
        boolean hasLists = !report.periods.isEmpty() || !report.backups.isEmpty();
        return new BackupProgress(
                report.backup == null ? backup : report.backup,
                report.archive == null ? archive : report.archive,
                later(verified, report.verified), // A running archiver repeats what it has read long ago.
                hasLists ? report.periods : periods,
                hasLists ? report.backups : backups,
                report.damagedObjects == null ? damagedObjects : report.damagedObjects,
                report.reported == null ? reported : report.reported);
    }

    private static @Nullable Instant later(@Nullable Instant one, @Nullable Instant other) {
        return one == null || (other != null && other.isAfter(one)) ? other : one;
    }

    /** Returns this report with the time at which a node got it. */
    public BackupProgress reportedAt(Instant time) {
        return new BackupProgress(backup, archive, verified, periods, backups, damagedObjects, time);
    }

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    void write(JsonWriter json) {
        json.time("backup", backup);
        json.time("archive", archive);
        json.time("verified", verified);
        json.objects("periods", periods, Period::write);
        json.objects("backups", backups, Backup::write);
        json.number("damagedObjects", damagedObjects);
        json.time("reported", reported);
    }

    /** Reads the answer of a server. */
    public static BackupProgress parse(String text) {
        return read(JsonFields.parse(text));
    }

    static BackupProgress read(JsonFields json) {
        return new BackupProgress(
                json.optionalTime("backup"),
                json.optionalTime("archive"),
                json.optionalTime("verified"),
                json.objects("periods", Period::read),
                json.objects("backups", Backup::read),
                json.optionalInt("damagedObjects"),
                json.optionalTime("reported"));
    }

    /** @throws ProblemException if a server must not take this report */
    void check() {
        if (periods.size() > PERIODS_MAX) {
            throw malformed("The body has " + periods.size() + " periods; the limit is " + PERIODS_MAX + ".");
        }
        if (backups.size() > BACKUPS_MAX) {
            throw malformed("The body has " + backups.size() + " backups; the limit is " + BACKUPS_MAX + ".");
        }
        if (damagedObjects != null && damagedObjects < 0) {
            throw malformed("The number of damaged objects is negative.");
        }
        for (Backup each : backups) {
            checkTime(each.time);
            if (!BACKUP_NAME.matcher(each.name).matches() || each.sizeBytes < 0) {
                throw malformed("A backup needs a name of 1 to 80 letters, digits, '.', '_' and '-', and a size.");
            }
        }
        checkTime(backup);
        checkTime(archive);
        checkTime(verified);
        for (Period period : periods) {
            checkTime(period.from);
            checkTime(period.to);
            if (period.to.isBefore(period.from)) {
                throw malformed("A period ends before it begins.");
            }
        }
    }

    static void checkTime(@Nullable Instant time) {
        if (time != null && (time.isBefore(Instant.EPOCH) || time.isAfter(LAST_TIME))) {
            throw malformed("The time " + time + " is not between the years 1970 and 9999.");
        }
    }

    static ProblemException malformed(String detail) {
        return new ProblemException(
                ErrorCode.MALFORMED_BODY,
                detail,
                "Send an object such as {\"backup\":\"2026-12-23T02:00:00Z\",\"periods\":[{\"from\":"
                        + "\"2026-12-23T02:00:00Z\",\"to\":\"2026-12-23T10:00:00Z\"}]}; nothing was changed.");
    }
}
