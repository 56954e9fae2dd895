package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Follows the log from record to record and from segment to segment. Checks that each entry follows the previous one,
 * and adds its position to an index. Not thread-safe.
 */
final class LogWalk {

    private final int group;
    private final SegmentSet segments;
    private final EntryIndex entries;
    private LogState state;
    private long lowestKept = Long.MAX_VALUE;

    /**
     * @param group the Raft group to which all records must belong
     * @param entries receives the positions of the entries
     * @param before the state of the log before the first record
     */
    LogWalk(int group, SegmentSet segments, EntryIndex entries, LogState before) {
        this.group = group;
        this.segments = segments;
        this.entries = entries;
        this.state = before;
    }

    /** Returns the state of the log after the last record. */
    LogState state() {
        return state;
    }

    /** Returns the lowest index after which a record has truncated the log, or {@link Long#MAX_VALUE} if none has. */
    long lowestKept() {
        return lowestKept;
    }

    /**
     * Adds the scanner's current record.
     *
     * @throws CorruptionException if it does not follow the previous one
     */
    void accept(Segment segment, LogScanner scanner) throws IOException {
        RecordHeader header = scanner.header();
        if (header.group() != group) {
            throw new UnsupportedVersionException(segment.name() + " needs a newer Varve: the record at offset "
                    + scanner.recordOffset() + " belongs to Raft group " + header.group());
        }
        if (header.type().isEntry()) {
            checkFollows(segment, scanner, header);
            entries.add(header.index(), LogPosition.of(segment.number(), scanner.recordOffset()));
            long next = scanner.lastRevision() + 1;
            state = new LogState(header.index(), header.term(), next, header.timeMicros());
        } else if (header.type() == RecordType.TRUNCATION || header.type() == RecordType.RESET) {
            long kept = header.type() == RecordType.RESET ? 0 : header.index();
            entries.truncateSuffix(kept);
            lowestKept = Math.min(lowestKept, kept);
            state = new LogState(header.index(), header.term(), header.firstRevision(), header.timeMicros());
        }
    }

    private void checkFollows(Segment segment, LogScanner scanner, RecordHeader header) throws CorruptionException {
        boolean revisionFits = header.firstRevision() == state.nextRevision();
        if (header.index() != state.lastIndex() + 1 || !revisionFits) {
            throw new CorruptionException(
                    segment.name().toString(),
                    scanner.recordOffset(),
                    "found entry " + header.index() + " with revision " + header.firstRevision() + " instead of entry "
                            + (state.lastIndex() + 1) + " with revision " + state.nextRevision());
        }
    }

    /** Returns the segment that the seal, the scanner's current record, names. */
    Segment successor(Segment segment, LogScanner scanner) throws IOException {
        FrameCursor cursor = FrameCursor.trusted(scanner.payload());
        if (!cursor.next() || cursor.valueLength() != Long.BYTES) {
            throw new CorruptionException(
                    segment.name().toString(), scanner.recordOffset(), "the seal does not name a successor");
        }
        long id = ByteBuffer.wrap(cursor.value()).order(ByteOrder.LITTLE_ENDIAN).getLong();
        Segment successor = segments.find(id);
        if (successor == null) {
            throw new CorruptionException(
                    segment.name().toString(),
                    scanner.recordOffset(),
                    "the log continues in " + new FileName(FileKind.LOG, id) + ", which is missing");
        }
        return successor;
    }
}
