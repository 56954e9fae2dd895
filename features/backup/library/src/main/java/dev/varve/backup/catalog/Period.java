package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A period of which every moment can be restored: a backup, and the archived entries that follow it without a gap. A
 * backup without archived entries is a period of one moment.
 *
 * @param backups the backups that lie on this history, ordered by index; at least one
 * @param groups the archived entries. They may begin before the first backup
 */
public record Period(List<Backup> backups, List<PieceGroup> groups) implements Moments {

    public Period {
        backups = List.copyOf(backups);
        groups = List.copyOf(groups);
    }

    @Override
    public long incarnation() {
        return backups.getFirst().incarnation();
    }

    /** The name of the timeline that has the entries; null if there are none. */
    public @Nullable BackupName timeline() {
        return groups.isEmpty() ? null : groups.getFirst().last().timeline();
    }

    /** The first moment that can be restored. */
    @Override
    public Instant from() {
        return backups.stream().map(Backup::time).min(Comparator.naturalOrder()).orElseThrow();
    }

    /** The time before which the period has all writes. */
    @Override
    public Instant to() {
        Instant to = groups.isEmpty()
                ? from()
                : Times.later(from(), groups.getLast().last().until());
        for (Backup backup : backups) {
            if (backup.checkpoint().index() == lastIndex()) {
                to = Times.later(to, backup.time());
            }
        }
        return to;
    }

    /** The first revision whose state can be restored. */
    @Override
    public long firstRevision() {
        return backups.getFirst().revision();
    }

    @Override
    public long lastRevision() {
        return groups.isEmpty() ? firstRevision() : groups.getLast().last().lastRevision();
    }

    public long lastIndex() {
        return groups.isEmpty()
                ? backups.getFirst().checkpoint().index()
                : groups.getLast().last().lastIndex();
    }
}
