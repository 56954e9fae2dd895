package dev.varve.sequencer.copy;

import dev.varve.sequencer.RequestRecord;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.KeyRange;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.IntConsumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Collects the changes of one page of a merge: first records of the source's log, then entries of its scan.
 *
 * <p>A page has the keys of the source's range, their rows and deadline rows, and the request rows. The source also
 * sweeps what it has inherited of the target's keys, and these deletes must not arrive.
 *
 * <p>The target makes one write of a page. There a range delete spares the puts of the same write, so it removes the
 * earlier changes here. A write of the source has its range deletes before its puts. Not thread-safe.
 */
@SuppressWarnings("exports") // The engine and the formats are exported only to some modules.
public final class PageBuilder {

    private static final int BYTES_MAX = 1 << 20;
    private static final byte[] NOTHING = {};

    /** A put, or a delete if it has no value. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Change(byte @Nullable [] value, long deadlineMicros, int marks, long origin) {

        public static final Change DELETE = new Change(null, 0, 0, 0);
    }

    private record RangeDelete(int keyspace, KeyRange range) {}

    private final KeyRange keys;
    private final KeyRange rows;
    private final int bytesMax;
    private final List<RangeDelete> ranges = new ArrayList<>();

    /** By their index keys. */
    private final NavigableMap<byte[], Change> changes = new TreeMap<>(Arrays::compareUnsigned);

    /** The steps that add the record which is being read, and its size. */
    private final List<Runnable> record = new ArrayList<>();

    private long recordBytes;

    /** These sizes include what the page leaves out, so that reading a page takes limited time. */
    private long logBytes;

    private long scannedBytes;

    /** @param keys the range of the source */
    public PageBuilder(KeyRange keys, int batchBytesMax) {
        this.keys = keys;
        this.rows = rowsOf(keys);
        this.bytesMax = Math.min(BYTES_MAX, batchBytesMax);
    }

    private static KeyRange rowsOf(KeyRange keys) {
        return new KeyRange(
                RowKeys.bound(Descriptor.start(keys)), keys.end() == null ? null : RowKeys.bound(keys.end()));
    }

    private static KeyRange indexKeys(int keyspace, KeyRange range) {
        return new KeyRange(
                IndexKey.of(keyspace, Descriptor.start(range)),
                range.end() == null ? IndexKey.endOf(keyspace) : IndexKey.of(keyspace, range.end()));
    }

    private boolean takes(int keyspace, byte[] key) {
        return switch (keyspace) {
            case Frames.USER -> keys.contains(key);
            case Frames.ROWS -> rows.contains(key);
            case Frames.SYSTEM ->
                RequestRecord.isRow(key) || (DeadlineRow.isRow(key) && keys.contains(DeadlineRow.key(key)));
            default -> false;
        };
    }

    public boolean isFull() {
        return logBytes + scannedBytes >= bytesMax;
    }

    // ---- The log ----

    /** Notes a frame of the record that is being read. */
    public void read(FrameCursor frame, long revision) {
        recordBytes += frame.length() + Long.BYTES;
        int keyspace = frame.keyspace();
        byte kind = frame.kind();
        if (kind == FrameKind.RANGE_DELETE && keyspace != Frames.SYSTEM) {
            KeyRange range = new KeyRange(frame.key(), frame.valueLength() == 0 ? null : frame.value());
            record.add(() -> delete(keyspace, Descriptor.intersection(range, keyspace == Frames.USER ? keys : rows)));
        } else if ((kind == FrameKind.PUT || kind == FrameKind.DELETE) && takes(keyspace, frame.key())) {
            byte[] indexKey = IndexKey.of(keyspace, frame.key());
            Change change = kind == FrameKind.DELETE
                    ? Change.DELETE
                    : new Change(
                            frame.value(), frame.deadlineMicros(), frame.marks(), frame.reportedRevision(revision));
            record.add(() -> changes.put(indexKey, change));
        }
    }

    /** Adds the record that was read. Returns false if it belongs to the next page. The first one always fits. */
    public boolean addRecord() {
        boolean fits = logBytes == 0 || logBytes + recordBytes <= bytesMax;
        if (fits) {
            record.forEach(Runnable::run);
            logBytes += recordBytes;
        }
        record.clear();
        recordBytes = 0;
        return fits;
    }

    private void delete(int keyspace, KeyRange range) {
        if (!range.isEmpty()) {
            ranges.add(new RangeDelete(keyspace, range));
            forget(indexKeys(keyspace, range));
            if (keyspace == Frames.USER) {
                forget(indexKeys(Frames.ROWS, rowsOf(range)));
            }
        }
    }

    private void forget(KeyRange indexKeys) {
        changes.subMap(indexKeys.start(), indexKeys.end()).clear();
    }

    // ---- The scan ----

    /**
     * Returns the ranges of index keys that the scan has yet to pass, in order.
     *
     * @param timeMicros the time by which the source counts its generations of requests
     */
    public List<KeyRange> unscanned(byte[] cursor, long timeMicros) {
        return Stream.of(
                        indexKeys(Frames.USER, keys),
                        indexKeys(Frames.SYSTEM, RequestRecord.liveRows(timeMicros)),
                        indexKeys(Frames.SYSTEM, new KeyRange(DeadlineRow.of(0), DeadlineRow.end())),
                        indexKeys(Frames.ROWS, rows))
                .map(section -> Descriptor.intersection(section, KeyRange.atLeast(cursor)))
                .filter(section -> !section.isEmpty())
                .toList();
    }

    /**
     * Adds an entry of the scan. Returns false if it belongs to the next page. The first one always fits, since the log
     * of a busy source would otherwise keep a large value out of every page.
     */
    public boolean addEntry(byte[] indexKey, Change put) {
        byte[] value = put.value;
        long bytes = Frames.HEADER_BYTES + 2L * Long.BYTES + indexKey.length + (value == null ? 0 : value.length);
        if (scannedBytes > 0 && logBytes + scannedBytes + bytes > bytesMax) {
            return false;
        }
        scannedBytes += bytes;
        if (takes(IndexKey.keyspace(indexKey), IndexKey.key(indexKey, indexKey.length))) {
            changes.put(indexKey, put);
        }
        return true;
    }

    /** Adds the entries of a store after a cursor, as of a registered revision. Returns the next cursor. */
    public byte[] scan(StateMachine state, byte[] cursor, long revision, IntConsumer reserve) throws IOException {
        for (KeyRange section : unscanned(cursor, state.log().clock().steadyMicros())) {
            try (RangeReader items = state.range(section.start(), section.end(), true, revision)) {
                for (RangeItem item = next(items, reserve); item != null; item = next(items, reserve)) {
                    IndexEntry entry = item.entry();
                    Change put =
                            new Change(item.value(), entry.deadlineMicros(), entry.marks(), entry.reportedRevision());
                    if (!addEntry(item.indexKey(), put)) {
                        return item.indexKey();
                    } else if (isFull()) {
                        return KeyRange.successor(item.indexKey());
                    }
                }
            }
        }
        return Position.end();
    }

    private static @Nullable RangeItem next(RangeReader items, IntConsumer reserve) throws IOException {
        reserve.accept(items.longValueAhead());
        return items.next();
    }

    public long scannedBytes() {
        return scannedBytes;
    }

    /** Returns the changes. This is the last call but for {@link #scannedBytes}. */
    public Slice finish() {
        FrameEncoder frames = new FrameEncoder(changes.isEmpty() ? 0 : Math.toIntExact(logBytes + scannedBytes));
        ranges.forEach(each -> Slice.addRangeDelete(frames, each.keyspace, each.range));
        changes.forEach((indexKey, change) ->
                add(frames, IndexKey.keyspace(indexKey), IndexKey.key(indexKey, indexKey.length), change));
        changes.clear(); // A large value would be in memory three times.
        return Slice.of(frames, false);
    }

    /** Returns whether a frame of a page changes a request row. */
    public static boolean isRequest(FrameCursor frame) {
        return frame.keyspace() == Frames.SYSTEM && RequestRecord.isRow(frame.key());
    }

    /** Adds a change to a client write. */
    public static void add(FrameEncoder frames, int keyspace, byte[] key, Change change) {
        boolean first = frames.frames() == 0;
        if (change.value == null) {
            frames.add(FrameKind.DELETE, first, keyspace, key, NOTHING);
        } else {
            frames.put(first, keyspace, key, change.value, change.deadlineMicros, change.marks, change.origin);
        }
    }
}
