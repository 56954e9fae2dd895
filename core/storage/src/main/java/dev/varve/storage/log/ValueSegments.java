package dev.varve.storage.log;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.BufferPool;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The value segments of a store: files of frames that were moved out of the log or out of older value segments, in the
 * order of their keys. They are in the same {@link SegmentSet} as the log's segments, so that an index entry can point
 * to either. Otherwise they are not part of the log: nothing is replayed from them. Thread-safe.
 */
public final class ValueSegments {

    private static final Logger logger = LoggerFactory.getLogger(ValueSegments.class);
    static final int BUFFER_BYTES = 1 << 20;

    private final FileSystem files;
    private final Path directory;
    private final StoreId storeId;
    private final LongSupplier ids;
    private final IntSupplier segmentBytes;
    private final Codec codec;
    private final SegmentSet segments;
    private final BufferPool buffers;
    private final FileDeleter deleter;

    /** Creates the value segments of a store that is alone. */
    public ValueSegments(
            FileSystem files,
            Path directory,
            StoreId storeId,
            LongSupplier ids,
            int segmentBytes,
            Codec codec,
            SegmentSet segments) {
        this(
                files,
                directory,
                storeId,
                ids,
                () -> segmentBytes,
                codec,
                segments,
                new BufferPool(BUFFER_BYTES),
                files::delete);
    }

    /**
     * @param ids returns the id of a new file
     * @param segmentBytes returns the size at which a new segment is complete
     * @param codec compresses uncompressed values
     * @param segments receives the segments
     * @param buffers lends the write buffers
     * @param deleter deletes the segments that are removed
     */
    public ValueSegments(
            FileSystem files,
            Path directory,
            StoreId storeId,
            LongSupplier ids,
            IntSupplier segmentBytes,
            Codec codec,
            SegmentSet segments,
            BufferPool buffers,
            FileDeleter deleter) {
        this.deleter = deleter;
        this.buffers = buffers;
        this.files = files;
        this.directory = directory;
        this.storeId = storeId;
        this.ids = ids;
        this.segmentBytes = segmentBytes;
        this.codec = codec;
        this.segments = segments;
    }

    /** Opens the value segments that the manifest names. */
    public void open(List<ValueSegmentInfo> known) throws IOException {
        List<SegmentOpener.Opened> opened = opener().values(known);
        for (int i = 0; i < known.size(); i++) {
            SegmentOpener.reportDamage(opened.get(i).file());
            segments.addValues(opened.get(i).id(), opened.get(i).file())
                    .finish((int) known.get(i).sizeBytes());
        }
    }

    /** Creates a segment. It belongs to the store once the manifest names it. */
    ValueSegmentWriter create(boolean thorough) throws IOException {
        long id = ids.getAsLong();
        StoreFile file = opener().create(new FileName(FileKind.VALUES, id));
        Segment segment = segments.addValues(id, file);
        try {
            return new ValueSegmentWriter(segment, storeId, codec, thorough, segments.compressedBytesMax(), buffers);
        } catch (IOException | RuntimeException | Error e) {
            remove(segment);
            throw e;
        }
    }

    /** Starts a run of new segments. */
    public ValueRunWriter newRun() {
        return new ValueRunWriter(this, segmentBytes.getAsInt(), false);
    }

    /** Like {@link #newRun}, for values that are {@linkplain Codec#compressThoroughly compressed thoroughly}. */
    public ValueRunWriter newThoroughRun() {
        return new ValueRunWriter(this, segmentBytes.getAsInt(), true);
    }

    /** Removes a segment, which the manifest does not name and nothing reads, and deletes its file. */
    public void remove(Segment segment) {
        segments.remove(segment);
        Path path = path(segment.id());
        try {
            segment.close();
        } catch (IOException e) {
            logger.warn("cannot close {}, which is no longer needed: {}", path, e.getMessage());
        }
        try {
            deleter.delete(path);
        } catch (IOException e) {
            logger.warn("cannot remove {}, which is no longer needed: {}", path, e.getMessage());
        }
    }

    private SegmentOpener opener() {
        return new SegmentOpener(files, directory, storeId, segments.fileCache());
    }

    private Path path(long id) {
        return directory.resolve(new FileName(FileKind.VALUES, id).toString());
    }
}
