package dev.varve.backup.format;

import java.time.DateTimeException;
import java.time.Instant;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The name of a piece, {@code log/TIMELINE/GROUP/FIRST-LAST-REVISION-TIME[-LEVEL]}. Finding a revision or a time needs
 * only names.
 *
 * @param timeline the backup at which the timeline began; it may have been pruned
 * @param group the first index of the group. A group has about {@link #GROUP_PIECES} pieces, so that listings are short
 * @param firstIndex index of the first entry
 * @param lastIndex index of the last entry
 * @param lastRevision the {@linkplain Piece#settledRevision settled revision} after the last entry
 * @param until the wall-clock time before which the timeline has all writes with this piece
 * @param level the cluster level that a version must be able to read for its entries. The name leaves out 0
 */
public record PieceName(
        BackupName timeline, long group, long firstIndex, long lastIndex, long lastRevision, Instant until, int level) {

    /** The folder of all timelines. */
    public static final String FOLDER = "log";

    /** The number of pieces after which a new group begins. A bucket lists so many objects in one answer. */
    public static final int GROUP_PIECES = 1_000;

    private static final String NUMBER = "(0|[1-9]\\d{0,17})";
    private static final Pattern GROUP = Pattern.compile(NUMBER);
    private static final Pattern NAME = Pattern.compile(
            NUMBER + "-" + NUMBER + "-" + NUMBER + "-(" + Times.PATTERN + ")(?:-(?<level>[1-9]\\d{0,8}))?");

    /** Returns the folder of a timeline's groups. */
    public static String folder(BackupName timeline) {
        return FOLDER + "/" + timeline;
    }

    /** Returns the folder of a group's pieces. */
    public static String folder(BackupName timeline, long group) {
        return folder(timeline) + "/" + group;
    }

    /** True if this is the name of a group, without its folder. */
    public static boolean isGroup(String name) {
        return GROUP.matcher(name).matches();
    }

    /** Parses a name without its folder. Returns null if it is not the name of a piece. */
    public static @Nullable PieceName parse(BackupName timeline, long group, String name) {
        Matcher parts = NAME.matcher(name);
        if (!parts.matches()) {
            return null;
        }
        long first = Long.parseLong(parts.group(1));
        long last = Long.parseLong(parts.group(2));
        try {
            Instant until = Times.parseInName(parts.group(4));
            int level = parts.group("level") == null ? 0 : Integer.parseInt(parts.group("level"));
            return first < 1 || last < first
                    ? null
                    : new PieceName(timeline, group, first, last, Long.parseLong(parts.group(3)), until, level);
        } catch (DateTimeException e) {
            return null;
        }
    }

    /** Returns the name of the piece's object. */
    public String object() {
        return folder(timeline, group) + "/" + firstIndex + "-" + lastIndex + "-" + lastRevision + "-"
                + Times.inName(until) + (level == 0 ? "" : "-" + level);
    }
}
