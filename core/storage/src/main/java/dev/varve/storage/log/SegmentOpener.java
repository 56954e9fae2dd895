package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates and opens the files of segments, as files of a {@link FileCache}. Reads only their headers. A damaged or
 * missing file is replaced by a {@link DamagedFile}. A file whose header the device cannot read is used as it is.
 *
 * <p>Only the newest segments are opened with the store, and all their headers are requested from the system before the
 * first one is awaited. Of the others only the size is checked. Their headers are checked at their first use.
 */
record SegmentOpener(FileSystem files, Path directory, StoreId storeId, FileCache cache) {

    private static final Logger logger = LoggerFactory.getLogger(SegmentOpener.class);

    /** This many value segments are opened at once, and as many log segments before the start of the replay. */
    static final int NEWEST = 128;

    /**
     * The file of a segment.
     *
     * @param capacity the size to which it was preallocated; its present size if it is deferred
     * @param isDeferred true if it is opened at its first use
     */
    record Opened(long id, StoreFile file, int capacity, boolean isDeferred) {
        Opened(long id, StoreFile file, int capacity) {
            this(id, file, capacity, false);
        }
    }

    /** A file to open. A shorter file is damaged. */
    private record Wanted(FileName name, long sizeBytes) {}

    /** A file, and the part of its header that has been read. */
    private record Found(StoreFile file, ByteBuffer header) {}

    /** Creates a file, which stays open until its segment is complete. */
    StoreFile create(FileName name) throws IOException {
        return cache.adoptPinned(files.create(path(name)), reopener(name));
    }

    /**
     * Opens segments of the log: all of them, or none if one fails.
     *
     * @param startId the segment in which the replay starts. The segments before it are complete
     */
    List<Opened> log(List<Long> ids, long startId) throws IOException {
        return open(
                ids.stream()
                        .map(id -> new Wanted(new FileName(FileKind.LOG, id), 0))
                        .toList(),
                ids.indexOf(startId) - NEWEST);
    }

    /**
     * Opens value segments: all of them, or none if one fails. A file that is shorter than the manifest says is
     * damaged.
     */
    List<Opened> values(List<ValueSegmentInfo> infos) throws IOException {
        return open(
                infos.stream()
                        .map(info -> new Wanted(new FileName(FileKind.VALUES, info.id()), info.sizeBytes()))
                        .toList(),
                infos.size() - NEWEST);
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

    private List<Opened> open(List<Wanted> wanted, int deferredCount) throws IOException {
        List<Opened> opened = new ArrayList<>();
        for (Wanted segment : wanted.subList(0, Math.max(0, deferredCount))) {
            opened.add(defer(segment));
        }
        opened.addAll(openNow(wanted.subList(opened.size(), wanted.size())));
        return opened;
    }

    /** Takes no descriptor. */
    private Opened defer(Wanted segment) throws IOException {
        FileName name = segment.name;
        long size;
        try {
            size = files.sizeBytes(path(name));
            requireSize(name, size, Math.max(FileHeader.BYTES, segment.sizeBytes));
        } catch (NoSuchFileException e) {
            return new Opened(name.id(), missing(name), FileHeader.BYTES);
        } catch (CorruptionException e) {
            return new Opened(name.id(), new DamagedFile(null, e), FileHeader.BYTES);
        }
        AtomicBoolean checked = new AtomicBoolean();
        StoreFile deferred = cache.lazy(() -> {
            StoreFile file = reopener(name).open();
            try {
                StoreFile used = checked.get()
                        ? file
                        : check(segment, new Found(file, ByteBuffer.allocate(FileHeader.BYTES)))
                                .file();
                checked.set(!(used instanceof DamagedFile));
                return used;
            } catch (IOException | RuntimeException | Error e) {
                close(file, e);
                throw e;
            }
        });
        return new Opened(name.id(), deferred, (int) size, true);
    }

    private List<Opened> openNow(List<Wanted> wanted) throws IOException {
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
        try {
            return cache.adopt(open(name), reopener(name));
        } catch (NoSuchFileException e) {
            return missing(name);
        }
    }

    private FileCache.Opener reopener(FileName name) {
        return CorruptionException.reporting(name, () -> open(name));
    }

    private StoreFile open(FileName name) throws IOException {
        return name.kind() == FileKind.LOG ? files.open(path(name)) : files.openForRead(path(name));
    }

    private Path path(FileName name) {
        return directory.resolve(name.toString());
    }

    private static StoreFile missing(FileName name) {
        return new DamagedFile(null, CorruptionException.missing(name));
    }

    private static void requireSize(FileName name, long size, long leastBytes) throws CorruptionException {
        if (size < leastBytes) {
            throw new CorruptionException(name.toString(), size, "the file should have " + leastBytes + " bytes");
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
            if (segment.sizeBytes > 0) {
                requireSize(name, file.size(), segment.sizeBytes);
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
