package dev.varve.storage.maintenance;

import dev.varve.storage.index.TableInfo;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.versions.Levels;
import java.lang.ref.WeakReference;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sums over all files of a store. Metrics, status routes and the reports of shards ask for them all the time, so they
 * are computed once for each change of the files. None of them changes while the log only grows. Thread-safe.
 */
final class FileSums {

    private volatile @Nullable Known known;

    /**
     * @param entries number of entries in tables, without the rows of collections
     * @param deadBytes the size of all files less that of the live data; negative if compression saves more
     */
    record Sums(int tables, long tableBytes, long entries, int valueSegments, long valueBytes, long deadBytes) {}

    /** The references are weak, since nobody may ask again, and the metadata of old tables must not stay. */
    private record Known(
            WeakReference<ManifestState> state, WeakReference<Levels> tables, int oldestEntrySegment, Sums sums) {}

    /**
     * Returns the sums.
     *
     * @param oldestEntrySegment the number of the first segment that the log keeps for its readers
     * @param deadBytes computes that sum
     */
    Sums of(ManifestState state, Levels tables, int oldestEntrySegment, LongSupplier deadBytes) {
        Known last = known;
        if (last == null
                || !last.state.refersTo(state)
                || !last.tables.refersTo(tables)
                || last.oldestEntrySegment != oldestEntrySegment) {
            Sums sums = sum(tables, state.values(), deadBytes.getAsLong());
            last = new Known(new WeakReference<>(state), new WeakReference<>(tables), oldestEntrySegment, sums);
            known = last;
        }
        return last.sums;
    }

    private static Sums sum(Levels levels, List<ValueSegmentInfo> values, long deadBytes) {
        List<TableInfo> tables = levels.infos().stream().flatMap(List::stream).toList();
        return new Sums(
                tables.size(),
                tables.stream().mapToLong(TableInfo::sizeBytes).sum(),
                tables.stream()
                        .mapToLong(table -> table.entries() - table.rows())
                        .sum(),
                values.size(),
                values.stream().mapToLong(ValueSegmentInfo::sizeBytes).sum(),
                deadBytes);
    }
}
