package dev.varve.redis.streams;

import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.format.VarInt;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The entries of a stream, and its head. The head has the exact ids of the first and the newest entry, and every scan
 * is clipped to them. So no scan passes over the tombstones of trimmed entries. Each change is saved at once.
 */
public final class Stream {

    /** Approximate trimming removes a multiple of this number of entries, or all. */
    public static final int BLOCK_ENTRIES = 100;

    /** Stands for a count that deletions have made unknown. */
    public static final long UNKNOWN = -1;

    private static final byte[] ENTRIES = {Layout.ENTRY};
    private static final int FIELDS_BYTES_MAX = Long.BYTES + 12 * 10;

    private final Rows rows;

    private long length;

    /** Invariant: the ids of the oldest and the newest entry, or both {@code 0-0} if there is none. */
    private StreamId first = StreamId.MIN;

    private StreamId top = StreamId.MIN;

    /** The id that the next entry must exceed. Invariant: at least {@link #top}. */
    private StreamId lastId = StreamId.MIN;

    private StreamId maxDeletedId = StreamId.MIN;

    /** Invariant: less than a block of entries is before this id. It saves most scans of {@code MINID ~}. */
    private StreamId blockEnd = StreamId.MIN;

    private boolean blockEndUnsaved;
    private long entriesAdded;
    private long groupCount;

    public Stream(Rows rows) {
        this.rows = rows;
        ByteBuffer fields = ByteBuffer.wrap(rows.fields());
        if (fields.hasRemaining()) {
            length = fields.getLong();
            first = readId(fields);
            top = readId(fields);
            lastId = readId(fields);
            maxDeletedId = readId(fields);
            blockEnd = readId(fields);
            entriesAdded = VarInt.get(fields);
            groupCount = VarInt.get(fields);
        }
    }

    private static StreamId readId(ByteBuffer fields) {
        return new StreamId(VarInt.get(fields), VarInt.get(fields));
    }

    private void save() {
        ByteBuffer fields = ByteBuffer.allocate(FIELDS_BYTES_MAX).putLong(length);
        for (StreamId id : new StreamId[] {first, top, lastId, maxDeletedId, blockEnd}) {
            VarInt.put(fields, id.millis());
            VarInt.put(fields, id.sequence());
        }
        VarInt.put(fields, entriesAdded);
        VarInt.put(fields, groupCount);
        blockEndUnsaved = false;
        rows.setFields(Arrays.copyOf(fields.array(), fields.position()));
    }

    Rows rows() {
        return rows;
    }

    public long length() {
        return length;
    }

    /** Returns the id of the oldest entry, or {@code 0-0}. */
    public StreamId first() {
        return first;
    }

    /** Returns the id of the newest entry, or {@code 0-0}. */
    public StreamId top() {
        return top;
    }

    public StreamId lastId() {
        return lastId;
    }

    public StreamId maxDeletedId() {
        return maxDeletedId;
    }

    public long entriesAdded() {
        return entriesAdded;
    }

    public long groupCount() {
        return groupCount;
    }

    void countGroups(int change) {
        groupCount += change;
        save();
    }

    /** Returns the first suffix that a row of this stream may have. */
    public byte[] firstSuffix() {
        return length == 0 ? new byte[] {Layout.GROUP} : suffix(first);
    }

    private static byte[] suffix(StreamId id) {
        return Layout.concat(ENTRIES, id);
    }

    /** Adds an entry whose id is after {@link #lastId}. */
    public void append(StreamId id, byte[] value) {
        rows.add(suffix(id), value);
        first = length == 0 ? id : first;
        top = id;
        lastId = id;
        length++;
        entriesAdded++;
        save();
    }

    /** Adds an entry with any id above {@code 0-0} that the stream does not have. */
    public void insert(StreamId id, byte[] value) {
        rows.add(suffix(id), value);
        first = length == 0 ? id : first.atMost(id);
        top = top.atLeast(id);
        lastId = lastId.atLeast(id);
        blockEnd = StreamId.MIN;
        length++;
        entriesAdded++;
        save();
    }

    /** Sets the counters. The last id must be at least {@link #top}. */
    public void setIds(StreamId lastId, StreamId maxDeletedId, long entriesAdded) {
        this.lastId = lastId;
        this.maxDeletedId = maxDeletedId;
        this.entriesAdded = entriesAdded;
        blockEnd = StreamId.MIN;
        save();
    }

    private boolean mayHave(StreamId id) {
        return length > 0 && !id.isBefore(first) && !id.isAfter(top);
    }

    public boolean has(StreamId id) {
        return mayHave(id) && rows.length(suffix(id)) >= 0;
    }

    public @Nullable Entry entry(StreamId id) {
        byte[] value = mayHave(id) ? rows.get(suffix(id)) : null;
        return value == null ? null : new Entry(id, value);
    }

    /** Visits the entries between two ids, both inclusive, until the visitor returns false. */
    public void scan(StreamId from, StreamId to, boolean descending, Predicate<Entry> visitor) {
        StreamId low = from.atLeast(first);
        StreamId high = to.atMost(top);
        if (length == 0 || low.isAfter(high)) {
            return;
        }
        // An end that the head names needs no cursor, and is often all that the visitor wants.
        StreamId start = descending ? high : low;
        if (low.equals(high) || start.equals(descending ? top : first)) {
            Entry entry = entry(start);
            if ((entry != null && !visitor.test(entry)) || low.equals(high)) {
                return;
            }
            low = descending ? low : low.next();
            high = descending ? high.previous() : high;
        }
        rows.scan(suffix(low), Layout.after(suffix(high)), descending, row -> visitor.test(Entry.of(row)));
    }

    /** Like an ascending {@link #scan} that reads no values. */
    public void scanIds(StreamId from, StreamId to, Predicate<StreamId> visitor) {
        StreamId low = from.atLeast(first);
        StreamId high = to.atMost(top);
        if (length > 0 && !low.isAfter(high)) {
            rows.scan(
                    suffix(low), Layout.after(suffix(high)), false, row -> visitor.test(StreamId.endOf(row.suffix())));
        }
    }

    /** Returns the id of the entry that follows so many others, from an id on or from the top down. */
    private StreamId idAfter(long skipped, StreamId from, boolean descending) {
        StreamId[] found = {from};
        long[] left = {skipped};
        rows.scan(suffix(from), Layout.after(suffix(top)), descending, row -> {
            found[0] = StreamId.endOf(row.suffix());
            return left[0]-- > 0;
        });
        return found[0];
    }

    /** Deletes entries, and returns how many existed. */
    public long delete(Iterable<StreamId> ids) {
        long before = length;
        boolean firstDeleted = false;
        boolean topDeleted = false;
        for (StreamId id : ids) {
            if (mayHave(id) && rows.delete(suffix(id))) {
                length--;
                maxDeletedId = maxDeletedId.atLeast(id);
                firstDeleted |= id.equals(first);
                topDeleted |= id.equals(top);
            }
        }
        if (length < before) {
            saveDeletion(firstDeleted, topDeleted);
        }
        return before - length;
    }

    /** Removes the entries from one existing entry to another. Like any trim, this leaves {@link #maxDeletedId}. */
    public void trimRange(StreamId from, StreamId to) {
        length -= rows.deleteRange(suffix(from), Layout.after(suffix(to)));
        boolean hasFirst = from.equals(first);
        boolean hasTop = to.equals(top);
        first = hasFirst ? to : first; // The search for the new ends need not pass the removed entries.
        top = hasTop ? from : top;
        saveDeletion(hasFirst, hasTop);
    }

    private void saveDeletion(boolean firstDeleted, boolean topDeleted) {
        if (length == 0) {
            first = StreamId.MIN;
            top = StreamId.MIN;
        } else {
            if (firstDeleted) {
                first = length == 1 && !topDeleted ? top : idAfter(0, first, false);
            }
            if (topDeleted) {
                top = length == 1 ? first : idAfter(0, first, true);
            }
        }
        save();
    }

    /** Removes the oldest entries until so many are left, and returns how many it has removed. */
    public long trimToLength(long lengthMax) {
        long excess = length - lengthMax;
        if (excess <= 0) {
            return 0;
        } else if (lengthMax == 0) {
            return clear();
        }
        return removeBefore(excess < lengthMax ? idAfter(excess, first, false) : idAfter(lengthMax - 1, first, true));
    }

    /** Removes the entries before an id, and returns their number. */
    public long trimToId(StreamId idMin) {
        if (length == 0 || !first.isBefore(idMin)) {
            return 0;
        }
        return top.isBefore(idMin) ? clear() : removeBefore(idAfter(0, idMin, false));
    }

    /** Trims to a length in whole blocks, and removes no more than a limit. Reads nothing if no block is due. */
    public long trimBlocksToLength(long lengthMax, long limit) {
        if (lengthMax == 0 && length <= limit) {
            return trimToLength(0);
        }
        return trimToLength(length - Math.clamp(length - lengthMax, 0, limit) / BLOCK_ENTRIES * BLOCK_ENTRIES);
    }

    /** Trims to an id in whole blocks, and removes no more than a limit. */
    public long trimBlocksToId(StreamId idMin, long limit) {
        if (top.isBefore(idMin) && length <= limit) {
            return trimToLength(0);
        }
        if (length <= BLOCK_ENTRIES || limit < BLOCK_ENTRIES || !idMin.isAfter(first.atLeast(blockEnd))) {
            return 0;
        }
        StreamId[] kept = {first};
        long[] seen = {0};
        blockEndUnsaved = true;
        rows.scan(suffix(first), Layout.after(suffix(top)), false, row -> {
            blockEnd = StreamId.endOf(row.suffix());
            if (seen[0]++ % BLOCK_ENTRIES == 0) {
                kept[0] = blockEnd;
            }
            return seen[0] % BLOCK_ENTRIES != 0 || (blockEnd.isBefore(idMin) && seen[0] <= limit);
        });
        return kept[0].equals(first) ? 0 : removeBefore(kept[0]);
    }

    /** Saves what a trim that removed nothing has learned. A command that writes the head anyway calls this. */
    public void saveTrimHint() {
        if (blockEndUnsaved) {
            save();
        }
    }

    private long removeBefore(StreamId kept) {
        long removed = rows.deleteRange(suffix(first), suffix(kept));
        length -= removed;
        first = kept;
        save();
        return removed;
    }

    private long clear() {
        long removed = rows.deleteRange(suffix(first), Layout.after(suffix(top)));
        length = 0;
        first = StreamId.MIN;
        top = StreamId.MIN;
        save();
        return removed;
    }

    /** Returns whether {@code XDEL} may have removed an entry with this id or a later one. */
    boolean hasHolesFrom(StreamId id) {
        return length > 0 && !maxDeletedId.equals(StreamId.MIN) && !maxDeletedId.isBefore(id);
    }

    /** Returns how many entries were ever added up to an id, or {@link #UNKNOWN}. */
    long entriesAddedUpTo(StreamId id) {
        if (entriesAdded == 0 || id.equals(lastId) || (length == 0 && id.isBefore(lastId))) {
            return entriesAdded;
        }
        if (id.isAfter(first)
                || !maxDeletedId.isBefore(first)
                || (!id.equals(StreamId.MIN) && id.isBefore(maxDeletedId))) {
            return UNKNOWN;
        }
        return entriesAdded - length + (id.equals(first) ? 1 : 0);
    }
}
