package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/** A segment that never grows again: a sealed segment of the log, or a value segment. */
public final class CompleteSegment {

    private CompleteSegment() {}

    /**
     * Reads a whole file and verifies every checksum.
     *
     * @param name name of a log segment or a value segment
     * @throws CorruptionException if the file is damaged, incomplete, or not part of this store
     */
    public static void verify(FileSystem files, Path directory, StoreId storeId, FileName name) throws IOException {
        try (StoreFile file = files.openForRead(directory.resolve(name.toString()))) {
            ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
            file.read(header, 0);
            FileHeader.check(header.flip(), name, storeId);
            if (name.kind() == FileKind.LOG) {
                verifyRecords(file, name);
            } else {
                ValueSegmentScanner values = new ValueSegmentScanner(file, name);
                while (values.next()) {
                    values.frame().originalValue();
                }
            }
        }
    }

    /** Returns a segment from which values can be read. The caller closes the file. */
    public static Segment of(FileName name, StoreFile file) throws IOException {
        Segment segment = new Segment(name.kind(), 0, name.id(), file, (int) file.size());
        segment.finish(segment.capacity());
        return segment;
    }

    private static void verifyRecords(StoreFile file, FileName name) throws IOException {
        Segment segment = new Segment(FileKind.LOG, 0, name.id(), file, (int) file.size());
        LogScanner records = new LogScanner(segment, FileHeader.BYTES);
        while (records.next()) {
            // next() verifies the whole record.
        }
        if (!records.sealed()) {
            throw new CorruptionException(name.toString(), records.offset(), records.trouble());
        }
    }
}
