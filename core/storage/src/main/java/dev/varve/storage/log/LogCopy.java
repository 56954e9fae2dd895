package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;

/**
 * Writes the end of the log for a copy of its store: the last segment up to a given position, with its own seal, and
 * the empty segment that the seal names. So the copy never appends to a file that it shares with the store, and vice
 * versa. Everything is on the device afterwards, except the file names.
 */
public final class LogCopy {

    private static final int COPY_BYTES = 1 << 20;

    private LogCopy() {}

    /**
     * Writes the two segments.
     *
     * @param directory the directory of the copy
     * @param last the segment in which the log ends
     * @param end the end of the log in it, at the start of a record or after the last one; everything before it is on
     *     the device
     * @param state the state of the log there
     * @param successor id of the empty segment
     */
    public static void writeEnd(
            FileSystem files, Path directory, StoreId storeId, Segment last, int end, LogState state, long successor)
            throws IOException {
        if (end > last.end()) {
            throw new IllegalArgumentException(last.name() + " ends at " + last.end() + ", before " + end);
        }
        try (StoreFile copy = files.create(directory.resolve(last.name().toString()))) {
            copy(last.file(), copy, end, last.name());
            ByteBuffer seal = ByteBuffer.allocate(LogWriter.SEAL_BYTES).order(ByteOrder.LITTLE_ENDIAN);
            RecordHeader header = new RecordHeader(
                    LogWriter.SEAL_BYTES,
                    0,
                    RecordType.SEAL,
                    state.lastIndex(),
                    state.lastTerm(),
                    state.timeMicros(),
                    state.nextRevision(),
                    end,
                    1);
            LogWriter.encode(seal, header, LogWriter.sealFrame(successor), last.id(), end);
            copy.write(seal.flip(), end);
            copy.sync();
        }
        writeEmpty(files, directory, storeId, successor);
    }

    /** Writes an empty segment, in which a log starts. It is on the device when this returns, except its name. */
    public static void writeEmpty(FileSystem files, Path directory, StoreId storeId, long successor)
            throws IOException {
        int capacity =
                FileHeader.BYTES + LogWriter.SEAL_BYTES; // No room for records: the log continues in another segment.
        FileName name = new FileName(FileKind.LOG, successor);
        try (StoreFile empty = files.create(directory.resolve(name.toString()))) {
            empty.preallocate(capacity);
            empty.write(new FileHeader(FileKind.LOG, storeId, successor, capacity).encode(), 0);
            empty.sync();
        }
    }

    /** Returns whether a segment is sealed and truncated, so that it never changes again. */
    public static boolean endsWithSeal(StoreFile segment, long id) throws IOException {
        long at = segment.size() - LogWriter.SEAL_BYTES;
        ByteBuffer bytes = ByteBuffer.allocate(RecordHeader.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        if (at < FileHeader.BYTES || segment.read(bytes, at) < RecordHeader.BYTES) {
            return false;
        }
        RecordHeader last = RecordHeader.read(bytes, 0, id, (int) at);
        return last != null && last.type() == RecordType.SEAL;
    }

    /**
     * Copies the first bytes of a file.
     *
     * @throws CorruptionException if it has fewer
     */
    public static void copy(StoreFile source, StoreFile target, long bytes, FileName name) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocateDirect((int) Math.min(COPY_BYTES, Math.max(1, bytes)));
        for (long at = 0; at < bytes; at += chunk.limit()) {
            chunk.clear().limit((int) Math.min(chunk.capacity(), bytes - at));
            if (source.read(chunk, at) < chunk.limit()) {
                throw new CorruptionException(name.toString(), at, "the file is shorter than expected");
            }
            target.write(chunk.flip(), at);
        }
    }
}
