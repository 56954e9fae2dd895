package dev.varve.backup.format;

import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The merge that has retired a shard: the empty object {@code backups/end-INCARNATION-EPOCH-REVISION-MERGED} in the
 * shard's folder. A restore or a recovery can undo a merge, so an end holds only for its incarnation and epoch.
 *
 * @param revision the commit revision of the merge. From there on, the shard has no keys
 * @param merged the shard that has got them
 */
public record ShardEnd(long incarnation, int epoch, long revision, int merged) {

    private static final Pattern NAME =
            Pattern.compile("end-([0-9a-f]{16})-(0|[1-9]\\d{0,8})-([1-9]\\d{0,17})-([1-9]\\d{0,8})");

    /** Parses a name without its folder. Returns null if it is not the name of an end. */
    public static @Nullable ShardEnd parse(String name) {
        Matcher parts = NAME.matcher(name);
        return parts.matches()
                ? new ShardEnd(
                        HexFormat.fromHexDigitsToLong(parts.group(1)),
                        Integer.parseInt(parts.group(2)),
                        Long.parseLong(parts.group(3)),
                        Integer.parseInt(parts.group(4)))
                : null;
    }

    /** True if the history that has an entry leads to this end. */
    public boolean follows(long entryIncarnation, EntryMark entry) {
        return incarnation == entryIncarnation && epoch == entry.epoch();
    }

    /** Returns the name of the object. */
    public String object() {
        return BackupName.FOLDER + "/end-" + BackupName.incarnationText(incarnation) + "-" + epoch + "-" + revision
                + "-" + merged;
    }
}
