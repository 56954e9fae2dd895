package dev.varve.storage.versions;

import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.LevelCursor;
import dev.varve.storage.index.Stretch;
import dev.varve.storage.index.TableReader;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over a table, and skips stretches that a range tombstone hides as a whole: it is newer than all of the
 * table, or than a group of its blocks. The table is not opened if nothing of it is left. In a group that also has
 * newer entries, hidden entries are not skipped. Not thread-safe.
 */
final class UncoveredCursor implements IndexCursor {

    private final TableReader table;
    private final RangeCover.Walk ranges;
    private final LevelCursor.Opener opener;
    private @Nullable IndexCursor opened;

    /**
     * The keys for which the last result of {@link #hidden}, stored in {@link #isHidden}, holds. Valid only if
     * {@link #isKnown}.
     */
    private final Stretch stretch = new Stretch();

    private boolean isKnown;
    private boolean isHidden;

    UncoveredCursor(TableReader table, RangeCover.Walk ranges) {
        this(table, ranges, VersionCursor.reusing(ranges.guard));
    }

    UncoveredCursor(TableReader table, RangeCover.Walk ranges, LevelCursor.Opener opener) {
        this.opener = opener;
        this.table = table;
        this.ranges = ranges;
    }

    private IndexCursor source() throws IOException {
        IndexCursor source = opened;
        if (source == null) {
            source = opener.open(table);
            opened = source;
        }
        return source;
    }

    /** True if all entries of the table in the stretch around the key are hidden. */
    private boolean hidden(byte[] key, int length) throws IOException {
        if (!isKnown || !stretch.contains(key, length)) {
            isKnown = false;
            long tombstone = ranges.covering(key, length);
            stretch.reset();
            stretch.narrow(ranges.from(), ranges.to());
            isHidden = tombstone > 0 && table.hides(stretch, key, length, tombstone, ranges.guard);
            isKnown = true;
        }
        return isHidden;
    }

    @Override
    public boolean seek(byte @Nullable [] indexKey) throws IOException {
        byte[] smallest = table.info().smallestKey();
        byte[] at = indexKey == null || Arrays.compareUnsigned(indexKey, smallest) < 0 ? smallest : indexKey;
        while (hidden(at, at.length)) {
            byte[] to = stretch.to();
            if (to == null || Arrays.compareUnsigned(to, table.info().largestKey()) > 0) {
                return false;
            }
            at = to;
        }
        return forward(source().seek(at));
    }

    private boolean forward(boolean there) throws IOException {
        boolean found = there;
        while (found && hidden(keyBytes(), keyLength())) {
            byte[] to = stretch.to();
            found = to != null && source().seek(to);
        }
        return found;
    }

    @Override
    public boolean seekBefore(byte @Nullable [] indexKey) throws IOException {
        byte[] largest = table.info().largestKey();
        byte[] end = indexKey == null || Arrays.compareUnsigned(indexKey, largest) > 0 ? null : indexKey;
        if (end == null && hidden(largest, largest.length)) {
            end = stretch.from();
            if (end == null || Arrays.compareUnsigned(end, table.info().smallestKey()) <= 0) {
                return false;
            }
        }
        return backward(source().seekBefore(end));
    }

    private boolean backward(boolean there) throws IOException {
        boolean found = there;
        while (found && hidden(keyBytes(), keyLength())) {
            byte[] from = stretch.from();
            found = from != null && source().seekBefore(from);
        }
        return found;
    }

    @Override
    public boolean next() throws IOException {
        return forward(source().next());
    }

    @Override
    public boolean previous() throws IOException {
        return backward(source().previous());
    }

    private IndexCursor current() {
        if (opened == null) {
            throw new IllegalStateException("the cursor has no entry");
        }
        return opened;
    }

    @Override
    public byte[] keyBytes() {
        return current().keyBytes();
    }

    @Override
    public int keyLength() {
        return current().keyLength();
    }

    @Override
    public long revision() {
        return current().revision();
    }

    @Override
    public IndexEntry entry() throws IOException {
        return current().entry();
    }
}
