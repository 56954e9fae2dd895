package dev.varve.storage.versions;

import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.Stretch;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableRanges;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The range tombstones of a version: those of its memtables and of its tables. Only tables with range tombstones are
 * considered, and of these only the ones whose range contains the key. Thread-safe.
 */
public final class RangeCover {

    /** The result of a lookup in memory that would have to read from the device. */
    public static final long COLD = TableRanges.COLD;

    private final List<Memtable> memtables;

    /** The tables with range tombstones, in runs without overlap that are sorted by key. */
    private final List<List<TableReader>> runs;

    RangeCover(Memtable active, List<Version.Frozen> frozen, Levels tables) {
        this.memtables = new ArrayList<>();
        memtables.add(active);
        frozen.forEach(memtable -> memtables.add(memtable.memtable()));
        this.runs = tables.withRangeTombstones();
    }

    /** True if there is no range tombstone. A write that is not visible yet may add one at any time. */
    public boolean isEmpty() {
        if (!runs.isEmpty()) {
            return false;
        }
        for (int i = 0; i < memtables.size(); i++) {
            if (!memtables.get(i).rangeTombstones().isEmpty()) {
                return false;
            }
        }
        return true;
    }

    /**
     * Finds a range tombstone that hides an entry. Tables without later revisions than the entry's are not read.
     *
     * @param revision revision of the entry
     * @param maxRevision ignores newer tombstones
     * @param resident true to read only from memory
     * @return its revision; 0 if there is none; {@link #COLD} if {@code resident} is set and a page is not in memory
     */
    public long hiding(byte[] indexKey, long revision, long maxRevision, boolean resident) throws IOException {
        for (int i = 0; i < memtables.size(); i++) {
            long tombstone = memtables.get(i).rangeTombstones().covering(indexKey, indexKey.length, maxRevision);
            if (tombstone > revision) {
                return tombstone;
            }
        }
        for (int i = 0; i < runs.size(); i++) {
            TableReader table = LevelCursor.candidate(runs.get(i), indexKey);
            if (table != null && hasRevisions(table, revision, maxRevision)) {
                long tombstone = table.rangeTombstones().covering(indexKey, maxRevision, resident);
                if (tombstone == COLD || tombstone > revision) {
                    return tombstone;
                }
            }
        }
        return 0;
    }

    /** True if a table may have revisions after the first one, up to the second one. */
    private static boolean hasRevisions(TableReader table, long after, long upTo) {
        return table.info().maxRevision() > after && table.info().minRevision() <= upTo;
    }

    /** Creates an object that finds the range tombstones of successive keys, as of a revision. */
    Walk walk(long maxRevision) {
        return walk(maxRevision, ScanGuard.NONE);
    }

    Walk walk(long maxRevision, ScanGuard guard) {
        return new Walk(maxRevision, guard);
    }

    /**
     * Finds the newest range tombstone of successive keys, with one lookup for each stretch of keys that have the same.
     * Not thread-safe.
     */
    final class Walk {

        final ScanGuard guard;
        private final long maxRevision;
        private final Stretch stretch = new Stretch();
        private boolean known;

        private Walk(long maxRevision, ScanGuard guard) {
            this.guard = guard;
            this.maxRevision = maxRevision;
        }

        /** Revision of the key's newest range tombstone; 0 if there is none. */
        long covering(byte[] key, int length) throws IOException {
            if (!known || !stretch.contains(key, length)) {
                known = false;
                find(stretch, key, length, maxRevision, guard);
                known = true;
            }
            return stretch.revision();
        }

        /** The start of the last key's stretch, or null for no bound. */
        byte @Nullable [] from() {
            return stretch.from();
        }

        /** The end of the last key's stretch, exclusive, or null for no bound. */
        byte @Nullable [] to() {
            return stretch.to();
        }
    }

    private void find(Stretch stretch, byte[] key, int length, long maxRevision, ScanGuard guard) throws IOException {
        guard.spend(1);
        stretch.reset();
        for (Memtable memtable : memtables) {
            memtable.ranges().narrow(stretch, key, length, maxRevision);
        }
        byte[] indexKey = Arrays.copyOf(key, length);
        for (List<TableReader> run : runs) {
            int behind = LevelCursor.firstBehind(run, indexKey);
            TableReader before = behind == 0 ? null : run.get(behind - 1);
            byte[] next = behind == run.size() ? null : run.get(behind).info().smallestKey();
            if (before != null && Arrays.compareUnsigned(before.info().largestKey(), indexKey) >= 0) {
                if (hasRevisions(before, stretch.revision(), maxRevision)) {
                    before.rangeTombstones().narrow(stretch, indexKey, maxRevision, guard);
                }
                stretch.narrow(before.info().smallestKey(), next);
            } else {
                stretch.narrow(before == null ? null : behind(before.info()), next);
            }
        }
    }

    /** The smallest key that is certainly after the table. */
    private static byte[] behind(TableInfo table) {
        return Arrays.copyOf(table.largestKey(), table.largestKey().length + 1);
    }
}
