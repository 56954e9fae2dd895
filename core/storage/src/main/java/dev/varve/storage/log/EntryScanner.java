package dev.varve.storage.log;

import static java.util.Objects.requireNonNull;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Reads applied entries one after the other, many with each access to the file. Never returns truncated entries, which
 * may stand between the others. The caller keeps the segments from being removed during each call. Not thread-safe.
 */
public final class EntryScanner {

    private static final int WINDOW_BYTES = 64 << 10;
    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0);

    private final SegmentSet segments;
    private final EntryIndex entries;
    private final EntryReader positions;

    private ByteBuffer window = NOTHING;

    /** The offset of the window in its segment. */
    private int windowStart;

    /** The segment of the current entry; null if there is none. */
    private @Nullable Segment segment;

    private int offset;
    private long index;
    private int length;

    /** The entries up to this one follow each other with nothing between them. */
    private long lastOfRun;

    EntryScanner(SegmentSet segments, EntryIndex entries, EntryReader positions) {
        this.segments = segments;
        this.entries = entries;
        this.positions = positions;
    }

    /**
     * Moves to an entry and returns its header.
     *
     * @param applied the last applied entry. It will not be truncated, and neither will those before it
     * @throws IllegalArgumentException if the log no longer has the entry
     */
    public RecordHeader move(long next, long applied) throws IOException {
        Segment current = segment;
        if (current == null || (next != index && (next != index + 1 || !follows(applied)))) {
            long position = positions.position(next);
            current = segments.get(LogPosition.segmentNumber(position));
            if (!current.equals(segment)) {
                window = window.limit(0);
            }
            offset = LogPosition.offset(position);
            lastOfRun = next;
        } else if (next != index) {
            offset += length;
        }
        segment = current;
        fill(current, RecordHeader.BYTES);
        RecordHeader header = RecordHeader.read(window, offset - windowStart, current.id(), offset);
        if (header == null || !header.type().isEntry() || header.index() != next) {
            segment = null;
            throw new CorruptionException(
                    current.name().toString(), offset, "there is no valid record of entry " + next);
        }
        index = next;
        length = header.length();
        return header;
    }

    /** Returns the index of the current entry. */
    public long index() {
        return index;
    }

    /** True if nothing is between the current entry and the next one. */
    private boolean follows(long applied) {
        if (index >= lastOfRun) {
            lastOfRun = Math.min(applied, entries.lastOfRun(index));
        }
        return index < lastOfRun;
    }

    /**
     * Returns the frames of the current entry, which the cursor verifies. Valid until the next move. A large entry is
     * {@linkplain FrameCursor#streamed streamed}, so the cursor reads the file after this call.
     *
     * @param keeping wraps these reads, and keeps the segments from being removed during each
     */
    public FrameCursor frames(UnaryOperator<FrameCursor.Source> keeping) throws IOException {
        Segment current = segment;
        if (current == null || length <= WINDOW_BYTES) {
            return loadFrames();
        }
        FrameCursor.Source file = (target, from) -> {
            if (current.read(target, from) < target.limit()) {
                throw endsEarly(current, from);
            }
        };
        return FrameCursor.streamed(
                keeping.apply(file), length - RecordHeader.BYTES, current.id(), offset + RecordHeader.BYTES);
    }

    private FrameCursor loadFrames() throws IOException {
        Segment current = segment;
        if (current == null) {
            throw new IllegalStateException("there is no current entry");
        }
        fill(current, length);
        ByteBuffer payload = window.slice(offset - windowStart + RecordHeader.BYTES, length - RecordHeader.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
        return FrameCursor.salted(payload, current.id(), offset + RecordHeader.BYTES);
    }

    /**
     * Returns a verified copy of the current entry, with plain checksums.
     *
     * @param header the result of the last move
     */
    public LogEntry entry(RecordHeader header) throws IOException {
        FrameCursor frames = loadFrames();
        while (frames.next()) {
            // next() verifies the frame.
        }
        ByteBuffer plain = window.slice(offset - windowStart + RecordHeader.BYTES, length - RecordHeader.BYTES);
        if (length > WINDOW_BYTES) { // The window has only this record, so the entry takes it over.
            window = NOTHING;
        } else {
            plain = ByteBuffer.allocate(plain.limit()).put(plain).flip();
        }
        plain.order(ByteOrder.LITTLE_ENDIAN);
        LogWriter.salt(plain, 0, plain.limit(), requireNonNull(segment).id(), offset + RecordHeader.BYTES);
        return new LogEntry(header.type(), index, header.term(), header.timeMicros(), header.firstRevision(), plain);
    }

    /** Makes the next bytes of the segment available in the window. */
    private void fill(Segment current, int bytes) throws IOException {
        if (offset >= windowStart && offset + bytes <= windowStart + window.limit()) {
            return;
        }
        if (window.capacity() < bytes || window.capacity() > WINDOW_BYTES) {
            window = ByteBuffer.allocate(Math.max(WINDOW_BYTES, bytes)).order(ByteOrder.LITTLE_ENDIAN);
        }
        int wanted = Math.max(bytes, Math.min(WINDOW_BYTES, current.end() - offset));
        windowStart = offset;
        int read = current.read(window.clear().limit(wanted), offset);
        window.position(0).limit(read);
        if (read < bytes) {
            throw endsEarly(current, offset);
        }
    }

    private static CorruptionException endsEarly(Segment segment, int offset) {
        return new CorruptionException(segment.name().toString(), offset, "the file ends within a record");
    }

    /** Releases the memory, and forgets the current entry. */
    public void release() {
        window = NOTHING;
        windowStart = 0;
        segment = null;
    }
}
