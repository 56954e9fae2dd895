package dev.varve.storage.compaction;

import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.IndexCursor;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The input of a merge, and what to write.
 *
 * @param level the level of the new tables
 * @param source the entries, together with those that may hide some of them
 * @param part tells whether the current entry of {@code source} belongs to the merge
 * @param start first index key, or null for no bound
 * @param end last index key, or null for no bound
 * @param live decides which entries are live
 * @param ranges the range tombstones to write
 * @param tableBytes size at which a new table starts, at the next key
 * @param victims ids of the segments whose values are moved
 * @param cancelled checked at each entry and range tombstone
 * @param removed replaces runs of tombstones by range tombstones; null to keep all tombstones
 */
public record MergeRequest(
        int level,
        IndexCursor source,
        BooleanSupplier part,
        byte @Nullable [] start,
        byte @Nullable [] end,
        LiveVersions live,
        FragmentSource ranges,
        long tableBytes,
        Set<Long> victims,
        BooleanSupplier cancelled,
        @Nullable RemovedRuns removed) {

    /** Creates a merge that keeps all tombstones. */
    public MergeRequest(
            int level,
            IndexCursor source,
            BooleanSupplier part,
            byte @Nullable [] start,
            byte @Nullable [] end,
            LiveVersions live,
            FragmentSource ranges,
            long tableBytes,
            Set<Long> victims,
            BooleanSupplier cancelled) {
        this(level, source, part, start, end, live, ranges, tableBytes, victims, cancelled, null);
    }

    /** Creates a flush: writes all live entries to one table of level 0, and moves no values. */
    public static MergeRequest flush(IndexCursor source, LiveVersions live, @Nullable RemovedRuns removed) {
        return new MergeRequest(
                0,
                source,
                () -> true,
                null,
                null,
                live,
                live.rangeTombstones(),
                Long.MAX_VALUE,
                Set.of(),
                () -> false,
                removed);
    }
}
