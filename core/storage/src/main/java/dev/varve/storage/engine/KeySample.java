package dev.varve.storage.engine;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.Stride;
import dev.varve.storage.versions.SampleCursor;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A weighted sample of the keys of a range and of the rows of their collections, in the order of the keys. It reads
 * only the index, and the visitor decides how much of that is skipped.
 *
 * <p>The sample is no snapshot. Between two calls it holds no files and no memtables, and it continues with the tables
 * that the store has then. Not thread-safe, but one thread may take over from another.
 */
public final class KeySample {

    /**
     * The most that one block of the index may stand for.
     *
     * @param end the end of the keys that may be skipped, exclusive; null for the end of the range
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Gap(long keys, long bytes, byte @Nullable [] end) {

        /** Returns a gap for a visitor that only counts keys. */
        public static Gap ofKeys(long keys) {
            return new Gap(keys, Stride.ANY_BYTES, null);
        }
    }

    /** Receives the sample. A weight is the number of similar entries for which one entry stands. */
    public interface Visitor {

        /** Receives a key. Its bytes are those of the key and its value or head. */
        void key(byte[] key, long bytes, int weight);

        /** Receives the deadline of the last key, if it has one. */
        default void deadline(long deadlineMicros, int weight) {}

        /** Returns whether the sample reads rows. */
        default boolean wantsRows() {
            return true;
        }

        /** Receives a row of a key, which the sample itself may have skipped. Its bytes are suffix and value. */
        default void row(byte[] key, long bytes, int weight) {}

        /** Returns how much the sample may skip next; null for nothing. */
        @Nullable
        Gap gap();
    }

    private final VersionSet versions;
    private final long expiredMicros;
    private final Visitor visitor;
    private final Keyspace keys;
    private final Keyspace rows;
    private long versionNumber;

    /** The last key that the sample has seen, and whether it holds a collection. */
    private byte @Nullable [] lastKey;

    private boolean lastIsHead;

    KeySample(
            VersionSet versions,
            int keyspace,
            byte[] start,
            byte @Nullable [] end,
            long expiredMicros,
            Visitor visitor) {
        this.versions = versions;
        this.expiredMicros = expiredMicros;
        this.visitor = visitor;
        this.keys = new Keyspace(keyspace, start, end);
        this.rows = new Keyspace(Frames.ROWS, start, end);
    }

    /** Passes up to so many entries, deleted ones included. Returns false at the end. May wait for the disk. */
    public boolean read(int entries) throws IOException {
        Version version = versions.acquire();
        try {
            if (version.number() != versionNumber) {
                keys.open(version);
                if (visitor.wantsRows()) {
                    rows.open(version);
                }
                versionNumber = version.number();
            }
            for (int i = 0; i < entries; i++) {
                byte[] key = keys.key;
                byte[] owner = rows.key;
                if (key != null && (owner == null || Arrays.compareUnsigned(key, owner) <= 0)) {
                    visitKey(key);
                } else if (owner != null) {
                    visitRow(owner);
                } else {
                    return false;
                }
            }
            return true;
        } finally {
            versions.release(version);
        }
    }

    private void visitKey(byte[] key) throws IOException {
        IndexEntry entry = keys.cursor().entry();
        lastKey = key;
        lastIsHead = false;
        if (entry != null && (entry.deadlineMicros() == 0 || entry.deadlineMicros() > expiredMicros)) {
            lastIsHead = entry.attributes();
            int weight = keys.cursor().weight();
            visitor.key(key, (long) key.length + entry.valueLength(), weight);
            if (entry.deadlineMicros() != 0) {
                visitor.deadline(entry.deadlineMicros(), weight);
            }
        }
        keys.next();
    }

    /** Leaves out rows without a head, which a plain put or delete of their key has left behind. */
    private void visitRow(byte[] owner) throws IOException {
        boolean mayHaveHead = (lastIsHead && Arrays.equals(owner, lastKey))
                || keys.cursor().mayHaveSkipped(IndexKey.of(Frames.USER, owner));
        IndexEntry entry = mayHaveHead ? rows.cursor().entry() : null;
        if (entry != null) {
            byte[] indexKey = requireNonNull(rows.position);
            byte[] rowKey = IndexKey.key(indexKey, indexKey.length);
            long suffixBytes = (long) rowKey.length - RowKeys.prefixLength(rowKey) - Long.BYTES;
            visitor.row(owner, suffixBytes + entry.valueLength(), rows.cursor().weight());
        }
        rows.next();
    }

    /** The sample of the keys, or of the rows. */
    private final class Keyspace {

        private final int number;
        private final byte[] end;
        private @Nullable SampleCursor cursor;

        /** The next index key to visit; null at the end. */
        byte @Nullable [] position;

        /** The key at this position, or the key that owns the row there; null at the end. */
        byte @Nullable [] key;

        Keyspace(int number, byte[] start, byte @Nullable [] end) {
            this.number = number;
            this.position = bound(start);
            this.end = end == null ? IndexKey.endOf(number) : bound(end);
        }

        private byte[] bound(byte[] keyBound) {
            return IndexKey.of(number, number == Frames.ROWS ? RowKeys.bound(keyBound) : keyBound);
        }

        void open(Version version) throws IOException {
            cursor = new SampleCursor(version, position == null ? end : position, end, this::limit);
            moved();
        }

        SampleCursor cursor() {
            return requireNonNull(cursor);
        }

        void next() throws IOException {
            cursor().next();
            moved();
        }

        private void moved() {
            position = cursor().key();
            byte[] stored = position == null ? null : IndexKey.key(position, position.length);
            key = stored != null && number == Frames.ROWS ? RowKeys.key(stored) : stored;
        }

        private Stride.@Nullable Limit limit() {
            Gap gap = visitor.gap();
            if (gap == null) {
                return null;
            }
            byte[] gapEnd = gap.end() == null ? end : bound(gap.end());
            return new Stride.Limit(
                    number == Frames.ROWS ? Integer.MAX_VALUE : gap.keys(),
                    gap.bytes(),
                    Arrays.compareUnsigned(gapEnd, end) < 0 ? gapEnd : end);
        }
    }
}
