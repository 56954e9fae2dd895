package dev.varve.storage.versions;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.LogScanner;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The entries that the {@link Applier} postpones until a large write is committed or void: its {@linkplain WriteParts
 * parts}, and the configurations between them. The frames of the parts stay in the log, and take no memory. Guarded by
 * the applier's lock.
 */
final class OpenWrite {

    /**
     * A postponed entry.
     *
     * @param configuration the payload of a configuration; null for a part
     */
    record Entry(
            EntryHead head,
            long position,
            int payloadBytes,
            @Nullable ByteBuffer configuration) {}

    private final SegmentSet segments;
    private final List<Entry> entries = new ArrayList<>();
    private int parts;

    /** The last postponed entry, or 0 if there is none. Read without the lock. */
    private volatile long lastIndex;

    OpenWrite(SegmentSet segments) {
        this.segments = segments;
    }

    long lastIndex() {
        return lastIndex;
    }

    int parts() {
        return parts;
    }

    List<Entry> entries() {
        return entries;
    }

    /** Postpones an entry if it begins a write, or continues the open one. Returns whether it did. */
    boolean add(EntryHead entry, long position, ByteBuffer payload) {
        ByteBuffer configuration = null;
        if (entry.type() == RecordType.WRITES && WriteParts.numberOf(payload) == parts) {
            parts++;
        } else if (entry.type() == RecordType.CONFIGURATION
                && parts > 0
                && entry.term() == entries.getFirst().head.term()) { // A new leader begins with a configuration.
            configuration = ByteBuffer.allocate(payload.limit()).put(0, payload, 0, payload.limit());
        } else {
            return false;
        }
        entries.add(new Entry(entry, position, payload.limit(), configuration));
        lastIndex = entry.index();
        return true;
    }

    /** Returns the segment that has an entry. */
    Segment segment(Entry entry) {
        return segments.get(LogPosition.segmentNumber(entry.position));
    }

    /** Waits for the memory in which a part is read. */
    Account awaitMemory(Entry part) throws IOException {
        return segments.awaitMemory(Allocator.sizeOf(RecordHeader.BYTES + part.payloadBytes));
    }

    /** Reads and verifies the frames of a part. Their checksums are salted. */
    ByteBuffer read(Entry part) throws IOException {
        int offset = LogPosition.offset(part.position);
        LogScanner scanner = new LogScanner(segment(part), offset, RecordHeader.BYTES + part.payloadBytes);
        if (!scanner.next()) {
            throw new CorruptionException(segment(part).name().toString(), offset, scanner.trouble());
        }
        return scanner.payload();
    }

    void clear() {
        entries.clear();
        parts = 0;
        lastIndex = 0;
    }
}
