package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.compaction.MergeRequest;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.compaction.TableMerger;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.GapCursor;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.MergingCursor;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.LogValueReader;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Replaces damaged data by that of another replica.
 *
 * <p>A damaged table, or one that points to values in a damaged segment, is rewritten in its level, as by a merge. Key
 * ranges that cannot be read are taken from the other replica, as of one revision ({@link RowsCursor}). All other
 * entries come from the table itself. All values that the table has in damaged segments are moved, so that these
 * segments can be deleted. One edit of the manifest replaces the old tables by the new ones.
 *
 * <p>A table of level 0 cannot be rewritten in its level, since newer tables of level 0 are above older ones. So the
 * whole level 0 is merged into level 1.
 *
 * <p>The data of the other replica are valid as of its revision. So before tables are replaced, that revision must be
 * visible here, and readers of earlier revisions must have ended. A repair that fails or must wait is tried again by
 * the next call. Thread-safe; one repair runs at a time.
 */
public final class Repairer implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(Repairer.class);

    private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final VersionSet versions;
    private final VersionEditor editor;
    private final Compactor compactor;
    private final Collector collector;
    private final TableMerger merger;
    private final ReadHorizon readers;
    private final LogValueReader values;
    private final Function<TableInfo, TableReader> fresh;
    private final Damages damages;
    private final long tableBytes;
    private final Flush flush;
    private final ReentrantLock lock = new ReentrantLock();
    private volatile boolean closed;

    /**
     * @param fresh creates a reader of a table that reads the file again
     * @param tableBytes size at which a new table starts
     * @param flush makes a checkpoint of everything that has been applied
     */
    Repairer(
            VersionSet versions,
            VersionEditor editor,
            Compactor compactor,
            Collector collector,
            TableMerger merger,
            ReadHorizon readers,
            LogValueReader values,
            Function<TableInfo, TableReader> fresh,
            Damages damages,
            long tableBytes,
            Flush flush) {
        this.versions = versions;
        this.editor = editor;
        this.compactor = compactor;
        this.collector = collector;
        this.merger = merger;
        this.readers = readers;
        this.values = values;
        this.fresh = fresh;
        this.damages = damages;
        this.tableBytes = tableBytes;
        this.flush = flush;
    }

    /**
     * Repairs all known damage that tables have or point to. A damaged segment of the log counts as repaired when it
     * has been deleted, which needs a log that starts after it. Until then its values are repaired, but not its
     * records.
     *
     * @return number of repaired files
     * @throws IOException if the repair of a file fails. That file is unchanged; the others have been repaired
     *     nevertheless
     */
    public int repair(RepairSource.Opener replicas) throws IOException {
        lock.lock();
        try {
            int repaired = 0;
            IOException failure = null;
            for (String file : damages.files()) {
                FileName name = FileName.parse(file).orElse(null);
                try {
                    if (name != null && repair(name, replicas)) {
                        damages.repaired(file);
                        compactor.repaired();
                        logger.info("{} has been repaired from another replica", file);
                        repaired++;
                    }
                } catch (IOException e) {
                    if (closed) {
                        throw e;
                    }
                    logger.warn("cannot repair {} now: {}", file, e.getMessage());
                    failure = failure == null ? e : failure;
                }
            }
            if (failure != null) {
                throw failure;
            }
            return repaired;
        } finally {
            lock.unlock();
        }
    }

    private boolean repair(FileName name, RepairSource.Opener replicas) throws IOException {
        return switch (name.kind()) {
            case TABLE -> {
                rewriteAll(table -> table.info().id() == name.id(), Set.of(), replicas);
                yield true;
            }
            case VALUES, LOG -> {
                Set<Long> segment = Set.of(name.id());
                rewriteAll(new PointerSearch().into(segment)::finds, segment, replicas);
                collector.repaired(name.id());
                // Raft may need the records of a log segment, and memtables may point to them.
                yield editor.release(name.id()) || name.kind() == FileKind.VALUES;
            }
            case MANIFEST, VOTE -> false;
        };
    }

    /** Flushes the memtables. */
    @FunctionalInterface
    public interface Flush {
        void run() throws IOException;
    }

    /** Selects tables. */
    private interface Choice {
        boolean takes(TableReader table);
    }

    /**
     * Rewrites the selected tables, those of the deepest level first, since a repair reads the tables below. Selects
     * again after each one, since merges continue and replace tables.
     */
    private void rewriteAll(Choice choice, Set<Long> segments, RepairSource.Opener replicas) throws IOException {
        for (TableInfo next = deepest(choice); next != null; next = deepest(choice)) {
            rewrite(next.id(), segments, replicas);
        }
    }

    private @Nullable TableInfo deepest(Choice choice) {
        try (VersionSet.Pin pin = versions.pin()) {
            return pin.tables().levels().reversed().stream()
                    .flatMap(List::stream)
                    .filter(choice::takes)
                    .findFirst()
                    .map(TableReader::info)
                    .orElse(null);
        }
    }

    private void rewrite(long tableId, Set<Long> segments, RepairSource.Opener replicas) throws IOException {
        List<TableInfo> claimed = compactor.claim(levels -> inputs(levels, tableId), () -> closed);
        if (claimed.isEmpty()) {
            return; // The table was merged meanwhile, and so read completely.
        }
        try (VersionSet.Pin pin = versions.pin()) {
            rewrite(pin.tables(), claimed, segments, replicas);
        } finally {
            compactor.giveBack(claimed);
        }
        collector.look();
    }

    private static List<TableInfo> inputs(Levels levels, long tableId) {
        List<List<TableInfo>> infos = levels.infos();
        for (TableInfo young : infos.getFirst()) {
            if (young.id() == tableId) {
                return CompactionPicker.allYoung(infos).inputs().toList();
            }
        }
        return infos.stream()
                .flatMap(List::stream)
                .filter(table -> table.id() == tableId)
                .toList();
    }

    private void rewrite(Levels levels, List<TableInfo> inputs, Set<Long> segments, RepairSource.Opener replicas)
            throws IOException {
        Set<Long> ids = inputs.stream().map(TableInfo::id).collect(Collectors.toSet());
        int target = target(levels, ids);
        List<KeyStretch> lost = new ArrayList<>();
        for (TableInfo table : inputs) {
            lost.addAll(lost(table, segments));
        }
        List<KeyStretch> stretches = bounded(KeyStretch.union(lost), levels, ids, target);
        long newest = inputs.stream().mapToLong(TableInfo::maxRevision).max().orElse(0);
        try (RepairSource replica = stretches.isEmpty() ? NOBODY : replicas.open(newest)) {
            if (!stretches.isEmpty()) {
                awaitReaders(replica.revision());
            }
            MergeResult result = merger.write(merge(levels, ids, target, stretches, replica, newest, segments));
            try {
                IOException unread =
                        result.unreadable().values().stream().findFirst().orElse(null);
                if (unread != null) { // The value was readable a moment ago.
                    throw unread;
                }
                if (!stretches.isEmpty()) {
                    // The replica no longer has entries that were overwritten up to its revision. After a restart from
                    // an earlier checkpoint, readers here would miss them.
                    flush.run();
                }
            } catch (IOException e) {
                merger.discard(result);
                throw e;
            }
            editor.merged(ids, target, result);
        }
        logger.info("rewrote {} tables, with {} key ranges from another replica", ids.size(), stretches.size());
    }

    private static int target(Levels levels, Set<Long> ids) {
        int deepest = 0;
        for (int level = 0; level < levels.levels().size(); level++) {
            for (TableReader table : levels.levels().get(level)) {
                deepest = ids.contains(table.info().id()) ? level : deepest;
            }
        }
        return Math.max(1, deepest);
    }

    private List<KeyStretch> lost(TableInfo info, Set<Long> segments) throws IOException {
        try (TableReader table = fresh.apply(info)) {
            return table.damage((key, entry) -> isWhole(key, entry, segments));
        }
    }

    private boolean isWhole(byte[] indexKey, IndexEntry entry, Set<Long> segments) throws IOException {
        if (entry.kind() != EntryKind.POINTER || segments.isEmpty()) {
            return true;
        }
        try {
            if (segments.contains(values.segment(entry).id())) {
                values.read(IndexKey.key(indexKey, indexKey.length), entry, ReadMode.DEVICE);
            }
            return true;
        } catch (IOException e) {
            logger.debug("a value cannot be read", e);
            return false;
        }
    }

    /**
     * Cuts the ranges where the next table of the level starts. A table with range tombstones may claim the first key
     * of the next one.
     */
    private static List<KeyStretch> bounded(List<KeyStretch> stretches, Levels levels, Set<Long> ids, int target) {
        List<byte[]> begins = levels.levels().get(target).stream()
                .filter(table -> !ids.contains(table.info().id()))
                .map(table -> table.info().smallestKey())
                .toList();
        List<KeyStretch> bounded = new ArrayList<>();
        for (KeyStretch stretch : stretches) {
            byte[] end = stretch.end();
            for (byte[] begin : begins) {
                if (Arrays.compareUnsigned(begin, stretch.start()) > 0 && Arrays.compareUnsigned(begin, end) < 0) {
                    end = begin;
                }
            }
            bounded.add(new KeyStretch(stretch.start(), end));
        }
        return bounded;
    }

    /** Waits until a revision is visible and nobody reads an earlier one. */
    private void awaitReaders(long revision) throws IOException {
        long tries = WAIT_NANOS / LOOK_NANOS;
        readers.history().giveUpBefore(revision);
        while (readers.visibleRevision().getAsLong() < revision
                || readers.snapshots().oldest(readers.visibleRevision()) < revision) {
            if (closed || tries-- == 0) {
                throw new IOException(
                        "revision " + revision + " is not visible yet, or earlier ones are still being read");
            }
            LockSupport.parkNanos(this, LOOK_NANOS);
        }
    }

    private MergeRequest merge(
            Levels levels,
            Set<Long> ids,
            int target,
            List<KeyStretch> stretches,
            RepairSource replica,
            long newest,
            Set<Long> segments)
            throws IOException {
        List<IndexCursor> sources = new ArrayList<>();
        List<FragmentSource> ranges = new ArrayList<>();
        for (TableReader table : levels.all()) {
            if (ids.contains(table.info().id()) && !isLost(table.info(), stretches)) {
                sources.add(new GapCursor(table.sequentialCursor(), table.info().smallestKey(), stretches));
                ranges.add(table.rangeTombstones());
            }
        }
        sources.add(new RowsCursor(replica, stretches, below(levels, target), newest));
        LiveVersions live = readers.live(FragmentSource.union(ranges), levels.below(target));
        return new MergeRequest(
                target,
                new MergingCursor(sources),
                () -> true,
                null,
                null,
                live,
                live.rangeTombstones(),
                ids.size() == 1 ? Long.MAX_VALUE : tableBytes,
                segments,
                () -> closed);
    }

    private static boolean isLost(TableInfo table, List<KeyStretch> stretches) {
        return stretches.stream()
                .anyMatch(stretch -> Arrays.compareUnsigned(stretch.start(), table.smallestKey()) <= 0
                        && Arrays.compareUnsigned(stretch.end(), table.largestKey()) > 0);
    }

    private static @Nullable IndexCursor below(Levels levels, int target) {
        List<IndexCursor> runs = new ArrayList<>();
        for (List<TableReader> tables :
                levels.levels().subList(target + 1, levels.levels().size())) {
            if (!tables.isEmpty()) {
                runs.add(new LevelCursor(tables, TableReader::cursor));
            }
        }
        return runs.isEmpty() ? null : new MergingCursor(runs);
    }

    /** Used if all keys can be read locally. */
    private static final RepairSource NOBODY = new RepairSource() {
        @Override
        public long revision() {
            return 0;
        }

        @Override
        public List<Row> rows(byte[] start, byte[] end) {
            throw new IllegalStateException("all keys can be read locally");
        }

        @Override
        public void close() {}
    };

    /** Cancels the current repair, and waits for its end. */
    @Override
    public void close() {
        closed = true;
        lock.lock();
        try {
            logger.debug("the repairer has stopped");
        } finally {
            lock.unlock();
        }
    }
}
