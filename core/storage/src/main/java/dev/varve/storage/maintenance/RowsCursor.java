package dev.varve.storage.maintenance;

import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.KeyStretch;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Iterates forward over the entries that replace unreadable key ranges: the entries of another replica, and a tombstone
 * for each key that the replica does not have but lower tables do. Reason: an unreadable tombstone may have hidden that
 * key.
 *
 * <p>Entries of the replica that are newer than the unreadable tables are skipped, since newer tables have them. Each
 * entry is verified by the checksum with which it was logged. Not thread-safe.
 */
final class RowsCursor implements IndexCursor {

    private final RepairSource replica;
    private final List<KeyStretch> stretches;
    private final @Nullable IndexCursor below;
    private final long newestRevision;
    private int stretch;

    /**
     * Rows received from the replica, and the index of the next one. {@link #more} is the key from which to request
     * further rows; null if there are none.
     */
    private List<RepairSource.Row> rows = List.of();

    private int row;
    private byte @Nullable [] more;

    /** True if {@link #below} is at an entry of the current range. */
    private boolean belowFound;

    private byte[] key = new byte[0];
    private IndexEntry entry = IndexEntry.COLD;

    /**
     * @param stretches the unreadable key ranges, as returned by {@link KeyStretch#union}
     * @param below the entries of all lower tables, or null if there are none
     * @param newestRevision the newest revision of the unreadable tables
     */
    RowsCursor(RepairSource replica, List<KeyStretch> stretches, @Nullable IndexCursor below, long newestRevision) {
        this.replica = replica;
        this.stretches = stretches;
        this.below = below;
        this.newestRevision = newestRevision;
    }

    @Override
    public boolean seek(byte @Nullable [] indexKey) throws IOException {
        if (indexKey != null) {
            throw new UnsupportedOperationException("this cursor can only start at its first entry");
        }
        stretch = -1;
        return nextStretch() && next();
    }

    private boolean nextStretch() throws IOException {
        stretch++;
        if (stretch == stretches.size()) {
            return false;
        }
        KeyStretch keys = stretches.get(stretch);
        rows = List.of();
        row = 0;
        more = keys.start();
        belowFound = below != null && below.seek(keys.start()) && isWithin();
        return true;
    }

    private boolean isWithin() {
        byte[] end = stretches.get(stretch).end();
        return below != null && Arrays.compareUnsigned(below.keyBytes(), 0, below.keyLength(), end, 0, end.length) < 0;
    }

    private RepairSource.@Nullable Row row() throws IOException {
        if (row == rows.size() && more != null) {
            rows = replica.rows(more, stretches.get(stretch).end());
            row = 0;
            more = rows.isEmpty() ? null : KeyStretch.behind(rows.getLast().indexKey());
        }
        return row < rows.size() ? rows.get(row) : null;
    }

    @Override
    public boolean next() throws IOException {
        while (stretch < stretches.size()) {
            RepairSource.Row next = row();
            int order = order(next);
            if (next == null && !belowFound) {
                nextStretch();
            } else if (next == null || order < 0) {
                if (hideBelow()) {
                    return true;
                }
            } else {
                row++;
                if (order == 0) {
                    passBelow();
                }
                if (next.revision() <= newestRevision) {
                    show(next);
                    return true;
                }
            }
        }
        return false;
    }

    /** Compares the next key below with that of a row; 1 if there is none below. */
    private int order(RepairSource.@Nullable Row next) {
        if (!belowFound || below == null || next == null) {
            return 1;
        }
        byte[] other = next.indexKey();
        return Arrays.compareUnsigned(below.keyBytes(), 0, below.keyLength(), other, 0, other.length);
    }

    private void show(RepairSource.Row next) throws IOException {
        key = next.indexKey();
        entry = next.verified();
    }

    /** Moves past the next key below, which the replica does not have; false if it needs no tombstone. */
    private boolean hideBelow() throws IOException {
        IndexCursor hidden = below;
        if (hidden == null) {
            return false;
        }
        key = Arrays.copyOf(hidden.keyBytes(), hidden.keyLength());
        boolean needed = !hidden.entry().isTombstone() && hidden.revision() < newestRevision;
        entry = new IndexEntry(EntryKind.TOMBSTONE, newestRevision, 0, 0, 0, null);
        passBelow();
        return needed;
    }

    /** Moves past all versions of the next key below. */
    private void passBelow() throws IOException {
        IndexCursor passed = below;
        if (passed == null) {
            return;
        }
        byte[] present = Arrays.copyOf(passed.keyBytes(), passed.keyLength());
        while (belowFound && Arrays.equals(present, 0, present.length, passed.keyBytes(), 0, passed.keyLength())) {
            belowFound = passed.next() && isWithin();
        }
    }

    @Override
    public boolean seekBefore(byte @Nullable [] indexKey) {
        throw new UnsupportedOperationException("this cursor only moves forward");
    }

    @Override
    public boolean previous() {
        throw new UnsupportedOperationException("this cursor only moves forward");
    }

    @Override
    public byte[] keyBytes() {
        return key;
    }

    @Override
    public int keyLength() {
        return key.length;
    }

    @Override
    public long revision() {
        return entry.revision();
    }

    @Override
    public IndexEntry entry() {
        return entry;
    }
}
