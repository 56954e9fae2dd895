package dev.varve.sequencer.collections;

import dev.varve.sequencer.collections.Head.Entry;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The rows of one collection, with the changes of one command. No other class knows both forms: a small collection
 * lists its rows in the head, and a large one has them all in keyspace 2. A collection that has become large stays so.
 */
public final class KeyRows implements Rows {

    /** The view that has opened a collection. */
    public interface Owner {

        /** Belongs to a collection that is only read. */
        Owner READER = new Owner() {
            @Override
            public void beforeChange() {
                throw new IllegalStateException("a collection is changed by an operation that only reads");
            }

            @Override
            public void afterChange() {}
        };

        /** May refuse the change. */
        void beforeChange();

        /** May refuse the write, which has become larger. */
        void afterChange();

        /** Returns the {@link StoredCounts} of the rows as they were before the command, or null if there are none. */
        default @Nullable Buckets counts(CountRequest request) {
            return null;
        }
    }

    /** Single deletes of a range may take so many bytes, which matters with long keys. */
    private static final int SINGLE_DELETES_BYTES_MAX = 256 << 10;

    private static final byte[] NOTHING = {};
    private static final Comparator<Entry> BY_SUFFIX = Comparator.comparing(Entry::suffix, Arrays::compareUnsigned);

    private final byte[] key;
    private final KeyType type;
    private final long generationNumber;
    private final Thresholds thresholds;
    private final ReadCosts costs;
    private final Owner owner;

    /** The rows that earlier writes have left; null if this command has created the collection. */
    private final @Nullable RowSource below;

    /** Created on demand, since most small collections have no row outside the head. */
    private @Nullable OuterRows outer;

    private long count;
    private long sizeBytes;
    private byte[] fields = NOTHING;

    /** The rows in the order of insertion; null in the large form. */
    private @Nullable List<Entry> listed;

    /** The bytes that these rows take in the head. */
    private int listedBytes;

    private boolean hasGrown;
    private boolean hasShrunk;

    private KeyRows(
            byte[] key,
            KeyType type,
            long generationNumber,
            @Nullable RowSource below,
            Thresholds thresholds,
            ReadCosts costs,
            Owner owner) {
        this.key = key;
        this.type = type;
        this.generationNumber = generationNumber;
        this.below = below;
        this.thresholds = thresholds;
        this.costs = costs;
        this.owner = owner;
    }

    /** Opens a collection that exists. */
    public static KeyRows open(
            byte[] key, Head head, RowSource below, Thresholds thresholds, ReadCosts costs, Owner owner) {
        KeyRows rows = new KeyRows(key, head.type(), head.generation(), below, thresholds, costs, owner);
        rows.count = head.count();
        rows.sizeBytes = head.sizeBytes();
        rows.fields = head.fields();
        rows.listed = head.entries();
        rows.listedBytes = head.length() - Head.length(rows.count, rows.sizeBytes, rows.fields);
        if (head.patch() != 0) {
            rows.outer = new OuterRows(new Generation(key, head.generation()), head.patch(), below, costs);
        }
        costs.spend(1, head.length());
        return rows;
    }

    /** Returns an empty collection, or the rows of an empty chunked string. */
    public static KeyRows create(
            byte[] key, KeyType type, long generation, Thresholds thresholds, ReadCosts costs, Owner owner) {
        KeyRows rows = new KeyRows(key, type, generation, null, thresholds, costs, owner);
        if (type == KeyType.STRING) { // Chunks never stand in the head.
            rows.fields = ChunkedString.fields(0, thresholds.chunkShift());
        } else {
            rows.listed = new ArrayList<>();
        }
        rows.hasGrown = true;
        return rows;
    }

    /**
     * Opens a collection for reading, without limits. Its methods may wait for the disk.
     *
     * @param keys the snapshot from which the head was read
     */
    public static Rows reading(StoredKeys keys, byte[] key, Head head) {
        return open(key, head, new StoredRows(keys, ReadCosts.FREE), Thresholds.DEFAULTS, ReadCosts.FREE, Owner.READER);
    }

    // ---- Reading ----

    @Override
    public KeyType type() {
        return type;
    }

    @Override
    public long count() {
        return count;
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public byte[] fields() {
        return fields;
    }

    @Override
    public boolean isSmall() {
        return listed != null;
    }

    @Override
    public byte @Nullable [] get(byte[] suffix) {
        costs.spend(1, 0);
        if (listed == null) {
            return read(suffix);
        }
        int index = indexOf(listed, suffix);
        return index < 0 ? null : value(listed.get(index));
    }

    @Override
    public int length(byte[] suffix) {
        costs.spend(1, 0);
        if (listed == null) {
            Stored row = outer().row(suffix, false);
            return row == null ? -1 : row.length();
        }
        int index = indexOf(listed, suffix);
        return index < 0 ? -1 : listed.get(index).length();
    }

    private static int indexOf(List<Entry> entries, byte[] suffix) {
        for (int i = 0; i < entries.size(); i++) {
            if (Arrays.equals(entries.get(i).suffix(), suffix)) {
                return i;
            }
        }
        return -1;
    }

    private byte @Nullable [] read(byte[] suffix) {
        Stored row = outer().row(suffix, true);
        costs.spend(0, row == null ? 0 : row.length());
        return row == null ? null : row.value();
    }

    private byte[] value(Entry entry) {
        byte[] value = entry.value() != null ? entry.value() : read(entry.suffix());
        if (value == null) {
            throw new StoreException(
                    StoreException.Kind.CORRUPTION, "the head of a " + type.text() + " lists a row that is missing");
        }
        return value;
    }

    @Override
    public void scan(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        if (listed != null) {
            List<Entry> within = new ArrayList<>();
            for (Entry entry : listed) {
                if (Arrays.compareUnsigned(from, entry.suffix()) <= 0
                        && Arrays.compareUnsigned(entry.suffix(), to) < 0) {
                    within.add(entry);
                }
            }
            within.sort(BY_SUFFIX);
            visit(descending ? within.reversed() : within, visitor);
        } else if (Arrays.compareUnsigned(from, to) < 0) {
            visit(generation().rowKey(from), generation().rowKey(to), descending, visitor);
        }
    }

    @Override
    public void forEach(Visitor visitor) {
        if (listed != null) {
            visit(listed, visitor);
        } else {
            visit(generation().start(), generation().end(), false, visitor);
        }
    }

    @Override
    public long count(byte[] from, byte[] to, long readsMax) {
        return isCountable(from, to) ? counter().count(from, to, readsMax) : Rows.super.count(from, to, readsMax);
    }

    @Override
    public byte @Nullable [] suffixAt(byte[] from, byte[] to, boolean descending, long index) {
        return isCountable(from, to)
                ? counter().suffixAt(from, to, descending, index)
                : Rows.super.suffixAt(from, to, descending, index);
    }

    private boolean isCountable(byte[] from, byte[] to) {
        return listed == null && count > 0 && RowCounter.takes(from, to);
    }

    private RowCounter counter() {
        OuterRows rows = outer();
        if (rows.counter == null) {
            rows.counter = new RowCounter(this, rows, owner, costs, thresholds.bucketRows());
        }
        return rows.counter;
    }

    /** Returns whether this object has counts that make its further questions for ranks quick. */
    public boolean hasCounts() {
        return outer != null && outer.counter != null && outer.counter.hasBuckets();
    }

    private void visit(List<Entry> entries, Visitor visitor) {
        costs.spend(1, listedBytes);
        for (Entry entry : entries) {
            if (!visitor.visit(new Visited(entry.suffix(), entry.length(), () -> value(entry)))) {
                return;
            }
        }
    }

    private void visit(byte[] from, byte[] to, boolean descending, Visitor visitor) {
        if (count > 0) {
            outer().scan(from, to, descending, (rowKey, length, value) -> {
                costs.spend(1, 0);
                return visitor.visit(new Scanned(rowKey, length, value));
            });
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Visited(byte[] suffix, int length, Supplier<byte[]> reader) implements Row {
        @Override
        public byte[] value() {
            return reader.get();
        }
    }

    /** A row outside the head. A search by value never needs its suffix. */
    private final class Scanned implements Row {

        private final byte[] rowKey;
        private final int length;
        private final Supplier<byte[]> reader;
        private byte @Nullable [] suffix;

        Scanned(byte[] rowKey, int length, Supplier<byte[]> reader) {
            this.rowKey = rowKey;
            this.length = length;
            this.reader = reader;
        }

        @Override
        public byte[] suffix() {
            if (suffix == null) {
                suffix = generation().suffix(rowKey);
            }
            return suffix;
        }

        @Override
        public int length() {
            return length;
        }

        @Override
        public byte[] value() {
            costs.spend(0, length);
            return length == 0 ? NOTHING : reader.get();
        }
    }

    private OuterRows outer() {
        if (outer == null) {
            outer = new OuterRows(new Generation(key, generationNumber), 0, below, costs);
        }
        return outer;
    }

    private Generation generation() {
        return outer().generation();
    }

    // ---- Changing ----

    @Override
    public void setFields(byte[] changed) {
        owner.beforeChange();
        fields = changed;
        afterChange();
    }

    @Override
    public boolean put(byte[] suffix, byte[] value) {
        int formerLength = length(suffix);
        set(suffix, value, formerLength);
        return formerLength < 0;
    }

    @Override
    public void add(byte[] suffix, byte[] value) {
        assert listed == null || indexOf(listed, suffix) < 0 : "a row is added that exists";
        set(suffix, value, -1);
    }

    @Override
    public void replace(byte[] suffix, int formerLength, byte[] value) {
        set(suffix, value, formerLength);
    }

    @Override
    public byte @Nullable [] draft(byte[] suffix) {
        return outer == null ? null : outer.draft(suffix);
    }

    /** @param formerLength -1 if the row does not exist */
    private void set(byte[] suffix, byte[] value, int formerLength) {
        owner.beforeChange();
        costs.spend(1, (long) suffix.length + value.length);
        boolean existed = formerLength >= 0;
        count += existed ? 0 : 1;
        sizeBytes += value.length + (existed ? -formerLength : (long) suffix.length);
        hasGrown |= value.length > formerLength;
        if (listed == null) {
            outer().put(suffix, value, existed);
        } else {
            list(listed, existed ? indexOf(listed, suffix) : -1, suffix, value);
        }
        afterChange();
    }

    /** Sets a row of the small form. A row that is replaced keeps its place. */
    private void list(List<Entry> entries, int index, byte[] suffix, byte[] value) {
        Entry entry = new Entry(suffix, value.length, value.length <= thresholds.listedValueBytesMax() ? value : null);
        Entry former = null;
        if (index < 0) {
            entries.add(entry);
        } else {
            former = entries.set(index, entry);
        }
        listedBytes += entry.sizeBytes() - (former == null ? 0 : former.sizeBytes());
        boolean wasOutside = former != null && former.value() == null;
        if (entry.value() == null) {
            outer().put(suffix, value, wasOutside);
        } else if (wasOutside) {
            outer().delete(suffix);
        }
    }

    @Override
    public boolean delete(byte[] suffix) {
        int length = length(suffix);
        if (length >= 0) {
            remove(suffix, length);
        }
        return length >= 0;
    }

    @Override
    public void remove(byte[] suffix, int length) {
        owner.beforeChange();
        costs.spend(1, suffix.length);
        Entry former = listed == null ? null : listed.remove(indexOf(listed, suffix));
        assert former == null || former.length() == length : "a row is removed with a wrong length";
        listedBytes -= former == null ? 0 : former.sizeBytes();
        if (former == null || former.value() == null) {
            outer().delete(suffix);
        }
        removed(1, (long) suffix.length + length);
    }

    @Override
    public long deleteRange(byte[] from, byte[] to) {
        Doomed doomed = new Doomed();
        scan(from, to, false, doomed);
        if (doomed.rows.size() == doomed.count) {
            doomed.rows.forEach(row -> remove(row.suffix(), row.length()));
        } else {
            owner.beforeChange();
            outer().deleteRange(generation().rowKey(from), generation().rowKey(to));
            removed(doomed.count, doomed.sizeBytes);
        }
        return doomed.count;
    }

    /** Counts the rows of a range, and keeps them as long as single deletes are the better way. */
    private final class Doomed implements Visitor {
        final List<Entry> rows = new ArrayList<>();
        long count;
        long sizeBytes;
        private long keyBytes;

        @Override
        public boolean visit(Row row) {
            count++;
            sizeBytes += (long) row.suffix().length + row.length();
            keyBytes += (long) key.length + row.suffix().length;
            if (listed != null || (count <= thresholds.singleDeletesMax() && keyBytes <= SINGLE_DELETES_BYTES_MAX)) {
                rows.add(new Entry(row.suffix(), row.length(), null));
            }
            return true;
        }
    }

    private void removed(long rows, long bytes) {
        count -= rows;
        sizeBytes -= bytes;
        hasShrunk = true;
        if (count == 0 && outer != null && (outer.patchNumber() != 0 || outer.sizeBytes() > SINGLE_DELETES_BYTES_MAX)) {
            outer.deleteRange(generation().start(), generation().end());
        }
        afterChange();
    }

    private void afterChange() {
        if (listed != null && (count > thresholds.smallRowsMax() || headBytes() > thresholds.smallHeadBytesMax())) {
            becomeLarge(listed);
        }
        owner.afterChange();
    }

    private void becomeLarge(List<Entry> entries) {
        for (Entry entry : entries) {
            if (entry.value() != null) {
                outer().put(entry.suffix(), entry.value(), false);
            }
        }
        listed = null;
        listedBytes = 0;
    }

    /** Returns the size of the head. */
    public int headBytes() {
        return Head.length(count, sizeBytes, fields) + listedBytes;
    }

    // ---- For the view ----

    /** Returns false if the last row is deleted, and the key with it. A stream or a string may have no rows. */
    public boolean exists() {
        return count > 0 || type == KeyType.STREAM || type == KeyType.STRING;
    }

    /** Returns whether the command has created the collection, added a row, or made a row longer. */
    public boolean hasGrown() {
        return hasGrown;
    }

    /** Returns whether the command has deleted a row. */
    public boolean hasShrunk() {
        return hasShrunk;
    }

    /** Returns the bytes that the head and the changed rows take in the write. */
    public long writeBytes() {
        return key.length + headBytes() + (outer == null ? 0 : outer.sizeBytes());
    }

    /** Returns how many of these bytes could leave the write as pieces. */
    public long pendingBytes() {
        return outer == null ? 0 : outer.pendingBytes();
    }

    /** Returns how many changes of rows are in memory. */
    public int pendingRows() {
        return outer == null ? 0 : outer.pendingRows();
    }

    /** Returns whether the command has written pieces of this collection. */
    public boolean isInPieces() {
        return outer != null && outer.isInPieces();
    }

    /** Writes the changed rows ahead of the command. */
    public void writePieces(Pieces pieces) {
        if (listed != null) {
            becomeLarge(listed);
        }
        outer().writePieces(pieces);
    }

    /** Returns the stored value of the key. */
    public byte[] head() {
        return Head.encode(
                type, generationNumber, count, sizeBytes, fields, listed, outer == null ? 0 : outer.patchNumber());
    }

    RowChanges finishChanges() {
        return outer().finish();
    }

    /** Adds the changed rows of the current step to a write. Returns those of all steps, or null if there are none. */
    public @Nullable RowChanges addRowsTo(WriteBatch batch) {
        if (outer == null) {
            return null;
        }
        outer.finish().addTo(CollectionChanges.of(batch));
        return outer.allChanges().isEmpty() ? null : outer.allChanges();
    }

    /** Called after {@link #addRowsTo} if a further step of the command follows. */
    public void endStep() {
        if (outer != null) {
            outer.endStep();
        }
    }
}
