package dev.varve.storage.maintenance;

import dev.varve.storage.versions.OldestReader;
import dev.varve.storage.versions.Version;
import org.jspecify.annotations.Nullable;

/**
 * Metrics about the memtables, tables and files of a store.
 *
 * @param memtables number of memtables: the active one and those that wait for their flush
 * @param memtableBytes bytes in use in memtables
 * @param tables number of tables
 * @param tableBytes size of the tables
 * @param entries number of entries in memtables and tables, without the rows of collections
 * @param flushes number of flushes since the store was opened
 * @param damagedTables number of tables that are excluded from merges because of damage
 * @param flushDelayNanos how long writers were delayed because flushing was behind
 * @param mergeDelayNanos how long writers were delayed because merging was behind
 * @param spaceDelayNanos how long writers were delayed because collection was behind
 * @param snapshots number of readers with a registered revision
 * @param oldestReaderNanos age of the {@link OldestReader}; 0 if there is none
 * @param space the space use
 */
public record StateSizes(
        int memtables,
        long memtableBytes,
        int tables,
        long tableBytes,
        long entries,
        long flushes,
        int damagedTables,
        long flushDelayNanos,
        long mergeDelayNanos,
        long spaceDelayNanos,
        int snapshots,
        long oldestReaderNanos,
        Space space) {

    /**
     * The space use of a store.
     *
     * @param valueSegments number of value segments
     * @param valueBytes size of the value segments
     * @param fileBytes size of log, value segments and tables
     * @param liveBytes size of the live data before compression, computed from the tables
     * @param victims number of segments that are being collected
     * @param uncollectable number of segments that cannot be collected, since they have unreadable values
     */
    public record Space(
            int valueSegments, long valueBytes, long fileBytes, long liveBytes, int victims, int uncollectable) {}

    public static StateSizes of(
            Version version, Background background, WritePacer pacer, int snapshots, @Nullable OldestReader oldest) {
        long memory = version.active().usedBytes();
        long entries = version.active().keyEntries();
        for (Version.Frozen frozen : version.frozen()) {
            memory += frozen.memtable().usedBytes();
            entries += frozen.memtable().keyEntries();
        }
        long logBytes = background.logBytes(); // First, so that a removed segment is never subtracted twice.
        FileSums.Sums files = background.sums(version.tables());
        return new StateSizes(
                1 + version.frozen().size(),
                memory,
                files.tables(),
                files.tableBytes(),
                entries + files.entries(),
                background.flusher().flushes(),
                background.compactor().damagedTables(),
                pacer.flushNanos(),
                pacer.mergeNanos(),
                pacer.spaceNanos(),
                snapshots,
                oldest == null ? 0 : oldest.ageNanos(),
                space(files, logBytes, background.collector()));
    }

    /** The size of the log that is kept for recovery and for its readers. */
    public static long keptLogBytes(Background background) {
        return background.collector().keptLogBytes();
    }

    private static Space space(FileSums.Sums files, long logBytes, Collector collector) {
        long fileBytes = logBytes + files.valueBytes() + files.tableBytes();
        return new Space(
                files.valueSegments(),
                files.valueBytes(),
                fileBytes,
                Math.max(0, fileBytes - files.deadBytes()),
                collector.victimCount(),
                collector.unreadableCount());
    }
}
