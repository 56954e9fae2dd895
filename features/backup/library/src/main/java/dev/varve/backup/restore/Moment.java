package dev.varve.backup.restore;

import dev.varve.backup.format.BackupName;
import dev.varve.storage.io.Environment;
import java.time.Instant;
import java.time.ZoneId;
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

    /** Parses a moment by the clock and the zone of this machine. */
    static Moment parse(String given) {
        return parse(given, Environment.system().wallClock().instant(), ZoneId.systemDefault());
    }

    /**
     * Parses {@code latest}, a time as {@link TypedTime} reads it, a revision, {@code before:} with a revision, or the
     * name of a backup.
     *
     * @throws IllegalArgumentException if the text is none of these; its message says what is expected
     */
    static Moment parse(String given, Instant now, ZoneId local) {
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
            Instant time = TypedTime.parse(text, now, local);
            if (time == null) {
                throw new IllegalArgumentException("'" + text + "' is not a moment. Use latest, a time such as"
                        + " 2026-12-23T10:00:00Z or '10 minutes ago', a revision such as 677b0bfd6bec8399-812 or"
                        + " before:677b0bfd6bec8399-812, or the name of a backup");
            }
            return new AtTime(time);
        }
        long revision = Long.parseLong(parts.group(4)) - (parts.group(1) == null ? 0 : 1);
        if (revision < 0) {
            throw new IllegalArgumentException("there is no state before revision 0");
        }
        return new AtRevision(HexFormat.fromHexDigitsToLong(parts.group(3)), revision);
    }

    /**
     * Parses only a time.
     *
     * @throws IllegalArgumentException if the text is no time; its message says what is expected
     */
    static Instant parseTime(String given, Instant now) {
        Instant time = TypedTime.parse(given.strip(), now, ZoneId.systemDefault());
        if (time == null) {
            throw new IllegalArgumentException("'" + given + "' is not a time");
        }
        return time;
    }
}
