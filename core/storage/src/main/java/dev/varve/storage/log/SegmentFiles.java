package dev.varve.storage.log;

import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.FileCache;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.file.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Creates the files of log segments, and deletes those that are not in use. Thread-safe. */
final class SegmentFiles {

    private static final Logger logger = LoggerFactory.getLogger(SegmentFiles.class);

    private final FileSystem files;
    private final Path directory;
    private final StoreId storeId;
    private final SegmentOpener opener;
    private volatile boolean reservesSpace = true;
    private volatile boolean allocatesQuickly;

    SegmentFiles(FileSystem files, Path directory, StoreId storeId, FileCache cache) {
        this.opener = new SegmentOpener(files, directory, storeId, cache);
        this.files = files;
        this.directory = directory;
        this.storeId = storeId;
    }

    /** False if the file system reserves nothing for a preallocated file. */
    boolean reservesSpace() {
        return reservesSpace;
    }

    /** True if the last file got its space without being filled with zeroes. False before the first file. */
    boolean allocatesQuickly() {
        return allocatesQuickly;
    }

    /**
     * Creates a file with allocated space and a header. File and name are on disk when this returns.
     *
     * @throws dev.varve.storage.io.IoErrors.DiskFullException if there is no space for it; then no file is left
     */
    SegmentAllocator.Fresh create(long id, int bytes) throws IOException {
        StoreFile file = opener.create(new FileName(FileKind.LOG, id));
        try {
            file.preallocate(bytes);
            reservesSpace = file.hasBlocks();
            allocatesQuickly = file.nextData(0) == Long.MAX_VALUE;
            file.write(new FileHeader(FileKind.LOG, storeId, id, bytes).encode(), 0);
            file.sync();
            files.syncDirectory(directory);
            return new SegmentAllocator.Fresh(id, file, bytes);
        } catch (IOException | RuntimeException | Error e) {
            close(file);
            delete(id);
            throw e;
        }
    }

    /** Deletes a file. A failure is logged: the file is deleted when the store is reopened. */
    void delete(long id) {
        try {
            files.delete(path(id));
        } catch (IOException e) {
            logger.warn("cannot remove {}, which is not in use: {}", path(id), e.getMessage());
        }
    }

    /** Closes a file that is not in use. A failure is logged. */
    static void close(StoreFile file) {
        try {
            file.close();
        } catch (IOException e) {
            logger.warn("cannot close a log segment that is not in use: {}", e.getMessage());
        }
    }

    private Path path(long id) {
        return directory.resolve(new FileName(FileKind.LOG, id).toString());
    }
}
