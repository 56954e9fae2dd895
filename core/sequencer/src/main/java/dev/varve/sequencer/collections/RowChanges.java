package dev.varve.sequencer.collections;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Uncommitted changes of rows: those of one command, or those of all pending writes of a key. Deleted ranges apply
 * before the changes of single rows, as in the log. Not thread-safe.
 */
public final class RowChanges {

    /** A scan opens a cursor for each of so many changed rows, and then one for the rest. */
    private static final int PIECES_MAX = 3;

    /** It looks at so many changes to find these rows among deleted ones. */
    private static final int LOOKAHEAD_MAX = 64;

    /** The last change of a row. Its identity tells from which write it is. */
    private static final class Change {

        /** Null if the row is deleted. */
        final byte @Nullable [] value;

        /** Whether nothing below has this row, so that deleting it again needs no tombstone. */
        final boolean isNew;

        Change(byte @Nullable [] value, boolean isNew) {
            this.value = value;
            this.isNew = isNew;
        }
    }

    private final NavigableMap<byte[], Change> rows = new TreeMap<>(Arrays::compareUnsigned);

    /** The deleted ranges, from start to end. Invariant: they neither overlap nor touch. */
    private final NavigableMap<byte[], byte[]> ranges = new TreeMap<>(Arrays::compareUnsigned);

    private long sizeBytes;

    /** Returns the bytes that the changes of one command take in its write. */
    public long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the number of changed rows and deleted ranges. */
    int count() {
        return rows.size() + ranges.size();
    }

    public boolean isEmpty() {
        return rows.isEmpty() && ranges.isEmpty();
    }

    /** Returns whether a range is deleted. */
    public boolean deletesRanges() {
        return !ranges.isEmpty();
    }

    /** Returns the value to which a row is set, or null if it is unchanged or deleted. */
    byte @Nullable [] value(byte[] rowKey) {
        Change change = rows.get(rowKey);
        return change == null ? null : change.value;
    }

    /** @param existed whether the row exists until now */
    void put(byte[] rowKey, byte[] value, boolean existed) {
        Change now = new Change(value, !existed);
        Change before = rows.put(rowKey, now);
        sizeBytes += bytes(rowKey, now) - bytes(rowKey, before);
        if (before != null && before.isNew != now.isNew) {
            rows.put(rowKey, new Change(value, before.isNew));
        }
    }

    /** Deletes a row that exists. */
    void delete(byte[] rowKey) {
        Change before = rows.get(rowKey);
        set(rowKey, before, before != null && before.isNew ? null : new Change(null, false));
    }

    private void set(byte[] rowKey, @Nullable Change before, @Nullable Change now) {
        sizeBytes += bytes(rowKey, now) - bytes(rowKey, before);
        if (now == null) {
            rows.remove(rowKey);
        } else {
            rows.put(rowKey, now);
        }
    }

    private static long bytes(byte[] rowKey, @Nullable Change change) {
        return change == null ? 0 : frameBytes(rowKey, change.value);
    }

    private static long frameBytes(byte[] key, byte @Nullable [] value) {
        return (long) StoreOptions.CHANGE_BYTES + key.length + (value == null ? 0 : value.length);
    }

    /** Drops the changes of single rows from one key (inclusive) to a greater one. */
    void discard(byte[] from, byte[] to) {
        Map<byte[], Change> covered = rows.subMap(from, to);
        covered.forEach((rowKey, change) -> sizeBytes -= bytes(rowKey, change));
        covered.clear();
    }

    /** Deletes the rows from one key (inclusive) to a greater one. */
    void deleteRange(byte[] from, byte[] to) {
        discard(from, to);
        byte[] start = from;
        byte[] end = to;
        for (var met = ranges.floorEntry(end);
                met != null && Arrays.compareUnsigned(met.getValue(), start) >= 0;
                met = ranges.floorEntry(end)) {
            start = Arrays.compareUnsigned(met.getKey(), start) < 0 ? met.getKey() : start;
            end = Arrays.compareUnsigned(met.getValue(), end) > 0 ? met.getValue() : end;
            sizeBytes -= frameBytes(met.getKey(), ranges.remove(met.getKey()));
        }
        ranges.put(start, end);
        sizeBytes += frameBytes(start, end);
    }

    /** Takes over the changes of another collection, which are all deletes. */
    void addDeletes(RowChanges other) {
        other.ranges.forEach(this::deleteRange);
        other.rows.keySet().forEach(this::delete);
    }

    /** Returns the deleted ranges as far as they lie between two keys. */
    RowChanges ranges(byte[] from, byte[] to) {
        RowChanges within = new RowChanges();
        ranges.forEach((start, end) -> {
            byte[] low = Arrays.compareUnsigned(start, from) < 0 ? from : start;
            byte[] high = Arrays.compareUnsigned(end, to) > 0 ? to : end;
            if (Arrays.compareUnsigned(low, high) < 0) {
                within.deleteRange(low, high);
            }
        });
        return within;
    }

    /** Passes on the changes of single rows between two keys. A deleted row has the value null. */
    void forEachRow(byte[] from, byte[] to, BiConsumer<byte[], byte @Nullable []> action) {
        rows.subMap(from, to).forEach((rowKey, change) -> action.accept(rowKey, change.value));
    }

    /** Returns whether some rows have all changes of single rows already. */
    boolean isAppliedTo(RowSource source) {
        return rows.entrySet().stream().allMatch(change -> {
            Stored row = source.row(change.getKey(), true);
            return Arrays.equals(change.getValue().value, row == null ? null : row.value());
        });
    }

    /** Passes on these changes in parts of a size. Written in that order, the parts have the same effect. */
    void split(int partBytes, Consumer<RowChanges> action) {
        RowChanges part = new RowChanges();
        for (Map.Entry<byte[], byte[]> range : ranges.entrySet()) {
            part = part.withRoom(frameBytes(range.getKey(), range.getValue()), partBytes, action);
            part.deleteRange(range.getKey(), range.getValue());
        }
        for (Map.Entry<byte[], Change> row : rows.entrySet()) {
            part = part.withRoom(bytes(row.getKey(), row.getValue()), partBytes, action);
            part.set(row.getKey(), null, row.getValue());
        }
        if (!part.isEmpty()) {
            action.accept(part);
        }
    }

    private RowChanges withRoom(long bytes, int partBytes, Consumer<RowChanges> action) {
        if (isEmpty() || sizeBytes + bytes <= partBytes) {
            return this;
        }
        action.accept(this);
        return new RowChanges();
    }

    /** Adds the changes to a write. */
    public void addTo(CollectionChanges write) {
        ranges.forEach(write::deleteRows);
        rows.forEach((rowKey, change) -> {
            if (change.value == null) {
                write.deleteRow(rowKey);
            } else {
                write.putRow(rowKey, change.value);
            }
        });
    }

    /** Takes over the single rows of a later write, but not its ranges. */
    public void enter(RowChanges write) {
        rows.putAll(write.rows);
    }

    /** Removes the rows of a write that has ended, unless later writes have changed them. */
    public void forget(RowChanges write) {
        write.rows.forEach(rows::remove);
    }

    /**
     * Returns counts as these changes leave them.
     *
     * @param buckets the counts of the rows below, which may have some of these changes already
     */
    Buckets count(Buckets buckets, Generation generation, RowSource below, ReadCosts costs) {
        Buckets[] changed = {buckets};
        ranges(generation.rowKey(buckets.from), generation.rowKey(buckets.to))
                .ranges
                .forEach((from, to) -> changed[0] = changed[0].forget(generation.suffix(from), generation.suffix(to)));
        changed[0].forEachCounted(part ->
                forEachRow(generation.rowKey(part.from), generation.rowKey(part.to), (rowKey, value) -> {
                    costs.spend(1, 0);
                    int change = (value == null ? 0 : 1) - (below.row(rowKey, false) == null ? 0 : 1);
                    changed[0] = changed[0].add(generation.suffix(rowKey), change);
                }));
        return changed[0];
    }

    /** Returns some rows as these changes leave them, now and after further changes. */
    public RowSource over(RowSource below, ReadCosts costs) {
        return new RowSource() {
            @Override
            public @Nullable Stored row(byte[] rowKey, boolean withValue) {
                Change change = rows.get(rowKey);
                if (change == null) {
                    return isInRange(rowKey) ? null : below.row(rowKey, withValue);
                }
                return change.value == null ? null : new Stored(0, 0, false, change.value.length, change.value);
            }

            @Override
            public boolean scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
                return isEmpty()
                        ? below.scan(from, to, descending, visitor)
                        : scanInPieces(below, from, to, descending, visitor, costs);
            }
        };
    }

    /**
     * Lets the first changed rows bound the scan below. Most scans of a queue end there. An unbounded cursor would
     * first seek the next stored row, which may lie behind a long run of tombstones.
     */
    private boolean scanInPieces(
            RowSource below, byte[] from, byte[] to, boolean descending, RowSource.Visitor visitor, ReadCosts costs) {
        NavigableMap<byte[], Change> within = rows.subMap(from, true, to, false);
        Iterator<Map.Entry<byte[], Change>> changes =
                (descending ? within.descendingMap() : within).entrySet().iterator();
        byte[] start = from;
        byte[] end = to;
        for (int seen = 0, pieces = 0; seen < LOOKAHEAD_MAX && pieces < PIECES_MAX && changes.hasNext(); seen++) {
            Map.Entry<byte[], Change> change = changes.next();
            byte[] value = change.getValue().value;
            if (value != null) {
                byte[] at = change.getKey();
                byte[] after = KeyRange.successor(at);
                if (!merge(below, descending ? after : start, descending ? end : at, descending, visitor, costs)
                        || !visitor.visit(at, value.length, () -> value)) {
                    return false;
                }
                start = descending ? start : after;
                end = descending ? at : end;
                pieces++;
            }
        }
        return merge(below, start, end, descending, visitor, costs);
    }

    private boolean merge(
            RowSource below, byte[] from, byte[] to, boolean descending, RowSource.Visitor visitor, ReadCosts costs) {
        if (Arrays.compareUnsigned(from, to) >= 0) {
            return true;
        }
        Merge merge = new Merge(rows.subMap(from, true, to, false), descending, visitor, costs);
        List<Gap> gaps = gaps(from, to);
        for (Gap gap : descending ? gaps.reversed() : gaps) {
            if (!below.scan(gap.from, gap.to, descending, merge)) {
                return false;
            }
        }
        return merge.visitChangesBefore(null);
    }

    private boolean isInRange(byte[] rowKey) {
        Map.Entry<byte[], byte[]> range = ranges.floorEntry(rowKey);
        return range != null && Arrays.compareUnsigned(rowKey, range.getValue()) < 0;
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Gap(byte[] from, byte[] to) {}

    /** Returns the parts of a range that are not deleted, so that a scan never walks over deleted ones. */
    private List<Gap> gaps(byte[] from, byte[] to) {
        List<Gap> gaps = new ArrayList<>(1);
        byte[] next = from;
        for (Map.Entry<byte[], byte[]> range : ranges.headMap(to, false).entrySet()) {
            if (Arrays.compareUnsigned(next, range.getKey()) < 0) {
                gaps.add(new Gap(next, range.getKey()));
            }
            next = Arrays.compareUnsigned(next, range.getValue()) < 0 ? range.getValue() : next;
        }
        if (Arrays.compareUnsigned(next, to) < 0) {
            gaps.add(new Gap(next, to));
        }
        return gaps;
    }

    /** Receives the rows from below, and passes them on with the changed rows in between. */
    private static final class Merge implements RowSource.Visitor {
        private final Iterator<Map.Entry<byte[], Change>> changes;
        private final boolean descending;
        private final RowSource.Visitor visitor;
        private final ReadCosts costs;
        private Map.@Nullable Entry<byte[], Change> next;

        Merge(NavigableMap<byte[], Change> rows, boolean descending, RowSource.Visitor visitor, ReadCosts costs) {
            this.changes = (descending ? rows.descendingMap() : rows).entrySet().iterator();
            this.descending = descending;
            this.visitor = visitor;
            this.costs = costs;
            this.next = changes.hasNext() ? changes.next() : null;
        }

        @Override
        public boolean visit(byte[] rowKey, int length, Supplier<byte[]> value) {
            if (!visitChangesBefore(rowKey)) {
                return false;
            }
            Map.Entry<byte[], Change> same = next;
            return (same != null && Arrays.equals(same.getKey(), rowKey))
                    ? visitChange(same)
                    : visitor.visit(rowKey, length, value);
        }

        /** @param rowKey null for all changes that are left */
        boolean visitChangesBefore(byte @Nullable [] rowKey) {
            for (Map.Entry<byte[], Change> change = next; change != null; change = next) {
                int order = rowKey == null ? 0 : Arrays.compareUnsigned(change.getKey(), rowKey);
                if (rowKey != null && (descending ? order <= 0 : order >= 0)) {
                    break;
                }
                if (!visitChange(change)) {
                    return false;
                }
            }
            return true;
        }

        private boolean visitChange(Map.Entry<byte[], Change> change) {
            next = changes.hasNext() ? changes.next() : null;
            byte[] value = change.getValue().value;
            if (value == null) {
                costs.spend(1, 0);
                return true;
            }
            return visitor.visit(change.getKey(), value.length, () -> value);
        }
    }
}
