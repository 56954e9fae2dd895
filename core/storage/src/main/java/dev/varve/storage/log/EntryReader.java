package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.RecordHeader;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Reads single entries of the log by their index. Each method throws {@link IllegalArgumentException} if the log does
 * not have the entry. Thread-safe; takes no lock while it reads.
 */
final class EntryReader {

    private final SegmentSet segments;
    private final EntryIndex entries;

    EntryReader(SegmentSet segments, EntryIndex entries) {
        this.segments = segments;
        this.entries = entries;
    }

    /** Returns the {@link LogPosition} of an entry. */
    long position(long index) throws IOException {
        EntryIndex.Start start = entries.find(index);
        Segment segment = segments.get(LogPosition.segmentNumber(start.position()));
        int offset = LogPosition.offset(start.position());
        for (int skip = start.skip(); ; ) {
            RecordHeader header = header(segment, offset);
            if (header.type().isEntry() && skip-- == 0) {
                return LogPosition.of(segment.number(), offset);
            }
            offset += header.length();
        }
    }

    /** Returns the record header of an entry. */
    RecordHeader header(long index) throws IOException {
        long position = position(index);
        return header(segments.get(LogPosition.segmentNumber(position)), LogPosition.offset(position));
    }

    /**
     * Returns the entry with a client write, or the last of those before it: the last one whose first revision is not
     * higher. The first record of each segment says in which one it is.
     *
     * @param first a readable entry whose first revision is not higher
     * @param last the last entry to consider
     */
    long ofRevision(long revision, long first, long last) throws IOException {
        long low = first;
        long high = last;
        for (EntryIndex.Begin begin : entries.begins()) {
            if (begin.index() > low && begin.index() <= high) {
                if (header(begin.index()).firstRevision() <= revision) {
                    low = begin.index();
                } else {
                    high = begin.index() - 1;
                }
            }
        }
        while (low < high) {
            long middle = low + (high - low + 1) / 2;
            if (header(middle).firstRevision() <= revision) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        return low;
    }

    /** Returns a verified entry. The checksums of its frames are unsalted. */
    LogEntry entry(long index) throws IOException {
        long position = position(index);
        Segment segment = segments.get(LogPosition.segmentNumber(position));
        int offset = LogPosition.offset(position);
        LogScanner scanner =
                new LogScanner(segment, offset, header(segment, offset).length());
        if (!scanner.next()) {
            throw new CorruptionException(segment.name().toString(), offset, scanner.trouble());
        }
        RecordHeader header = scanner.header();
        ByteBuffer frames = scanner.payload(); // No further record is read into this window.
        LogWriter.salt(frames, 0, frames.limit(), segment.id(), offset + RecordHeader.BYTES);
        return new LogEntry(
                header.type(), header.index(), header.term(), header.timeMicros(), header.firstRevision(), frames);
    }

    private static RecordHeader header(Segment segment, int offset) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(RecordHeader.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        int read = segment.read(bytes, offset);
        RecordHeader header = read < RecordHeader.BYTES ? null : RecordHeader.read(bytes, 0, segment.id(), offset);
        if (header == null) {
            throw new CorruptionException(segment.name().toString(), offset, "there is no valid record header");
        }
        return header;
    }
}
