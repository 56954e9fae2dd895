package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/**
 * How far backups have come: the body and the answer of {@value Routes#BACKUP_STATUS}. An unknown time is null.
 *
 * @param backup the time of the newest backup
 * @param archive all writes before this time are archived
 * @param verified the time of the last {@code backup verify} that found no damage
 * @param periods the newest periods that can be restored, oldest first
 */
public record BackupProgress(
        @Nullable Instant backup,
        @Nullable Instant archive,
        @Nullable Instant verified,
        List<Period> periods) {

    /** Nothing was reported. */
    public static final BackupProgress NONE = new BackupProgress(null, null, null, List.of());

    private static final int PERIODS_MAX = 100;
    private static final Instant LAST_TIME = Instant.parse("9999-12-31T23:59:59Z");

    public BackupProgress {
        periods = List.copyOf(periods);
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

    /** Returns the state after a later report. What that report leaves out stays. */
    public BackupProgress after(BackupProgress report) {
        return new BackupProgress(
                report.backup == null ? backup : report.backup,
                report.archive == null ? archive : report.archive,
                report.verified == null ? verified : report.verified,
                report.periods.isEmpty() ? periods : report.periods);
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.time("backup", backup);
            json.time("archive", archive);
            json.time("verified", verified);
            json.objects("periods", periods, Period::write);
        });
    }

    /** Reads the answer of a server. */
    public static BackupProgress parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new BackupProgress(
                json.optionalTime("backup"),
                json.optionalTime("archive"),
                json.optionalTime("verified"),
                json.objects("periods", Period::read));
    }

    /**
     * Reads the body of a request. Unknown members are ignored, since the command may be newer than the server.
     *
     * @throws ProblemException if it has another form
     */
    public static BackupProgress parseBody(byte[] body) {
        BackupProgress report;
        try {
            report = parse(new String(body, StandardCharsets.UTF_8));
        } catch (JacksonException | UnexpectedAnswerException e) {
            throw malformed("The body is not a JSON object with times and periods.");
        }
        if (report.periods.size() > PERIODS_MAX) {
            throw malformed("The body has " + report.periods.size() + " periods; the limit is " + PERIODS_MAX + ".");
        }
        checkTime(report.backup);
        checkTime(report.archive);
        checkTime(report.verified);
        for (Period period : report.periods) {
            checkTime(period.from);
            checkTime(period.to);
            if (period.to.isBefore(period.from)) {
                throw malformed("A period ends before it begins.");
            }
        }
        return report;
    }

    private static void checkTime(@Nullable Instant time) {
        if (time != null && (time.isBefore(Instant.EPOCH) || time.isAfter(LAST_TIME))) {
            throw malformed("The time " + time + " is not between the years 1970 and 9999.");
        }
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(
                ErrorCode.MALFORMED_BODY,
                detail,
                "Send an object such as {\"backup\":\"2026-12-23T02:00:00Z\",\"periods\":[{\"from\":"
                        + "\"2026-12-23T02:00:00Z\",\"to\":\"2026-12-23T10:00:00Z\"}]}; nothing was changed.");
    }
}
