package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.source.BackupStatus;
import dev.varve.cli.Console;
import dev.varve.cli.Printable;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.json.JsonWriteFeature;

/** The tables, words and JSON that the backup commands share. */
final class Reports {

    /** Escapes all but ASCII, so that no key can send control characters to a terminal. */
    private static final JsonFactory JSON =
            JsonFactory.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

    private Reports() {}

    /** Prints an object on one line. */
    static void printJson(Console console, Consumer<JsonGenerator> fields) throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        try (JsonGenerator json = JSON.createGenerator(ObjectWriteContext.empty(), line)) {
            json.writeStartObject();
            fields.accept(json);
            json.writeEndObject();
        }
        line.write('\n');
        line.writeTo(console.out());
    }

    static <T> void writeObjects(JsonGenerator json, String name, List<T> items, BiConsumer<JsonGenerator, T> fields) {
        json.writeArrayPropertyStart(name);
        for (T item : items) {
            json.writeStartObject();
            fields.accept(json, item);
            json.writeEndObject();
        }
        json.writeEndArray();
    }

    static void writeNames(JsonGenerator json, String name, List<BackupName> backups) {
        json.writeArrayPropertyStart(name);
        backups.forEach(backup -> json.writeString(backup.toString()));
        json.writeEndArray();
    }

    static void writeFields(JsonGenerator json, Backup backup) {
        json.writeStringProperty("name", backup.name().toString());
        json.writeStringProperty("time", backup.time().toString());
        json.writeStringProperty("incarnation", BackupName.incarnationText(backup.incarnation()));
        json.writeStringProperty("revision", BackupName.revisionText(backup.incarnation(), backup.clusterRevision()));
        json.writeStringProperty("node", backup.node());
        json.writeStringProperty("address", backup.address());
        json.writeNumberProperty("level", backup.level());
        json.writeNumberProperty("files", backup.clusterFileCount());
        json.writeNumberProperty("bytes", backup.clusterSizeBytes());
        if (!backup.shards().isEmpty()) {
            json.writeNumberProperty("shards", backup.shards().size());
        }
    }

    static void writeFields(JsonGenerator json, Moments period) {
        json.writeStringProperty("from", period.from().toString());
        json.writeStringProperty("to", period.to().toString());
        json.writeStringProperty("incarnation", BackupName.incarnationText(period.incarnation()));
        json.writeStringProperty(
                "firstRevision", BackupName.revisionText(period.incarnation(), period.firstRevision()));
        json.writeStringProperty("lastRevision", BackupName.revisionText(period.incarnation(), period.lastRevision()));
        json.writeNumberProperty("backups", period.backups().size());
    }

    static void writeFields(JsonGenerator json, BackupStatus.Drill drill) {
        Instant moment = drill.moment();
        json.writeStringProperty("time", drill.time().toString());
        json.writeNumberProperty("durationMillis", drill.duration().toMillis());
        json.writeStringProperty("moment", moment == null ? null : moment.toString());
        json.writeStringProperty("error", drill.error());
    }

    /** Prints periods with times that {@code varve restore --to} takes. */
    static void printPeriods(Console console, List<Moments> periods) throws IOException {
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("RESTORABLE FROM", "TO", "LENGTH", "REVISIONS"));
        for (Moments period : periods) {
            boolean moment = period.from().equals(period.to());
            rows.add(List.of(
                    Times.show(period.from()),
                    moment ? "-" : Times.show(period.to()),
                    moment ? "one moment" : length(Duration.between(period.from(), period.to())),
                    BackupName.revisionText(period.incarnation(), period.firstRevision())
                            + (period.lastRevision() == period.firstRevision() ? "" : " to " + period.lastRevision())));
        }
        printTable(console, rows);
    }

    static void printTable(Console console, List<List<String>> rows) throws IOException {
        int[] widths = new int[rows.getFirst().size()];
        for (List<String> row : rows) {
            Arrays.setAll(
                    widths, column -> Math.max(widths[column], row.get(column).length()));
        }
        for (List<String> row : rows) {
            StringBuilder line = new StringBuilder();
            for (int column = 0; column < widths.length; column++) {
                line.append(row.get(column))
                        .repeat(' ', widths[column] - row.get(column).length() + 2);
            }
            console.println(line.toString().stripTrailing());
        }
    }

    /** Says where a backup was made. The replicas of shards are on many nodes. */
    static String origin(Backup backup) {
        return backup.shards().isEmpty()
                ? text(backup.node())
                : count(backup.shards().size(), "shard");
    }

    /** Returns text of a repository without control characters. */
    static String text(String text) {
        return Printable.of(text.getBytes(UTF_8));
    }

    /** Returns a number with its noun, such as "1,204 files". */
    static String count(long number, String noun) {
        return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
    }

    /** Returns a duration in the largest unit of which it has at least two. */
    static String length(Duration duration) {
        if (duration.toDays() >= 2) {
            return count(duration.toDays(), "day");
        }
        if (duration.toHours() >= 2) {
            return count(duration.toHours(), "hour");
        }
        if (duration.toMinutes() >= 2) {
            return count(duration.toMinutes(), "minute");
        }
        return duration.toSeconds() >= 1 ? count(duration.toSeconds(), "second") : duration.toMillis() + " ms";
    }

    /** Says in UTC how an option's time was understood, unless it was given in that form. */
    static void sayTime(Console console, String option, String given, Instant time) {
        if (!given.strip().matches("(?i)[-\\d]+T[:.\\d]+Z")) {
            console.say(option + " '" + text(given.strip()) + "' is " + Times.show(time) + ".");
        }
    }

    static String age(Instant time, Instant now) {
        return time.isAfter(now)
                ? length(Duration.between(now, time)) + " ahead"
                : length(Duration.between(time, now)) + " ago";
    }
}
