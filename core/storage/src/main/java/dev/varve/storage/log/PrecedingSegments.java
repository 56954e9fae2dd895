package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Finds the segments of a single node that precede the start of its replay without a gap. Others may be missing in
 * between, since a segment is dropped when no table points to it. Reads the first and the last record of each.
 */
record PrecedingSegments(SegmentSet segments) {

    /**
     * Returns where these segments begin; null if there are none.
     *
     * @param bytes no further segment is added once they have so many bytes
     * @param start the segment in which the replay starts
     */
    LogStart.@Nullable Earlier atMost(long bytes, Segment start) throws IOException {
        LogStart.Earlier begin = beginOf(start);
        Segment next = start;
        long found = 0;
        for (Segment segment : segments.ofLog().reversed()) {
            if (found >= bytes || segment.number() >= start.number()) {
                continue;
            }
            LogStart.Earlier earlier = successorId(segment) == next.id() ? beginOf(segment) : null;
            if (earlier == null) {
                break;
            }
            begin = earlier;
            next = segment;
            found += segment.file().size();
        }
        return begin;
    }

    /** Returns the first entry of a segment; null if the segment does not begin with one, or is damaged. */
    private static LogStart.@Nullable Earlier beginOf(Segment segment) throws IOException {
        RecordHeader header = header(segment, FileHeader.BYTES, ByteBuffer.allocate(RecordHeader.BYTES));
        return header == null || !header.type().isEntry()
                ? null
                : new LogStart.Earlier(
                        segment.id(),
                        FileHeader.BYTES,
                        new LogState(header.index() - 1, 0, header.firstRevision(), header.timeMicros()));
    }

    /** Returns the id that the seal of a segment names; 0 if there is no valid seal. */
    private static long successorId(Segment segment) throws IOException {
        int at = (int) segment.file().size() - LogWriter.SEAL_BYTES;
        ByteBuffer seal = ByteBuffer.allocate(LogWriter.SEAL_BYTES);
        RecordHeader header = at < FileHeader.BYTES ? null : header(segment, at, seal);
        if (header == null || header.type() != RecordType.SEAL || header.length() != LogWriter.SEAL_BYTES) {
            return 0;
        }
        ByteBuffer frames = seal.slice(RecordHeader.BYTES, LogWriter.SEAL_BYTES - RecordHeader.BYTES);
        try {
            FrameCursor cursor = FrameCursor.salted(frames, segment.id(), at + RecordHeader.BYTES);
            return cursor.next() && cursor.valueLength() == Long.BYTES
                    ? ByteBuffer.wrap(cursor.value())
                            .order(ByteOrder.LITTLE_ENDIAN)
                            .getLong()
                    : 0;
        } catch (CorruptionException e) {
            return 0;
        }
    }

    private static @Nullable RecordHeader header(Segment segment, int at, ByteBuffer bytes) throws IOException {
        try {
            return segment.read(bytes.order(ByteOrder.LITTLE_ENDIAN), at) < bytes.capacity()
                    ? null
                    : RecordHeader.read(bytes, 0, segment.id(), at);
        } catch (CorruptionException e) {
            return null;
        }
    }
}
