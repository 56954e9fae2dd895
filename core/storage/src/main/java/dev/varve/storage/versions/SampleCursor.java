package dev.varve.storage.versions;

import dev.varve.storage.index.BloomFilter;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.MergingCursor;
import dev.varve.storage.index.Stride;
import dev.varve.storage.index.TableReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over a sample of the keys of a version: all of its memtables, and the blocks of its tables that a
 * {@link Stride} chooses for each run. It also stops at deleted keys, so that each move takes little time. The caller
 * must hold the version during each call. Not thread-safe.
 */
public final class SampleCursor {

    private record Run(List<TableReader> tables, Stride stride) {}

    private final byte[] end;
    private final int memtables;
    private final List<Run> runs = new ArrayList<>();
    private final RangeCover.Walk ranges;
    private final MergingCursor entries;
    private byte @Nullable [] key;

    /**
     * Creates a cursor that stands at its first key.
     *
     * @param start the first index key
     * @param end the end of the range, exclusive
     * @param limits see {@link Stride#Stride}
     */
    public SampleCursor(Version version, byte[] start, byte[] end, Supplier<Stride.@Nullable Limit> limits)
            throws IOException {
        List<IndexCursor> sources = new ArrayList<>();
        sources.add(version.active().cursor());
        version.frozen().forEach(frozen -> sources.add(frozen.memtable().cursor()));
        this.memtables = sources.size();
        for (List<TableReader> tables : version.tables().runs()) {
            Stride stride = new Stride(limits);
            LevelCursor run = new LevelCursor(
                    tables,
                    table -> new UncoveredCursor(
                            table, version.ranges().walk(Long.MAX_VALUE), opened -> opened.sampleCursor(stride)));
            run.within(start, end);
            sources.add(run);
            runs.add(new Run(tables, stride));
        }
        this.end = end;
        this.ranges = version.ranges().walk(Long.MAX_VALUE);
        this.entries = new MergingCursor(sources);
        this.key = keyAt(entries, entries.seek(start), end);
    }

    private static byte @Nullable [] keyAt(IndexCursor cursor, boolean found, byte[] end) {
        byte[] at = found ? Arrays.copyOf(cursor.keyBytes(), cursor.keyLength()) : end;
        return Arrays.compareUnsigned(at, end) < 0 ? at : null;
    }

    /** The present index key; null at the end. */
    public byte @Nullable [] key() {
        return key;
    }

    /** Moves to the next key. */
    public void next() throws IOException {
        byte[] passed = present();
        boolean found = entries.next();
        while (found && Arrays.equals(passed, 0, passed.length, entries.keyBytes(), 0, entries.keyLength())) {
            found = entries.next();
        }
        key = keyAt(entries, found, end);
    }

    /** The entry of the present key; null if the key is deleted, or has a newer entry that the sample skipped. */
    public @Nullable IndexEntry entry() throws IOException {
        byte[] at = present();
        IndexEntry entry = entries.entry();
        if (entry.isTombstone() || ranges.covering(at, at.length) > entry.revision()) {
            return null;
        }
        for (int i = 0; i < entries.source() - memtables; i++) {
            Run newer = runs.get(i);
            TableReader table = newer.stride().mayHaveSkipped(at) ? LevelCursor.candidate(newer.tables(), at) : null;
            if (table != null && table.get(at, BloomFilter.hash(at, at.length), Long.MAX_VALUE, false) != null) {
                return null;
            }
        }
        return entry;
    }

    /** The number of entries for which the present one stands. */
    public int weight() {
        int run = entries.source() - memtables;
        return run < 0 ? 1 : runs.get(run).stride().weight(present());
    }

    /** Returns whether the cursor may have skipped a key between its previous key and the present one. */
    public boolean mayHaveSkipped(byte[] indexKey) {
        for (Run run : runs) {
            if (run.stride().mayHaveSkipped(indexKey)) {
                return true;
            }
        }
        return false;
    }

    private byte[] present() {
        if (key == null) {
            throw new IllegalStateException("the cursor is at its end");
        }
        return key;
    }
}
