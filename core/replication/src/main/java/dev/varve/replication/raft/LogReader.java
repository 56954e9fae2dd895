package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.LogScanner;
import dev.varve.storage.log.Segment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/**
 * Reads the log sequentially, as Raft does for a follower that lags behind. One window of the file serves many entries.
 * Thread-safe.
 */
final class LogReader {

    private static final int WINDOW_BYTES = 256 << 10;

    /** The window of a scanner grows with its largest entry. A larger one is not kept. */
    private static final int KEPT_BYTES_MAX = 512 << 10;

    private final Log log;

    /** The scanner after the last entry that was read. A read of another position starts a new scanner. */
    @GuardedBy("this")
    private @Nullable LogScanner scanner;

    @GuardedBy("this")
    private int segmentNumber;

    LogReader(Log log) {
        this.log = log;
    }

    /**
     * Returns the entry with this index, or null if the log does not have it. A large entry is not read. It has a
     * {@link StandIn}.
     */
    synchronized com.alipay.sofa.jraft.entity.@Nullable LogEntry entry(long index) throws IOException {
        if (index < log.firstIndex() || index > log.lastIndex()) {
            return null;
        }
        long position = log.position(index);
        Segment segment = log.segments().get(LogPosition.segmentNumber(position));
        LogScanner at = scanner;
        scanner = null;
        boolean continues =
                at != null && segmentNumber == segment.number() && at.offset() == LogPosition.offset(position);
        if (at == null || !continues || isLarge(at.peek()) || !at.next()) {
            at = new LogScanner(segment, LogPosition.offset(position), WINDOW_BYTES);
            RecordHeader next = at.peek();
            if (next != null && isLarge(next) && next.index() == index) {
                return RaftEntries.standIn(next);
            } else if (!at.next()) {
                throw new CorruptionException(
                        segment.name().toString(),
                        LogPosition.offset(position),
                        "entry " + index + ": " + at.trouble());
            }
        }
        RecordHeader header = at.header();
        if (!header.type().isEntry() || header.index() != index) {
            throw new CorruptionException(
                    segment.name().toString(), LogPosition.offset(position), "this is not entry " + index);
        }
        ByteBuffer salted = at.payload();
        boolean kept = salted.limit() <= KEPT_BYTES_MAX;
        scanner = kept ? at : null;
        segmentNumber = segment.number();
        return RaftEntries.toRaft(new LogEntry(
                header.type(),
                index,
                header.term(),
                header.timeMicros(),
                header.firstRevision(),
                plain(salted, kept, segment.id(), LogPosition.offset(position) + RecordHeader.BYTES)));
    }

    private static boolean isLarge(@Nullable RecordHeader header) {
        return header != null
                && header.type() == RecordType.WRITES
                && RaftEntries.dataBytes(header) > LargeEntries.BYTES_MIN;
    }

    /**
     * Returns frames with unsalted checksums. The given frames are from a segment, and have been verified.
     *
     * @param kept false if the given frames may be changed
     */
    private static ByteBuffer plain(ByteBuffer salted, boolean kept, long segmentId, int base) {
        ByteBuffer frames = salted.duplicate().position(0);
        ByteBuffer copy =
                (kept ? ByteBuffer.allocate(salted.limit()).put(frames).flip() : frames).order(ByteOrder.LITTLE_ENDIAN);
        for (int at = 0; at < copy.limit(); at += (int) Frames.length(copy, at)) {
            copy.putInt(at, copy.getInt(at) ^ Checksum.salt(segmentId, base + at));
        }
        return copy;
    }
}
