package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.LongConsumer;

/** Reads whole segments and verifies every checksum. Thread-safe. */
public final class SegmentVerifier {

    private final StoreId storeId;
    private final SegmentSet segments;
    private final LongConsumer progress;

    /**
     * @param segments provides the memory for large values
     * @param progress receives the number of newly verified bytes, about every MiB; may block to slow the reader, and
     *     may throw to end it
     */
    public SegmentVerifier(StoreId storeId, SegmentSet segments, LongConsumer progress) {
        this.segments = segments;
        this.storeId = storeId;
        this.progress = progress;
    }

    /**
     * Verifies everything that is known to be on the device.
     *
     * @throws CorruptionException at the first damage; nothing after it is read
     */
    public void verify(Segment segment) throws IOException {
        ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
        int durable = segment.durableEnd();
        segment.read(header, 0);
        FileHeader.check(header.flip(), segment.name(), storeId);
        if (segment.isLog()) {
            verifyRecords(segment, durable);
        } else {
            verifyValues(segment);
        }
    }

    private void verifyRecords(Segment segment, int durable) throws IOException {
        LogScanner scanner = new LogScanner(segment, FileHeader.BYTES);
        int reported = 0;
        while (scanner.offset() < durable && verifyNext(scanner)) {
            reported = report(reported, scanner.offset());
        }
        progress.accept(scanner.offset() - reported);
        // A segment before the position at which replay started counts as durable to the end of its file. It may be
        // empty.
        boolean ended = scanner.offset() >= durable
                || scanner.sealed()
                || (durable == segment.file().size() && scanner.onlyZeroesFollow());
        if (!ended) {
            throw new CorruptionException(segment.name().toString(), scanner.offset(), scanner.trouble());
        }
    }

    private void verifyValues(Segment segment) throws IOException {
        if (segment.file().size() != segment.end()) {
            throw new CorruptionException(
                    segment.name().toString(),
                    segment.file().size(),
                    "the file should have " + segment.end() + " bytes");
        }
        ValueSegmentScanner scanner = new ValueSegmentScanner(segment.file(), segment.name());
        int reported = 0;
        while (verifyNext(scanner)) {
            reported = report(reported, (int) scanner.offset());
        }
        progress.accept(scanner.offset() - reported);
    }

    private boolean verifyNext(LogScanner records) throws IOException {
        RecordHeader next = records.sealed() ? null : records.peek();
        try (var _ = segments.awaitMemory(next == null ? 0 : Allocator.sizeOf(next.length()))) {
            boolean found = records.next();
            records.shrink();
            return found;
        }
    }

    private boolean verifyNext(ValueSegmentScanner values) throws IOException {
        try (var _ = segments.awaitMemory(Allocator.sizeOf(values.bytesAhead()))) {
            boolean found = values.next();
            if (found && values.frame().codec() != Frames.NO_CODEC) {
                values.frame().originalValue();
            }
            values.shrink();
            return found;
        }
    }

    private int report(int reported, int offset) {
        if (offset - reported < 1 << 20) {
            return reported;
        }
        progress.accept(offset - reported);
        return offset;
    }
}
