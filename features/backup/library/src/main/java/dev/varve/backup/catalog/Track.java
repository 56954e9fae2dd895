package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.ShardEnd;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/**
 * The history of one group, from a backup or a link on.
 *
 * @param catalog that of the group
 * @param period the period of the group that reaches furthest from {@code first}
 * @param first a backup of the group, or its link
 * @param parent the track in which the link lies; null if {@code first} is a backup
 */
public record Track(
        Catalog catalog,
        Period period,
        Backup first,
        @Nullable Track parent) {

    static Track of(Catalog catalog, Backup first, @Nullable Track parent) {
        Period furthest = catalog.periods().stream()
                .filter(period -> period.backups().contains(first))
                .max(Comparator.comparingLong(Track::archivedRevision).thenComparingLong(Period::lastIndex))
                .orElseThrow();
        return new Track(catalog, furthest, first, parent);
    }

    private static long archivedRevision(Period period) {
        return period.groups().isEmpty() ? 0 : period.lastRevision();
    }

    /** The id of the shard; 0 for the root. */
    public int shard() {
        return catalog.repository().shard();
    }

    /** The track has all writes of the group whose commit revision is at most this one. */
    public long settledRevision() {
        return Math.max(first.settledRevision(), archivedRevision(period));
    }

    /** The merge that has retired the shard, if the track has all writes up to it; otherwise null. */
    public @Nullable ShardEnd end() {
        ShardEnd end = catalog.lineage().end(first.incarnation(), first.checkpoint());
        return end != null && settledRevision() >= end.revision() ? end : null;
    }

    /** False if an ancestor's archive ends before its split. A link is stored before the piece with the split. */
    public boolean isReached() {
        return parent == null
                || (parent.isReached()
                        && parent.period.lastIndex() >= first.checkpoint().index());
    }

    /** True if the group has begun by a revision, and has not been merged. */
    boolean existsAt(long revision) {
        ShardEnd end = end();
        return (parent == null || first.revision() <= revision) && (end == null || revision < end.revision());
    }

    /** The backup that has the files. After a split it is that of an ancestor. */
    public Backup base() {
        return parent == null ? first : parent.base();
    }

    /** The objects of the group that has the {@link #base}. */
    public OpenRepository baseRepository() {
        return parent == null ? catalog.repository() : parent.baseRepository();
    }

    /** Reads all entries after the {@link #base}: those of the ancestors up to each split, and then the group's own. */
    public TrackEntries entries(ProgressListener progress) {
        return new TrackEntries(this, progress);
    }
}
