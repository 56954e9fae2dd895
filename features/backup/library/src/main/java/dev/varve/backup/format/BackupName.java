package dev.varve.backup.format;

import java.time.DateTimeException;
import java.time.Instant;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The name of a backup, {@code TIME-INCARNATION-REVISION}. It is also the name of the timeline that begins at the
 * backup. Names are ordered by time.
 *
 * @param time the node's wall clock when it made the checkpoint, in whole microseconds
 * @param incarnation incarnation of the store
 * @param revision the last revision in the backup
 */
public record BackupName(Instant time, long incarnation, long revision) implements Comparable<BackupName> {

    /** The folder of all descriptions. */
    public static final String FOLDER = "backups";

    private static final Pattern NAME = Pattern.compile("(" + Times.PATTERN + ")-([0-9a-f]{16})-(0|[1-9]\\d{0,17})");
    private static final Comparator<BackupName> ORDER = Comparator.comparing(BackupName::time)
            .thenComparingLong(BackupName::revision)
            .thenComparingLong(BackupName::incarnation);

    /** Parses a name without its folder. Returns null if it is not the name of a backup. */
    public static @Nullable BackupName parse(String name) {
        Matcher parts = NAME.matcher(name);
        try {
            return parts.matches()
                    ? new BackupName(
                            Times.parseInName(parts.group(1)),
                            HexFormat.fromHexDigitsToLong(parts.group(2)),
                            Long.parseLong(parts.group(3)))
                    : null;
        } catch (DateTimeException e) {
            return null;
        }
    }

    /** Formats an incarnation as 16 hexadecimal digits. */
    public static String incarnationText(long incarnation) {
        return HexFormat.of().toHexDigits(incarnation);
    }

    /** Formats a revision. {@code ETag} and watches show the same text without its leading zeros. */
    public static String revisionText(long incarnation, long revision) {
        return incarnationText(incarnation) + "-" + revision;
    }

    /** Returns the name of the description's object. */
    public String object() {
        return FOLDER + "/" + this;
    }

    @Override
    public int compareTo(BackupName other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return Times.inName(time) + "-" + revisionText(incarnation, revision);
    }
}
