package dev.varve.storage.files;

import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogCopy;
import dev.varve.storage.log.VoteFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.manifest.ReplayStart;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches a checkpoint of another member into a directory beside the store's files, and then replaces the store by it.
 *
 * <p>Each file is written in a directory for partial files. It moves beside the complete files once it is whole,
 * verified by its checksums, and on the device. So a complete file is never fetched again, even if the checkpoint is
 * fetched later or from another member. A partial file is continued.
 *
 * <p>The store does not change before {@link #install}, which publishes one manifest. So after a crash at any time, the
 * directory holds either the old store or the new one.
 *
 * <p>Used by one thread at a time.
 */
public final class IncomingState implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(IncomingState.class);

    /** Bytes that are written between two syncs, so that each keeps the disk busy for a moment only. */
    private static final int SYNC_BYTES = 4 << 20;

    private static final int PIECE_BYTES = 1 << 20;
    private static final String PARTIAL = "partial";

    private final FileSystem files;
    private final Path data;
    private final Path directory;
    private final Path partial;
    private final ShippedState contents;
    private @Nullable StoreFile open;
    private @Nullable ShippedFile openFile;
    private long end;
    private long syncedEnd;

    /**
     * Starts a fetch, or continues an earlier one. Removes files of an earlier fetch that this checkpoint does not
     * need.
     *
     * @param data the store's directory
     */
    public IncomingState(FileSystem files, Path data, ShippedState contents) throws IOException {
        this.files = files;
        this.data = data;
        this.directory = data.resolve(FileName.INCOMING);
        this.partial = directory.resolve(PARTIAL);
        this.contents = contents;
        files.createDirectories(partial);
        Set<String> wanted = new HashSet<>();
        contents.files().forEach(file -> wanted.add(file.name().toString()));
        for (Path path : List.of(directory, partial)) {
            for (String name : files.list(path)) {
                if (!wanted.contains(name) && !name.equals(PARTIAL)) {
                    files.delete(path.resolve(name));
                }
            }
        }
    }

    /** True if a store's directory has files of an unfinished fetch. */
    public static boolean isIn(FileSystem files, Path data) throws IOException {
        return files.exists(data.resolve(FileName.INCOMING));
    }

    /** Removes the files of an unfinished fetch. */
    public static void remove(FileSystem files, Path data) throws IOException {
        Path directory = data.resolve(FileName.INCOMING);
        for (Path path : List.of(directory.resolve(PARTIAL), directory)) {
            if (files.exists(path)) {
                for (String name : files.list(path)) {
                    files.delete(path.resolve(name));
                }
                files.delete(path);
            }
        }
    }

    private Path path(ShippedFile file) {
        return directory.resolve(file.name().toString());
    }

    private Path partialPath(ShippedFile file) {
        return partial.resolve(file.name().toString());
    }

    /** Returns the contents of the checkpoint. */
    public ShippedState contents() {
        return contents;
    }

    /** True if a file need not be fetched: it was fetched before, or the store itself has an undamaged copy. */
    public boolean has(ShippedFile file) throws IOException {
        return files.exists(path(file)) || takeOwn(file);
    }

    private boolean takeOwn(ShippedFile file) throws IOException {
        Path own = data.resolve(file.name().toString());
        if (!files.exists(own)) {
            return false;
        }
        try {
            ShippedState.verify(files, data, contents.state(), file.name());
        } catch (CorruptionException e) {
            logger.warn("{} is fetched again, since the store's own copy is damaged: {}", file.name(), e.getMessage());
            return false;
        }
        link(own, path(file));
        files.syncDirectory(directory);
        return true;
    }

    /** Starts to write a file, or continues it. Returns the number of its bytes that are present. */
    public long begin(ShippedFile file) throws IOException {
        if (!file.equals(openFile)) {
            close();
            Path path = partialPath(file);
            StoreFile opened = files.exists(path) ? files.open(path) : files.create(path);
            open = opened;
            if (opened.size() > file.sizeBytes()) {
                opened.truncate(0);
            }
            end = opened.size();
            syncedEnd = 0;
            writeAgain(opened, end);
            openFile = file;
        }
        return end;
    }

    /**
     * Rewrites the bytes of an earlier attempt, so that the next sync covers them. If that attempt ended with a failed
     * sync, the page cache has these bytes and counts them as clean, but the device may lack them.
     */
    private static void writeAgain(StoreFile file, long end) throws IOException {
        ByteBuffer piece = ByteBuffer.allocate((int) Math.min(end, PIECE_BYTES));
        for (long at = 0; at < end; at += piece.limit()) {
            piece.clear().limit((int) Math.min(end - at, piece.capacity()));
            file.read(piece, at);
            file.write(piece.flip(), at);
        }
    }

    /**
     * Appends a piece, the remaining bytes of a buffer, to a file.
     *
     * @throws IllegalArgumentException if the piece does not start at the end of the present bytes, or exceeds the
     *     file's size
     */
    public void write(ShippedFile file, long offset, ByteBuffer piece) throws IOException {
        int length = piece.remaining();
        if (begin(file) != offset || length > file.sizeBytes() - offset) {
            throw new IllegalArgumentException(length + " bytes at " + offset + " do not continue " + file.name()
                    + ", of which " + end + " bytes are here");
        }
        StoreFile target = openTarget();
        target.write(piece, offset);
        end += length;
        if (end - syncedEnd >= SYNC_BYTES) {
            sync();
        }
    }

    private void sync() throws IOException {
        try {
            openTarget().sync();
            syncedEnd = end;
        } catch (IOException e) {
            close(); // The next attempt then rewrites the whole file.
            throw e;
        }
    }

    private StoreFile openTarget() {
        StoreFile target = open;
        if (target == null) {
            throw new IllegalStateException("no file is open");
        }
        return target;
    }

    /**
     * Completes a file whose bytes are all present: verifies it and durably gives it its name.
     *
     * @throws CorruptionException if the file is damaged; then it is removed, and may be fetched again
     */
    public void complete(ShippedFile file) throws IOException {
        begin(file);
        sync();
        close();
        try {
            ShippedState.verify(files, partial, contents.state(), file.name());
        } catch (CorruptionException e) {
            files.delete(partialPath(file));
            throw e;
        }
        link(partialPath(file), path(file));
        files.syncDirectory(directory);
        files.delete(partialPath(file));
    }

    private void link(Path file, Path name) throws IOException {
        if (!files.link(file, name)) {
            throw new IOException("the file system of " + data + " does not support hard links");
        }
    }

    /** Closes the file that is being written. Fetched bytes stay, so that a later fetch can continue. */
    @Override
    public void close() throws IOException {
        StoreFile last = open;
        open = null;
        openFile = null;
        if (last != null) {
            last.close();
        }
    }

    /**
     * Replaces the store, which must be closed, by the checkpoint, whose files must all be present. The store keeps its
     * incarnation, name and vote.
     *
     * @throws FileSystem.LockedException if the store is open
     * @throws IOException if the replacement failed: then the directory holds the old store, or the new one if the
     *     failure came last
     */
    public void install() throws IOException {
        close();
        AutoCloseable lock = files.lock(data.resolve(FileName.LOCK));
        try {
            List<FileName> there = FileName.parseAll(files.list(data));
            FileName current = Manifest.find(there)
                    .orElseThrow(() -> new UnusableDirectoryException("there is no store in " + data));
            ManifestState next;
            try (Manifest manifest = Manifest.open(files, data, current, there)) {
                ManifestState before = manifest.state();
                requireSameGroup(before);
                raiseTerm(before);
                long logSegment = manifest.nextFileId();
                next = before.replacedBy(contents.state(), logSegment);
                LogCopy.writeEmpty(files, data, next.storeId(), logSegment);
            }
            for (ShippedFile file : contents.files()) {
                name(file);
            }
            files.syncDirectory(data);
            Manifest.replace(files, data, next);
            StoreDirectory.removeLog(files, data, Set.copyOf(next.segments()));
        } finally {
            StoreDirectory.unlock(lock);
        }
        remove(files, data);
    }

    private void requireSameGroup(ManifestState before) throws UnusableDirectoryException {
        long sent = contents.state().identity().incarnation();
        long own = before.identity().incarnation();
        if (sent != own) {
            throw new UnusableDirectoryException(
                    "a checkpoint of incarnation " + sent + " cannot replace a store of incarnation " + own);
        }
        if (contents.state().shard() != before.shard()) {
            throw new UnusableDirectoryException("a checkpoint of shard "
                    + contents.state().shard() + " cannot replace a replica of shard " + before.shard());
        }
    }

    /** Raises the member's term to that of the checkpoint's last entry if it is lower. A new term has no vote. */
    private void raiseTerm(ManifestState before) throws IOException {
        ReplayStart checkpoint = contents.state().madeCheckpoint();
        try (VoteFile vote = VoteFile.open(files, data, before.voteStoreId())) {
            if (vote.term() < checkpoint.appliedTerm()) {
                vote.save(checkpoint.appliedTerm(), null);
            }
        }
    }

    /** Gives a file its name among the store's files. An existing file of that name is the same file, or damaged. */
    private void name(ShippedFile file) throws IOException {
        Path name = data.resolve(file.name().toString());
        if (!files.exists(name)) {
            link(path(file), name);
            return;
        }
        Path temporary = data.resolve(file.name() + FileName.TEMPORARY_SUFFIX);
        if (files.exists(temporary)) {
            files.delete(temporary);
        }
        link(path(file), temporary);
        files.rename(temporary, name);
    }
}
