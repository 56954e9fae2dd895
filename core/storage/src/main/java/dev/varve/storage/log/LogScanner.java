package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Reads the records of a segment in order. Verifies each record completely: its header, that its frames fill it, and
 * every checksum.
 *
 * <p>Memory: one window of 1 MiB, or of one record if that is larger. The length of a record is trusted only after the
 * header's checksum has matched, and is limited by the file size. Not thread-safe.
 */
public final class LogScanner {

    private static final int WINDOW_BYTES = 1 << 20;

    private final Segment segment;
    private final int limit;
    private ByteBuffer window;
    private int windowStart;
    private int offset;
    private @Nullable RecordHeader header;
    private int recordOffset;
    private long lastRevision;
    private ByteBuffer payload = ByteBuffer.allocate(0);
    private String trouble = "";
    private boolean ahead;

    /**
     * True after the device failed to read a whole window. From then on only the requested bytes are read, which may be
     * intact. A device takes long to report a bad sector.
     */
    private boolean unreadableAhead;

    /**
     * @param segment the segment to read
     * @param from offset of the first record to read, at least {@link FileHeader#BYTES}
     */
    public LogScanner(Segment segment, int from) throws IOException {
        this(segment, from, WINDOW_BYTES);
    }

    /** Creates a scanner with another window size. */
    public LogScanner(Segment segment, int from, int windowBytes) throws IOException {
        this.segment = segment;
        this.limit = (int) Math.min(Integer.MAX_VALUE, segment.file().size());
        this.window = allocate(windowBytes).limit(0);
        this.windowStart = from;
        this.offset = from;
    }

    /** Makes the system read ahead while records are processed. For scans of data that is worth caching. */
    LogScanner readingAhead() {
        ahead = true;
        return this;
    }

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Moves to the next record.
     *
     * @return false if there is no valid record at {@link #offset}, because of the end of the log or damage, or if the
     *     segment's seal was read
     * @throws UnsupportedVersionException if the record is valid, but of a kind that this version must not skip
     */
    public boolean next() throws IOException, UnsupportedVersionException {
        if (header != null && header.type() == RecordType.SEAL) {
            return false;
        }
        if (!fill(RecordHeader.BYTES)) {
            trouble = "the file ends";
            return false;
        }
        RecordHeader candidate = RecordHeader.read(window, offset - windowStart, segment.id(), offset);
        if (candidate == null) {
            trouble = "there is no valid record header";
            return false;
        }
        if (!fill(candidate.length())) {
            trouble = "a record of " + candidate.length() + " bytes does not fit into the file";
            return false;
        }
        int at = offset - windowStart;
        ByteBuffer frames = window.slice(at + RecordHeader.BYTES, candidate.length() - RecordHeader.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
        long revision = candidate.firstRevision() - 1;
        try {
            FrameCursor cursor = FrameCursor.salted(frames, segment.id(), offset + RecordHeader.BYTES);
            int count = 0;
            while (cursor.next()) {
                count++;
                revision = cursor.revisionAfter(revision);
            }
            if (count != candidate.frames()) {
                trouble = "a record has " + count + " frames instead of " + candidate.frames();
                return false;
            }
        } catch (CorruptionException e) {
            trouble = e.reason();
            return false;
        }
        lastRevision = revision;
        header = candidate;
        recordOffset = offset;
        payload = frames;
        offset += candidate.length();
        return true;
    }

    /** Returns the header of the next record without reading its frames, or null if there is no valid one. */
    public @Nullable RecordHeader peek() throws IOException {
        return fill(RecordHeader.BYTES) ? RecordHeader.read(window, offset - windowStart, segment.id(), offset) : null;
    }

    /** Drops the frames of the current record if the window has grown for them. */
    void shrink() {
        if (window.capacity() > WINDOW_BYTES) {
            window = allocate(WINDOW_BYTES).limit(0);
            windowStart = offset;
            payload = window.slice();
        }
    }

    /** Makes {@code bytes} bytes from {@link #offset} available in the window. Returns false if the file has fewer. */
    private boolean fill(int bytes) throws IOException {
        int have = windowStart + window.limit() - offset;
        if (have >= bytes) {
            return true;
        }
        if (bytes > limit - offset) {
            return false;
        }
        if (bytes > window.capacity()) {
            window = allocate(bytes);
        }
        window.clear();
        windowStart = offset;
        if (unreadableAhead) {
            window.limit(bytes);
        } else if (ahead) {
            segment.file().readAhead(offset + (long) window.capacity(), WINDOW_BYTES);
        }
        int read;
        try {
            read = segment.read(window, offset);
        } catch (CorruptionException e) {
            if (unreadableAhead) {
                throw e;
            }
            unreadableAhead = true;
            read = segment.read(window.clear().limit(bytes), offset);
        }
        window.limit(read).position(0);
        return read >= bytes;
    }

    /** Returns the header of the current record. */
    public RecordHeader header() {
        if (header == null) {
            throw new IllegalStateException("next() has not returned true yet");
        }
        return header;
    }

    /**
     * Returns the frames of the current record with their salted checksums, from index 0 to the limit. Valid until the
     * next move.
     */
    public ByteBuffer payload() {
        return payload;
    }

    /** Returns the revision after the current record. */
    public long lastRevision() {
        return lastRevision;
    }

    /** Returns the offset of the current record. */
    public int recordOffset() {
        return recordOffset;
    }

    /** Returns the offset at which the next record starts or should start. */
    public int offset() {
        return offset;
    }

    /** True if the last record was the segment's seal. */
    public boolean sealed() {
        return header != null && header.type() == RecordType.SEAL;
    }

    /** Returns the reason why {@link #next} returned false. */
    public String trouble() {
        return trouble;
    }

    /**
     * Returns the offset up to which the segment was on the device when the store was last idle or closed, from the
     * mark in its last bytes; 0 if there is no mark.
     */
    public int markedEnd() throws IOException {
        int at = limit - RecordHeader.BYTES;
        ByteBuffer bytes = allocate(RecordHeader.BYTES);
        if (at < offset || segment.read(bytes, at) < RecordHeader.BYTES) {
            return 0;
        }
        RecordHeader mark = RecordHeader.read(bytes, 0, segment.id(), at);
        return mark == null ? 0 : mark.durableOffset();
    }

    /** True if there are only zeroes from {@link #offset} to the end of the file, or to the mark there. */
    public boolean onlyZeroesFollow() throws IOException {
        StoreFile file = segment.file();
        int end = markedEnd() == 0 ? limit : limit - RecordHeader.BYTES;
        ByteBuffer chunk =
                ByteBuffer.allocateDirect(WINDOW_BYTES); // The system writes into it, without a copy to the heap.
        ByteBuffer zeroes = ByteBuffer.allocateDirect(WINDOW_BYTES);
        for (long at = file.nextData(offset); at < end; at = file.nextData(at + chunk.limit())) {
            int read = segment.read(chunk.clear().limit((int) Math.min(WINDOW_BYTES, end - at)), at);
            if (read == 0) {
                return true;
            }
            if (chunk.flip().mismatch(zeroes.clear().limit(read)) >= 0) {
                return false;
            }
        }
        return true;
    }

    /**
     * Searches for valid record headers after the damaged position. Returns the largest offset that one of them
     * declares durable, or 0 if there is none. Computes a checksum only where the fields are plausible for this
     * segment, which is rare for bytes that are no header. Otherwise a tail of binary values would take seconds.
     */
    public int durabilityProvenBehind() throws IOException {
        int proven = 0;
        ByteBuffer chunk = allocate(WINDOW_BYTES);
        for (long start = offset; start < limit; start += WINDOW_BYTES - RecordHeader.BYTES) {
            int read = segment.read(chunk.clear(), start);
            for (int at = 0; at + RecordHeader.BYTES <= read; at++) {
                int place = (int) (start + at);
                int length = chunk.getInt(at + 4);
                int durable = chunk.getInt(at + 48);
                if (length < RecordHeader.BYTES || durable < FileHeader.BYTES || durable > place) {
                    continue;
                }
                RecordHeader later = RecordHeader.read(chunk, at, segment.id(), place);
                if (later != null) {
                    proven = Math.max(proven, later.durableOffset());
                }
            }
            if (read < WINDOW_BYTES) {
                break;
            }
        }
        return proven;
    }
}
