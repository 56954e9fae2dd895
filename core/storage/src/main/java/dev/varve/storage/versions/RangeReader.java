package dev.varve.storage.versions;

import dev.varve.storage.format.Frames;
import dev.varve.storage.index.DeletedStretches;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexCursor;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.ScanGuard;
import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Reads a range as of a registered revision, in chunks. Each chunk takes the current version, continues where the last
 * chunk ended, and releases the version. So between two chunks the reader holds neither files nor memtables.
 *
 * <p>The first chunks have as many entries as the last ranges had ({@link RangeLengths}). Each later chunk is a quarter
 * of all entries read before, since the caller may stop, and entries read ahead are then wasted. While values are not
 * memory-mapped, each chunk is instead twice as large as the last one, since one chunk reads its values in parallel.
 * Not thread-safe.
 */
public final class RangeReader implements Closeable {

    private static final int MIN_CHUNK_ENTRIES = 16;

    /** The size of a chunk is that of all earlier chunks together, divided by this. */
    private static final int READ_DIVISOR = 4;

    private static final int MAX_CHUNK_ENTRIES = 512;

    /** A chunk ends at this size. A value that is longer is not read ahead: it is the first one of its own chunk. */
    public static final int CHUNK_BYTES = 256 << 10;

    /** A chunk that has an entry ends after this many keys that the reader does not show. */
    public static final int PAUSE_KEYS = 4096;

    /** The entry of a {@linkplain #pausing pause}. It has no value to fetch. */
    private static final IndexEntry PAUSE = new IndexEntry(EntryKind.TOMBSTONE, 0, 0, 0, 0, new byte[0]);

    /** A reader that passes so many deleted rows, or a run of so many keys, in the active memtable asks for a flush. */
    private static final int UNFLUSHED_DELETES_MAX = 4096;

    /** One of this many tombstones in tables is reported, and stands for all. A prime, so that tables take turns. */
    private static final int SAMPLE_DELETES = 31;

    /** After so many deleted keys in a row, a reader may ask whether they belong to a known stretch. */
    private static final int EARLY_REPORT_KEYS = 2;

    /** Sorting this many entries of a memtable is one step of a {@link ScanGuard}. */
    private static final int SORTED_ENTRIES_A_STEP = 4;

    private final VersionSet versions;
    private final Values values;
    private final boolean ascending;
    private final long revision;
    private final SnapshotRegistry snapshots;
    private final RangeLengths lengths;
    private final List<RangeItem> chunk = new ArrayList<>();

    /** Number of entries of the chunk that have been returned. */
    private int given;

    /** Number of entries of the chunk whose values were prefetched, or passed. */
    private int prefetched;

    /** Number of entries in all chunks. */
    private long read;

    private byte @Nullable [] start;
    private byte @Nullable [] end;
    /** Number of the current chunk, which tells whether a parked cursor is still at the right place. */
    private int chunks;

    /** The range tombstones of the current version; null if it has none. */
    private RangeCover.@Nullable Walk ranges;

    /** The last key of an ascending iteration, {@link #lastLength} bytes; -1 if there is none. */
    private byte[] last = new byte[64];

    private int lastLength = -1;

    /** The number of entries that the caller probably wants. */
    private int expected;

    private int chunkEntries;
    private Predicate<RangeItem> expired = item -> false;
    private Consumer<IOException> onFailure = failure -> {};
    private ScanGuard guard = ScanGuard.NONE;
    private boolean pauses;

    /** The number of keys that the reader has passed without showing them, modulo {@link #PAUSE_KEYS}. */
    private int hidden;

    /** True if that number has wrapped around in the current chunk. */
    private boolean isPauseDue;

    /** The deletes in the active memtable that count toward {@link #UNFLUSHED_DELETES_MAX}. */
    private int unflushedDeletes;

    /** The number of tombstones that the reader has passed in tables. */
    private long tableDeletes;

    /** The number of deleted keys since the last key that exists, or since the last report of them. */
    private int deletedInARow;

    /** The key of that report; null if a key has existed since. */
    private byte @Nullable [] reported;

    private long reports;

    /** False if the last report led to no skip. So scattered tombstones cost a reader only one early report. */
    private boolean reportsEarly = true;

    /** The number of keys that the current chunk has passed, deleted ones included. */
    private int passed;

    private boolean exhausted;
    private boolean closed;

    /** Fetches the values of entries. */
    @FunctionalInterface
    public interface Values {
        /**
         * Sets the value of every item, or the reason why it has none.
         *
         * @return false if some of the values are not memory-mapped
         */
        boolean fetch(List<RangeItem> items) throws IOException;
    }

    /** @param revision a registered revision, which this reader releases */
    public RangeReader(
            VersionSet versions,
            Values values,
            byte @Nullable [] start,
            byte @Nullable [] end,
            boolean ascending,
            long revision,
            SnapshotRegistry snapshots,
            RangeLengths lengths) {
        this.versions = versions;
        this.values = values;
        this.start = start;
        this.end = end;
        this.ascending = ascending;
        this.revision = revision;
        this.snapshots = snapshots;
        this.lengths = lengths;
        this.expected = Math.clamp(lengths.expected(), MIN_CHUNK_ENTRIES, MAX_CHUNK_ENTRIES);
        this.chunkEntries = expected;
    }

    /** Skips the entries that have expired, before their values are read. Asks only about those with a deadline. */
    public RangeReader skipping(Predicate<RangeItem> hasExpired) {
        expired = hasExpired;
        return this;
    }

    /** Returns every {@link #PAUSE_KEYS}th key that it skips, as a tombstone. So each call does bounded work. */
    public RangeReader pausing() {
        pauses = true;
        return this;
    }

    /** Tells a listener of each failure before it is thrown. */
    public RangeReader reporting(Consumer<IOException> listener) {
        onFailure = listener;
        return this;
    }

    /** Reports all work on the index to a guard. For readers that fetch no values. */
    public RangeReader guardedBy(ScanGuard wanted) {
        guard = new LentGuard(wanted);
        return this;
    }

    /** Starts with a small chunk, whatever earlier ranges returned. For readers that often stop after one entry. */
    public RangeReader startingSmall() {
        expected = 1;
        chunkEntries = 1;
        return this;
    }

    /**
     * The next entry, or null at the end.
     *
     * @throws SnapshotExpiredException if the revision has expired
     * @throws IOException if the entry cannot be read; each further call tries again
     */
    public @Nullable RangeItem next() throws IOException {
        RangeItem item = peek();
        given += item == null ? 0 : 1;
        return item;
    }

    /** Like {@link #next}, but stays before the entry. */
    public @Nullable RangeItem peek() throws IOException {
        requireOpen();
        if (given == chunk.size() && !exhausted) {
            fill(false);
        }
        return buffered();
    }

    /** Returns the next entry if it was read already; otherwise null. */
    public @Nullable RangeItem buffered() {
        return given < chunk.size() ? chunk.get(given) : null;
    }

    /**
     * The length of the next value if it is a long one (more than 256 KiB) that {@link #next} would have to read first;
     * otherwise 0.
     *
     * @throws IOException like {@link #next}
     */
    public int longValueAhead() throws IOException {
        requireOpen();
        return given == chunk.size() && !exhausted ? fill(true) : 0;
    }

    private void requireOpen() {
        if (closed) {
            throw new IllegalStateException("the cursor is closed");
        }
    }

    /** True if {@link #next} returns without reading. */
    public boolean hasBuffered() {
        return given < chunk.size() || exhausted;
    }

    /** True if the value of the current entry was not prefetched, and further entries were read already. */
    public boolean mayPrefetch() {
        return given > prefetched && given < chunk.size();
    }

    /** Returns the keys of the current and the next entries, and counts their values as prefetched. */
    public List<byte[]> keysToPrefetch(int countMax) {
        prefetched = Math.min(chunk.size(), given - 1 + countMax);
        return chunk.subList(given - 1, prefetched).stream()
                .filter(item -> !item.isFetched())
                .map(RangeItem::key)
                .toList();
    }

    /** The revision that this reader sees. */
    public long revision() {
        return revision;
    }

    /**
     * Reads the next chunk.
     *
     * @param sparing true to read nothing if the chunk starts with a long value
     * @return the length of that value; 0 if the chunk was read
     */
    private int fill(boolean sparing) throws IOException {
        chunk.clear();
        given = 0;
        prefetched = 0;
        byte[] fromStart = start;
        byte[] fromEnd = end;
        Version version = versions.acquire();
        IOException failure = null;
        int unread;
        boolean mapped;
        try {
            try {
                walk(version);
            } catch (IOException e) {
                failure = e;
            }
            unread = sparing ? longValueBytes() : 0;
            mapped = unread > 0 || values.fetch(chunk);
        } finally {
            versions.release(version);
        }
        chunks++;
        lengths.countPassed(passed);
        passed = 0;
        if (unread > 0) {
            chunk.clear();
            goBack(fromStart, fromEnd);
            return unread;
        }
        IOException first = keepWhatWasRead(failure);
        if (first != null) {
            goBack(fromStart, fromEnd);
            if (chunk.isEmpty()) {
                onFailure.accept(first);
                throw first;
            }
            goOnBehind(chunk.getLast().indexKey());
        }
        read += chunk.size();
        long next = mapped ? read / READ_DIVISOR : 2L * Math.max(chunkEntries, expected);
        chunkEntries =
                read < expected ? (int) (expected - read) : Math.clamp(next, MIN_CHUNK_ENTRIES, MAX_CHUNK_ENTRIES);
        return 0;
    }

    /** The length of the chunk's first value if it is a long one; otherwise 0. */
    private int longValueBytes() {
        return !chunk.isEmpty() && isLong(chunk.getFirst().entry())
                ? chunk.getFirst().entry().valueLength()
                : 0;
    }

    private static boolean isLong(IndexEntry entry) {
        return entry.valueLength() > CHUNK_BYTES;
    }

    /** Resets the range to where the chunk started, since the cursor has moved on. */
    private void goBack(byte @Nullable [] toStart, byte @Nullable [] toEnd) {
        chunks++;
        exhausted = false;
        start = toStart;
        end = toEnd;
    }

    private void walk(Version version) throws IOException {
        ranges = version.ranges().isEmpty() ? null : version.ranges().walk(revision, guard);
        guard.spend(1 + entriesToSort(version) / SORTED_ENTRIES_A_STEP);
        RangeWalk parked = versions.resume(version);
        VersionCursor cursor = parked.cursor();
        int next = chunks + 1;
        boolean selective = parked.selective();
        boolean found = true;
        if (cursor == null || !parked.leadsTo(this, chunks)) {
            if (cursor == null || selective || ranges != null) {
                selective = ranges != null;
                cursor = cursor(version);
            }
            cursor.guardedBy(guard);
            found = cursor.seek(start, end, ascending, revision);
            if (!isOfSystem()) {
                version.active().keepOrdered();
            }
        } else {
            cursor.guardedBy(guard);
        }
        deletedInARow = 0;
        reported = null;
        isPauseDue = false;
        exhausted = !(ascending ? fillAscending(version, cursor, found) : fillDescending(version, cursor, found));
        cursor.guardedBy(ScanGuard.NONE);
        versions.park(new RangeWalk(this, next, version, cursor, selective));
    }

    private static int entriesToSort(Version version) {
        int entries = version.active().entriesToSort();
        for (int i = 0; i < version.frozen().size(); i++) {
            entries += version.frozen().get(i).memtable().entriesToSort();
        }
        return entries;
    }

    /**
     * Drops the first entry that failed and all later ones. The failure is met again, and thrown, after all entries
     * before it have been returned.
     */
    private @Nullable IOException keepWhatWasRead(@Nullable IOException behind) {
        try {
            snapshots.requireKept(revision);
        } catch (SnapshotExpiredException e) {
            chunk.clear();
            return e;
        }
        int whole = 0;
        while (whole < chunk.size() && chunk.get(whole).failure() == null) {
            whole++;
        }
        if (whole == chunk.size()) {
            return behind;
        }
        IOException first = chunk.get(whole).failure();
        chunk.subList(whole, chunk.size()).clear();
        return first;
    }

    /** Background work and the rare changes of users read such ranges. Both can wait for the order of the memtable. */
    private boolean isOfSystem() {
        return start != null && start.length > 0 && start[0] == Frames.SYSTEM;
    }

    private VersionCursor cursor(Version version) {
        RangeCover cover = version.ranges();
        return new VersionCursor(
                version,
                ranges == null
                        ? VersionCursor::reusing
                        : relay -> table -> new UncoveredCursor(table, cover.walk(revision, relay)));
    }

    private void goOnBehind(byte[] indexKey) {
        if (ascending) {
            start = successor(indexKey);
        } else {
            end = indexKey;
        }
    }

    /** Fills the chunk; false at the end of the range. */
    private boolean fillAscending(Version version, VersionCursor all, boolean first) throws IOException {
        IndexCursor cursor = all.entries();
        int bytes = 0;
        lastLength = -1;
        for (boolean found = first; found; found = advance(version, all)) {
            guard.spend(1);
            byte[] key = cursor.keyBytes();
            int length = cursor.keyLength();
            if (end != null && Arrays.compareUnsigned(key, 0, length, end, 0, end.length) >= 0) {
                return false;
            }
            if (cursor.revision() > revision
                    || (length == lastLength && Arrays.equals(last, 0, length, key, 0, length))) {
                continue;
            }
            IndexEntry entry = cursor.entry();
            if (full(bytes) || beginsChunk(entry)) {
                start = Arrays.copyOf(key, length);
                return true;
            }
            remember(key, length);
            bytes += take(version, key, length, entry, all.source());
        }
        return false;
    }

    /** Moves to the next entry, or past deleted keys that earlier readers have passed. */
    private boolean advance(Version version, VersionCursor all) throws IOException {
        byte[] border = isReportDue() ? skip(version, Arrays.copyOf(last, lastLength)) : null;
        if (border == null) {
            return all.entries().next();
        }
        return (end == null || Arrays.compareUnsigned(border, end) < 0) && all.seek(border, end, true, revision);
    }

    private boolean isReportDue() {
        return deletedInARow >= (reportsEarly && reported == null ? EARLY_REPORT_KEYS : DeletedStretches.STEP_KEYS);
    }

    /** Reports the deleted keys up to a key. Returns the border to which the cursor may skip, or null. */
    private byte @Nullable [] skip(Version version, byte[] key) {
        DeletedStretches known = versions.deletedStretches();
        byte[] border = known.belongTo(version.active())
                ? known.skip(reported, key, ascending, revision, ++reports, guard)
                : null;
        reported = key;
        reportsEarly = border != null;
        deletedInARow = 0;
        return border;
    }

    private void remember(byte[] key, int length) {
        if (length > last.length) {
            last = new byte[2 * length];
        }
        System.arraycopy(key, 0, last, 0, length);
        lastLength = length;
    }

    /** Fills the chunk backwards; false at the start of the range. */
    private boolean fillDescending(Version version, VersionCursor all, boolean first) throws IOException {
        IndexCursor cursor = all.entries();
        int bytes = 0;
        boolean found = first;
        while (found) {
            byte[] key = Arrays.copyOf(cursor.keyBytes(), cursor.keyLength());
            if (start != null && Arrays.compareUnsigned(key, start) < 0) {
                return false;
            }
            if (full(bytes)) {
                end = successor(key);
                return true;
            }
            IndexEntry newest = null;
            long source = VersionCursor.IN_FROZEN;
            while (found && Arrays.equals(key, 0, key.length, cursor.keyBytes(), 0, cursor.keyLength())) {
                guard.spend(1);
                if (cursor.revision() <= revision) {
                    newest = cursor.entry();
                    source = all.source();
                }
                found = cursor.previous();
            }
            if (newest != null) {
                if (beginsChunk(newest)) {
                    chunks++; // The cursor has moved beyond this entry, so it cannot be reused.
                    end = successor(key);
                    return true;
                }
                bytes += take(version, key, key.length, newest, source);
            }
            byte[] border = isReportDue() ? skip(version, key) : null;
            if (border != null) {
                found = (start == null || Arrays.compareUnsigned(start, border) < 0)
                        && all.seek(start, border, false, revision);
            }
        }
        return false;
    }

    private static byte[] successor(byte[] key) {
        return Arrays.copyOf(key, key.length + 1);
    }

    private boolean full(int bytes) {
        return chunk.size() >= chunkEntries || ((bytes >= CHUNK_BYTES || isPauseDue) && !chunk.isEmpty());
    }

    /** True if an entry belongs to the next chunk, since its value is not read ahead. */
    private boolean beginsChunk(IndexEntry next) {
        return isLong(next) && !chunk.isEmpty();
    }

    /**
     * Adds an entry to the chunk, unless it is deleted or has expired. Returns the size of key and value.
     *
     * @param source see {@link VersionCursor#source}
     */
    private int take(Version version, byte[] key, int length, IndexEntry entry, long source) throws IOException {
        passed++;
        if (entry.isTombstone() || (ranges != null && ranges.covering(key, length) > entry.revision())) {
            if (key[0] != Frames.SYSTEM) {
                deletedInARow++;
                countDelete(version, entry, source);
            }
            return hide(key, length);
        }
        deletedInARow = 0;
        reported = null;
        if (!IndexKey.isRow(key, length)) {
            unflushedDeletes = 0;
        }
        RangeItem item = new RangeItem(key, length, entry);
        if (entry.deadlineMicros() != 0 && expired.test(item)) {
            return hide(key, length);
        }
        chunk.add(item);
        return length + entry.valueLength();
    }

    /** Counts a deleted key toward the flush or the merge that would spare later readers from passing it. */
    private void countDelete(Version version, IndexEntry entry, long source) {
        if (source == VersionCursor.IN_ACTIVE) {
            if (++unflushedDeletes == UNFLUSHED_DELETES_MAX) {
                version.active().markSlow();
            }
        } else if (source != VersionCursor.IN_FROZEN && entry.isTombstone() && ++tableDeletes % SAMPLE_DELETES == 0) {
            versions.passedTombstones().add(source, SAMPLE_DELETES);
        }
    }

    /** Counts a key that the reader does not show. Returns 0, like {@link #take} for such a key. */
    private int hide(byte[] key, int length) {
        if (++hidden == PAUSE_KEYS) {
            hidden = 0;
            isPauseDue = true;
            if (pauses) {
                chunk.add(new RangeItem(key, length, PAUSE));
            }
        }
        return 0;
    }

    @Override
    public void close() {
        if (!closed) {
            closed = true;
            if (guard instanceof LentGuard lent) {
                lent.end();
            }
            lengths.ended(read - (chunk.size() - given));
            chunk.clear();
            snapshots.release(revision);
        }
    }
}
