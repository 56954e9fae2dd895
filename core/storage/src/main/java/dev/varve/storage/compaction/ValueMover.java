package dev.varve.storage.compaction;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.MovedValue;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueRunWriter;
import dev.varve.storage.log.ValueSegmentInfo;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;

/**
 * Moves values out of victims, while their entries are written to a table. Values are read, verified, and written to
 * value segments in the order of the entries. A value that cannot be read stays where it is. Then its victim cannot be
 * deleted.
 *
 * <p>Entries arrive in key order, but a segment of the log has its values in the order of their writes. So the mover
 * collects a batch of entries, reads their values in the order of their positions, with one read for neighbours and
 * many reads at once, and then writes values and entries in key order. A batch takes up to {@value #BATCH_BYTES} bytes
 * of keys and values, or one value if that is larger, and {@value #BATCH_ENTRIES} entries. Not thread-safe.
 */
final class ValueMover {

    private static final int BATCH_ENTRIES = 16 << 10;
    private static final long BATCH_BYTES = 8 << 20;
    private static final int READ_BYTES = 1 << 20;

    /** Such a value has a batch of its own. It shares no read with another one, and G1 may give it twice its size. */
    private static final int LARGE_BYTES = READ_BYTES / 2;

    /** Reading a gap of this size costs less than another read. */
    private static final int GAP_BYTES = 4 << 10;

    /** So many reads are prefetched. A device needs many at once for its full rate. */
    static final int READS_AHEAD = 128;

    private final SegmentSet segments;
    private final ValueRunWriter run;

    /** Numbers of the victims. */
    private final BitSet victims = new BitSet();

    private final BooleanSupplier goesOn;
    private final int inlineBytesMax;
    private final Target target;
    private final List<Row> batch = new ArrayList<>();

    /** Rows of the batch whose values are in a victim. */
    private final List<Row> moving = new ArrayList<>();

    private final Map<Long, IOException> unreadable = new TreeMap<>();
    private long batchBytes;
    private long movedBytes;

    /** Receives the entries in their order. */
    interface Target {
        void add(byte[] key, int keyLength, IndexEntry entry) throws IOException;
    }

    /** A waiting entry, with its frame if the value is moved. */
    private static final class Row {
        private final byte[] key;
        private IndexEntry entry;
        private FrameCursor frame = NONE;

        Row(byte[] key, IndexEntry entry) {
            this.key = key;
            this.entry = entry;
        }
    }

    private static final FrameCursor NONE = FrameCursor.trusted(ByteBuffer.allocate(0));

    /**
     * @param segments the segments that entries point to
     * @param run receives the moved values
     * @param victims ids of the segments whose values are moved
     * @param goesOn checked after each batch; once it is false, the other values stay in their victims
     * @param inlineBytesMax largest value that a table stores inline. A larger inline value is moved to a value
     *     segment, too
     * @param target receives the entries
     */
    ValueMover(
            SegmentSet segments,
            ValueRunWriter run,
            Set<Long> victims,
            BooleanSupplier goesOn,
            int inlineBytesMax,
            Target target) {
        this.segments = segments;
        this.run = run;
        for (long id : victims) {
            Segment victim = segments.find(id);
            if (victim != null) {
                this.victims.set(victim.number());
            }
        }
        this.goesOn = goesOn;
        this.inlineBytesMax = inlineBytesMax;
        this.target = target;
    }

    /** Adds an entry. */
    void add(byte[] key, int keyLength, IndexEntry entry) throws IOException {
        boolean moves = isInVictim(entry);
        boolean outgrown = entry.kind() == EntryKind.INLINE && entry.valueLength() > inlineBytesMax;
        if (batch.isEmpty() && !moves && !outgrown) {
            target.add(key, keyLength, entry);
            return;
        }
        long frameBytes = moves || outgrown ? entry.frameBytes(keyLength) : 0;
        if (frameBytes >= LARGE_BYTES && !batch.isEmpty()) {
            pass();
        }
        Row row = new Row(Arrays.copyOf(key, keyLength), entry);
        if (outgrown) {
            row.frame = LoggedFrame.rebuild(row.key, entry);
        }
        batch.add(row);
        if (moves) {
            moving.add(row);
        }
        byte[] inline = entry.value();
        batchBytes += keyLength + (inline == null ? 0 : inline.length);
        batchBytes += frameBytes;
        if (batch.size() >= BATCH_ENTRIES || batchBytes >= BATCH_BYTES || frameBytes >= LARGE_BYTES) {
            pass();
            if (!goesOn.getAsBoolean()) {
                victims.clear();
            }
        }
    }

    private boolean isInVictim(IndexEntry entry) {
        return entry.kind() == EntryKind.POINTER && victims.get(LogPosition.segmentNumber(entry.position()));
    }

    /** Moves the values of the batch, and passes its entries on. */
    private void pass() throws IOException {
        // The target may pause, or pass its turn to another merge. So the memory is released before.
        try (var _ = segments.awaitMemory(memoryBytes())) {
            readAll();
            for (Row row : batch) {
                if (row.frame != NONE) {
                    MovedValue moved = run.add(row.frame);
                    movedBytes += row.frame.length();
                    row.entry = row.entry.movedTo(moved.position(), moved.codec(), moved.storedLength());
                    row.frame = NONE;
                }
            }
        }
        for (Row row : batch) {
            target.add(row.key, row.key.length, row.entry);
        }
        batch.clear();
        moving.clear();
        batchBytes = 0;
    }

    private void readAll() {
        moving.sort(Comparator.comparingLong(row -> row.entry.position()));
        List<List<Row>> reads = new ArrayList<>();
        for (int from = 0; from < moving.size(); from += reads.getLast().size()) {
            reads.add(moving.subList(from, neighbours(moving, from)));
        }
        for (int next = 0, hinted = 0; next < reads.size(); next++) {
            for (; hinted < Math.min(reads.size(), next + READS_AHEAD); hinted++) {
                List<Row> rows = reads.get(hinted);
                segment(rows).readAhead(start(rows), end(rows.getLast()) - start(rows));
            }
            read(reads.get(next));
        }
    }

    private Segment segment(List<Row> rows) {
        return segments.get(LogPosition.segmentNumber(rows.getFirst().entry.position()));
    }

    private static int start(List<Row> rows) {
        return LogPosition.offset(rows.getFirst().entry.position());
    }

    /** Returns the size of the values to read, and of the buffer in which the largest one is compressed. */
    private long memoryBytes() {
        long frames = 0;
        long compressed = 0;
        for (Row row : moving) {
            long frameBytes = row.entry.frameBytes(row.key.length);
            frames += Allocator.sizeOf(frameBytes);
            if (row.entry.codec() == Frames.NO_CODEC) {
                compressed = Math.max(compressed, segments.compressionBytes(row.entry.valueLength()));
            }
        }
        return frames + compressed;
    }

    private static long end(Row row) {
        return LogPosition.offset(row.entry.position()) + row.entry.frameBytes(row.key.length - prefix(row));
    }

    private static int prefix(Row row) {
        return IndexKey.prefixLength(row.key);
    }

    /** Index after the last row that is read together with the first. */
    private static int neighbours(List<Row> rows, int first) {
        long position = rows.get(first).entry.position();
        long end = end(rows.get(first));
        int next = first + 1;
        while (next < rows.size()) {
            Row row = rows.get(next);
            int offset = LogPosition.offset(row.entry.position());
            if (LogPosition.segmentNumber(row.entry.position()) != LogPosition.segmentNumber(position)
                    || offset > end + GAP_BYTES
                    || end(row) - LogPosition.offset(position) > READ_BYTES) {
                break;
            }
            end = Math.max(end, end(row));
            next++;
        }
        return next;
    }

    private void read(List<Row> rows) {
        Segment segment = segment(rows);
        int from = start(rows);
        try {
            long length = end(rows.getLast()) - from;
            segment.requireBytes(from, length);
            byte[] bytes = segment.readBytes(from, (int) length);
            for (Row row : rows) {
                take(segment, row, bytes, from);
            }
        } catch (IOException e) {
            if (rows.size() > 1) { // One of the values may be unreadable, or only the bytes between them.
                rows.forEach(row -> read(List.of(row)));
            } else {
                unreadable.putIfAbsent(segment.id(), e);
            }
        }
    }

    private void take(Segment segment, Row row, byte[] bytes, int from) {
        int offset = LogPosition.offset(row.entry.position());
        int length = (int) (end(row) - offset);
        try {
            // A copy, so that the gaps can be freed. A value that was read alone has none.
            byte[] own =
                    length == bytes.length ? bytes : Arrays.copyOfRange(bytes, offset - from, offset - from + length);
            FrameCursor frame =
                    FrameCursor.stored(ByteBuffer.wrap(own).order(ByteOrder.LITTLE_ENDIAN), segment.name(), offset);
            if (!frame.next() || frame.length() != length || !agree(frame, row)) {
                throw new CorruptionException(
                        segment.name().toString(), offset, "the frame is not the one that the index points to");
            }
            row.frame = frame;
        } catch (IOException e) {
            unreadable.putIfAbsent(segment.id(), e);
        }
    }

    private static boolean agree(FrameCursor frame, Row row) {
        IndexEntry entry = row.entry;
        byte[] key = frame.key();
        int prefix = prefix(row);
        return frame.kind() == FrameKind.PUT
                && frame.keyspace() == IndexKey.keyspace(row.key)
                && Arrays.equals(key, 0, key.length, row.key, prefix, row.key.length)
                && frame.codec() == entry.codec()
                && frame.marks() == entry.marks()
                && frame.deadlineMicros() == entry.deadlineMicros()
                && frame.origin() == entry.origin()
                && frame.originalLength() == entry.valueLength()
                && (frame.codec() != Frames.NO_CODEC || frame.plainChecksum() == entry.checksum());
    }

    /** Passes the last batch on, and finishes the value segments, which are then durable. */
    List<ValueSegmentInfo> finish() throws IOException {
        pass();
        return run.finish();
    }

    /** Deletes the value segments. */
    void abandon() {
        run.abandon();
    }

    /** Number of bytes of frames that were moved. */
    long movedBytes() {
        return movedBytes;
    }

    /** The read error of each victim that has unreadable values, by segment id. */
    Map<Long, IOException> unreadable() {
        return unreadable;
    }
}
