package dev.varve.storage.versions;

import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.index.FragmentSource;
import java.util.function.LongSupplier;
import java.util.stream.LongStream;

/**
 * The revisions whose versions flushes and compactions must keep. Thread-safe.
 *
 * @param visibleRevision returns the last revision that new readers see
 * @param checkpointRevision returns the revision of the last checkpoint. After a restart, a member of a cluster shows
 *     this revision until it knows again what is committed. Tables may already have a part of the next entry, whose
 *     changes must not replace what is visible then
 * @param snapshots the registered revisions
 * @param writtenRevision returns the revision of the last client write: see {@link Applier#writtenRevision}
 * @param history the past revisions that may still be registered
 */
public record ReadHorizon(
        LongSupplier visibleRevision,
        LongSupplier checkpointRevision,
        SnapshotRegistry snapshots,
        LongSupplier writtenRevision,
        EditHistory history) {

    /** For a store without chunked strings, in which every revision is that of a write. */
    public ReadHorizon(LongSupplier visibleRevision, LongSupplier checkpointRevision, SnapshotRegistry snapshots) {
        this(visibleRevision, checkpointRevision, snapshots, visibleRevision, new EditHistory(() -> 0, snapshots, 0));
    }

    /** The lowest revision that is read now or may be read later. */
    public long oldest() {
        // Read first, for the same reason as in live().
        long visible = visibleRevision.getAsLong();
        long later = Math.min(Math.min(visible, history.oldest()), checkpointRevision.getAsLong());
        return Math.min(later, snapshots.oldest(visibleRevision));
    }

    /** Decides which entries and range tombstones of a merge are live. */
    public LiveVersions live(FragmentSource ranges, LiveVersions.Depths depths) {
        return live(checkpointRevision.getAsLong(), ranges, depths);
    }

    /**
     * Like the other {@code live}, for a flush that makes a new checkpoint.
     *
     * @param checkpoint revision of the new checkpoint
     */
    public LiveVersions live(long checkpoint, FragmentSource ranges, LiveVersions.Depths depths) {
        // Read before the registered revisions, so that no revision falls between the two.
        long visible = visibleRevision.getAsLong();
        long historyFrom = history.beginMerge(visible);
        long[] read = snapshots.revisions(visibleRevision);
        // The checkpoint may be newer than the revision that was visible just now.
        long[] kept = LongStream.concat(
                        LongStream.of(historyFrom, Math.min(checkpoint, read[read.length - 1])), LongStream.of(read))
                .sorted()
                .distinct()
                .toArray();
        return new LiveVersions(visible, historyFrom, kept, ranges, depths);
    }
}
