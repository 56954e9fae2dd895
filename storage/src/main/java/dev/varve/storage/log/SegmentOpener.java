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
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Opens the files of segments, and reads only their headers. A damaged or missing file is replaced by a
 * {@link DamagedFile}. A file whose header the device cannot read is used as it is. All headers are requested from the
 * system before the first one is awaited, since a large store has hundreds of segments.
 */
record SegmentOpener(FileSystem files, Path directory, StoreId storeId) {

    private static final Logger logger = LoggerFactory.getLogger(SegmentOpener.class);

    /** An opened file, and the size to which it was preallocated. */
    record Opened(long id, StoreFile file, int preallocatedBytes) {}

    /** A file to open. A shorter file is damaged. */
    private record Wanted(FileName name, long sizeBytes) {}

    /** A file, and the part of its header that has been read. */
    private record Found(StoreFile file, ByteBuffer header) {}

    /** Opens segments of the log: all of them, or none if one fails. */
    List<Opened> log(List<Long> ids) throws IOException {
        return open(ids.stream()
                .map(id -> new Wanted(new FileName(FileKind.LOG, id), 0))
                .toList());
    }

    /**
     * Opens value segments: all of them, or none if one fails. A file that is shorter than the manifest says is
     * damaged.
     */
    List<Opened> values(List<ValueSegmentInfo> infos) throws IOException {
        return open(infos.stream()
                .map(info -> new Wanted(new FileName(FileKind.VALUES, info.id()), info.sizeBytes()))
                .toList());
    }

    /** Logs the damage of a segment that the store needs. A kill can leave an unused one without its header. */
    static void reportDamage(StoreFile file) {
        if (file instanceof DamagedFile(StoreFile found, CorruptionException damage)) {
            logger.error(
                    "a segment is {}, so its contents cannot be read: {}",
                    found == null ? "missing" : "damaged",
                    damage.getMessage());
        }
    }

    private List<Opened> open(List<Wanted> wanted) throws IOException {
        List<Found> found = new ArrayList<>();
        try {
            for (Wanted segment : wanted) {
                StoreFile file = find(segment.name);
                ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
                found.add(new Found(file, header));
                if (!(file instanceof DamagedFile) && !file.readResident(header, 0)) {
                    file.readAhead(0, FileHeader.BYTES);
                }
            }
            List<Opened> opened = new ArrayList<>();
            for (int i = 0; i < wanted.size(); i++) {
                opened.add(check(wanted.get(i), found.get(i)));
            }
            return opened;
        } catch (IOException | RuntimeException | Error e) {
            found.forEach(each -> close(each.file, e));
            throw e;
        }
    }

    private static void close(StoreFile file, Throwable failure) {
        try {
            file.close();
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
    }

    private StoreFile find(FileName name) throws IOException {
        Path path = directory.resolve(name.toString());
        try {
            return name.kind() == FileKind.LOG ? files.open(path) : files.openForRead(path);
        } catch (NoSuchFileException e) {
            return new DamagedFile(null, new CorruptionException(name.toString(), 0, "the file is missing"));
        }
    }

    private static void read(FileName name, Found found) throws IOException {
        try {
            found.file.read(found.header, 0);
        } catch (IOException e) {
            throw CorruptionException.unreadable(name.toString(), 0, e);
        }
    }

    private Opened check(Wanted segment, Found found) throws IOException {
        FileName name = segment.name;
        StoreFile file = found.file;
        if (file instanceof DamagedFile) {
            return new Opened(name.id(), file, FileHeader.BYTES);
        }
        try {
            if (found.header.position() == 0) {
                read(name, found);
            }
            long preallocated =
                    FileHeader.check(found.header.flip(), name, storeId).preallocatedBytes();
            if (segment.sizeBytes > 0 && file.size() < segment.sizeBytes) {
                throw new CorruptionException(
                        name.toString(), file.size(), "the file should have " + segment.sizeBytes + " bytes");
            }
            return new Opened(name.id(), file, (int) preallocated);
        } catch (CorruptionException e) {
            if (e.isUnreadable()) { // The device may be able to read it later. The checksum of
                // each frame proves that it belongs here.
                logger.error("the header of a segment cannot be read, its contents are still used: {}", e.getMessage());
                return new Opened(name.id(), file, (int) file.size());
            }
            return new Opened(name.id(), new DamagedFile(file, e), FileHeader.BYTES);
        }
    }
}
