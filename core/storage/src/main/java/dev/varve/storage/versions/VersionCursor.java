package dev.varve.storage.versions;

import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.MergingCursor;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.ScanGuard;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the entries of all memtables and tables of a version. Creating one is expensive, since each source has
 * a buffer for its current block. So later ranges reuse it.
 *
 * <p>The sources report to this object, which passes the calls on to the guard of the present reader. Not thread-safe.
 */
final class VersionCursor implements ScanGuard {

    /** The {@link #source} of an entry in the active memtable. */
    static final long IN_ACTIVE = -1;

    /** The {@link #source} of an entry in a frozen memtable. */
    static final long IN_FROZEN = -2;

    private final int memtables;
    private final List<LevelCursor> runs;
    private final IndexCursor entries;
    private long revision;

    private ScanGuard guard = ScanGuard.NONE;

    /** @param opener returns what creates the cursors over tables, with the given guard */
    VersionCursor(Version version, Function<ScanGuard, LevelCursor.Opener> opener) {
        this.memtables = 1 + version.frozen().size();
        this.runs = version.tables().cursors(opener.apply(this));
        List<IndexCursor> sources = new ArrayList<>();
        sources.add(version.active().cursor(() -> revision));
        version.frozen().forEach(frozen -> sources.add(frozen.memtable().cursor(() -> revision)));
        sources.addAll(runs);
        this.entries = sources.size() == 1 ? sources.getFirst() : new MergingCursor(sources);
    }

    /** Returns an opener that reuses a cursor for the next table. */
    static LevelCursor.Opener reusing(ScanGuard guard) {
        return new LevelCursor.Opener() {
            @Override
            public IndexCursor open(TableReader table) throws IOException {
                return open(table, null);
            }

            @Override
            public IndexCursor open(TableReader table, @Nullable IndexCursor spare) throws IOException {
                return table.cursor(spare, guard);
            }
        };
    }

    /** Sets the guard of the present reader. */
    void guardedBy(ScanGuard next) {
        guard = next;
    }

    @Override
    public boolean avoidsDisk() {
        return guard.avoidsDisk();
    }

    @Override
    public void beforeDisk() {
        guard.beforeDisk();
    }

    @Override
    public void spend(int steps) {
        guard.spend(steps);
    }

    /**
     * Moves to the first entry of a range, or to the last one when descending. Does not open tables outside of the
     * range.
     *
     * @param start first index key, or null for no bound
     * @param end end of the range, exclusive, or null for no bound
     * @param readRevision versions that a reader of this revision does not see may be skipped
     * @return false if there is no entry. The entry may lie outside of the range
     */
    boolean seek(byte @Nullable [] start, byte @Nullable [] end, boolean ascending, long readRevision)
            throws IOException {
        revision = readRevision;
        for (LevelCursor run : runs) {
            run.within(start, end);
        }
        return ascending ? entries.seek(start) : entries.seekBefore(end);
    }

    /** The id of the table that has the current entry; else {@link #IN_ACTIVE} or {@link #IN_FROZEN}. */
    long source() {
        int index = entries instanceof MergingCursor merged ? merged.source() : 0;
        if (index < memtables) {
            return index == 0 ? IN_ACTIVE : IN_FROZEN;
        }
        return runs.get(index - memtables).tableId();
    }

    /** The entries. After {@link #seek} this cursor may only move in the direction of that call. */
    IndexCursor entries() {
        return entries;
    }
}
