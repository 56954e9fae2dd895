package dev.varve.backup.source;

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
 */
public record BackupStatus(
        @Nullable Instant backup,
        @Nullable Instant archive,
        @Nullable Instant verified,
        List<Span> periods) {

    public static final int PERIODS_MAX = 100;

    /** Every moment from one time to the other can be restored. */
    public record Span(Instant from, Instant to) {}
}
