package dev.varve.backup.restore;

import dev.varve.backup.format.BackupName;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.format.DateTimeParseException;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The state to restore. */
public sealed interface Moment {

    Moment LATEST = new Latest();

    /** The last write in the repository. */
    record Latest() implements Moment {}

    /** The state before the first write that is later than a wall-clock time. */
    record AtTime(Instant time) implements Moment {}

    /** The state after a revision. */
    record AtRevision(long incarnation, long revision) implements Moment {}

    /** The state of a backup, without archived entries. */
    record OfBackup(BackupName name) implements Moment {}

    /**
     * Parses {@code latest}, a time with a zone, a revision, {@code before:} with a revision, or the name of a backup.
     *
     * @throws IllegalArgumentException if the text is none of these; its message says what is expected
     */
    static Moment parse(String given) {
        String text = given.strip();
        if (text.equalsIgnoreCase("latest")) {
            return LATEST;
        }
        BackupName backup = BackupName.parse(text);
        if (backup != null) {
            return new OfBackup(backup);
        }
        // An ETag has the revision in quotes, and its incarnation without leading zeros. A date has at most 8 digits.
        Matcher parts = Pattern.compile("(?i)(before:)?(\"?)([0-9a-f]{9,16})-(\\d{1,18})\\2")
                .matcher(text);
        if (!parts.matches()) {
            return new AtTime(time(text));
        }
        long revision = Long.parseLong(parts.group(4)) - (parts.group(1) == null ? 0 : 1);
        if (revision < 0) {
            throw new IllegalArgumentException("there is no state before revision 0");
        }
        return new AtRevision(HexFormat.fromHexDigitsToLong(parts.group(3)), revision);
    }

    private static Instant time(String text) {
        // Also the forms that 'date' prints: a space before the time or zone, a decimal comma, a zone without colon.
        String iso = text.replaceFirst("^(\\d{4}-\\d\\d-\\d\\d) ", "$1T")
                .replaceFirst("(:\\d\\d),(\\d)", "$1.$2")
                .replaceFirst(" ?UTC$", "Z")
                .replaceFirst(" ?([+-]\\d\\d):?(\\d\\d)$", "$1:$2");
        try {
            return OffsetDateTime.parse(iso).toInstant();
        } catch (DateTimeParseException e) {
            throw new IllegalArgumentException(
                    lacksZone(iso)
                            ? "'" + text + "' has no time zone. Add Z for UTC, or an offset such as +01:00"
                            : "'" + text + "' is not a moment. Use latest, a time such as 2026-12-23T10:00:00Z, a"
                                    + " revision such as 677b0bfd6bec8399-812 or before:677b0bfd6bec8399-812, or the"
                                    + " name of a backup",
                    e);
        }
    }

    private static boolean lacksZone(String text) {
        try {
            var _ = LocalDateTime.parse(text);
            return true;
        } catch (DateTimeParseException e) {
            return false;
        }
    }
}
