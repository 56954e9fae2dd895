package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/**
 * The status of one repository of backups: the main part of a {@link RepositoryReport}, and an element of
 * {@link BackupOverview}. Its JSON has the members of {@link BackupProgress}, and these:
 *
 * <pre>{@code
 * {"repository":{"location":"/mnt/backups","host":"db1","id":"5f0c..."},"intervalMillis":10000,
 *  "failures":[{"task":"archive","time":"2026-12-30T03:00:00Z","message":"No space left on device.",
 *               "ended":"2026-12-30T03:20:00Z"}],
 *  "drill":{"time":"2026-12-29T04:00:00Z","durationMillis":81000,"moment":"2026-12-29T03:59:50Z","error":null}}
 * }</pre>
 *
 * @param repository null if the report names none
 * @param interval the time between the archiver's requests for the log; null if unknown
 * @param failures the last failure of each task
 * @param succeeded the tasks whose last attempt succeeded, which ends their failures
 * @param drill the last drill; null if there was none
 */
public record RepositoryStatus(
        @Nullable Place repository,
        BackupProgress progress,
        @Nullable Duration interval,
        List<Failure> failures,
        List<String> succeeded,
        @Nullable Drill drill) {

    /** The tasks whose failures a server keeps. */
    public static final List<String> TASKS = List.of("backup", "archive", "prune");

    /** The most characters of a location, a host or an error. A server cuts longer ones. */
    public static final int TEXT_MAX = 500;

    private static final Duration ARCHIVE_AGE_MAX = Duration.ofMinutes(5);
    private static final Duration INTERVAL_MAX = Duration.ofMinutes(30);
    private static final Pattern ID = Pattern.compile("[0-9a-f]{32}");
    private static final Pattern USER_INFO = Pattern.compile("(?<=://)[^/\\s]*@");
    private static final Pattern CONTROL = Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Cs}]");

    public RepositoryStatus {
        failures = List.copyOf(failures);
        succeeded = List.copyOf(succeeded);
    }

    /** Returns a status that has nothing but the progress. */
    public static RepositoryStatus of(@Nullable Place repository, BackupProgress progress) {
        return new RepositoryStatus(repository, progress, null, List.of(), List.of(), null);
    }

    /** Returns the age from which the archive counts as stopped. A report can take two intervals to show a write. */
    public Duration archiveAgeMax() {
        Duration needed =
                interval == null ? Duration.ZERO : interval.multipliedBy(2).plusMinutes(1);
        return needed.compareTo(ARCHIVE_AGE_MAX) > 0 ? needed : ARCHIVE_AGE_MAX;
    }

    /**
     * Where a repository is.
     *
     * @param location the real path of a directory, or {@code s3://BUCKET/PREFIX}, as commands take it
     * @param host the machine that has the directory, or the host of the bucket's endpoint
     * @param id the id in the repository's marker; null if the command could not read it
     */
    public record Place(
            String location, String host, @Nullable String id) {

        private void write(JsonWriter json) {
            json.text("location", location);
            json.text("host", host);
            json.text("id", id);
        }

        private static Place read(JsonFields json) {
            return new Place(plain(json.text("location")), plain(json.text("host")), json.optionalText("id"));
        }
    }

    /**
     * The last failure of a task.
     *
     * @param task one of {@link #TASKS}
     * @param time when the task began to fail
     * @param ended when the task succeeded again; null while it fails
     */
    public record Failure(
            String task,
            Instant time,
            String message,
            @Nullable Instant ended) {

        private void write(JsonWriter json) {
            json.text("task", task);
            json.time("time", time);
            json.text("message", message);
            json.time("ended", ended);
        }

        private static Failure read(JsonFields json) {
            return new Failure(
                    json.text("task"), json.time("time"), plain(json.text("message")), json.optionalTime("ended"));
        }
    }

    /**
     * A trial restore by {@code varve backup verify --restore}.
     *
     * @param time when it ended
     * @param moment the moment that it restored; null if it found none
     * @param error why it failed; null if it succeeded
     */
    public record Drill(
            Instant time,
            Duration duration,
            @Nullable Instant moment,
            @Nullable String error) {

        private void write(JsonWriter json) {
            json.time("time", time);
            json.number("durationMillis", duration.toMillis());
            json.time("moment", moment);
            json.text("error", error);
        }

        private static Drill read(JsonFields json) {
            return new Drill(
                    json.time("time"),
                    Duration.ofMillis(json.number("durationMillis")),
                    json.optionalTime("moment"),
                    json.has("error") ? plain(json.text("error")) : null);
        }
    }

    /** Returns a text of limited length, without control characters and without the credentials of URLs. */
    private static String plain(String text) {
        String safe = USER_INFO.matcher(text).replaceAll("");
        return CONTROL.matcher(safe.length() <= TEXT_MAX ? safe : safe.substring(0, TEXT_MAX - 3) + "...")
                .replaceAll(" ");
    }

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    void write(JsonWriter json) {
        json.object("repository", repository, Place::write);
        progress.write(json);
        json.number("intervalMillis", interval == null ? null : interval.toMillis());
        json.objects("failures", failures, Failure::write);
        if (!succeeded.isEmpty()) {
            json.texts("succeeded", succeeded);
        }
        json.object("drill", drill, Drill::write);
    }

    public static RepositoryStatus parse(String text) {
        return read(JsonFields.parse(text));
    }

    static RepositoryStatus read(JsonFields json) {
        return new RepositoryStatus(
                json.optionalObject("repository", Place::read),
                BackupProgress.read(json),
                json.has("intervalMillis") ? Duration.ofMillis(json.number("intervalMillis")) : null,
                json.objects("failures", Failure::read),
                json.texts("succeeded"),
                json.optionalObject("drill", Drill::read));
    }

    /**
     * Reads the body of a request. Unknown members are ignored, since the command may be newer than the server.
     *
     * @throws ProblemException if it has another form
     */
    public static RepositoryStatus parseBody(byte[] body) {
        RepositoryStatus report;
        try {
            report = parse(new String(body, StandardCharsets.UTF_8));
        } catch (JacksonException | UnexpectedAnswerException e) {
            throw BackupProgress.malformed("The body is not a JSON object with times and periods.");
        }
        report.progress.check();
        Place place = report.repository;
        if (place != null
                && (place.location.isBlank()
                        || (place.id != null && !ID.matcher(place.id).matches()))) {
            throw BackupProgress.malformed("A repository needs a location, and its id has 32 hexadecimal digits.");
        }
        Duration interval = report.interval;
        if (interval != null && (interval.isNegative() || interval.compareTo(INTERVAL_MAX) > 0)) {
            throw BackupProgress.malformed("The interval is not between 0 and 30 minutes.");
        }
        report.failures.forEach(failure -> BackupProgress.checkTime(failure.time));
        if (report.drill != null) {
            BackupProgress.checkTime(report.drill.time);
            BackupProgress.checkTime(report.drill.moment);
            if (report.drill.duration.isNegative()) {
                throw BackupProgress.malformed("The duration of the drill is negative.");
            }
        }
        return report;
    }
}
