package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogCopy;
import dev.varve.storage.manifest.Manifest;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Copies the files of a store as a kill would leave them, with the whole log. The store may be open, closed or damaged.
 * Tables, value segments and sealed log segments never change, and get hard links. The other files are copied without
 * their zeroes, so a preallocated segment takes only the space of its records.
 *
 * <p>An open store is not locked. Instead, its unfinished files are read twice. If both passes find the same bytes,
 * the copy has the state of a moment between them. Used by one thread.
 */
final class StoreImage {

    /** The space that a copy leaves free, so that the store can still be opened and written. */
    private static final long SPARE_BYTES = 16 << 20;

    private static final int PIECE_BYTES = 64 << 10;
    private static final int ATTEMPTS_MAX = 20;

    private final FileSystem files;
    private final Path source;
    private final ByteBuffer piece = ByteBuffer.allocate(PIECE_BYTES);
    private final ByteBuffer zeroes = ByteBuffer.allocate(PIECE_BYTES);

    /** Describes the bytes that need a copy. */
    record Digest(long sizeBytes, long checksum) {}

    /** The store has changed during a pass. */
    private static final class ChangedException extends IOException {
        private static final long serialVersionUID = 1L;

        ChangedException() {
            super("its files keep changing");
        }
    }

    private interface Attempt {
        Digest run() throws IOException;
    }

    StoreImage(FileSystem files, Path source) {
        this.files = files;
        this.source = source;
    }

    /** Reads the unfinished files, and writes nothing. */
    Digest digest() throws IOException {
        return repeat(() -> pass(null));
    }

    /** Returns the space that a copy may take. */
    long roomBytes() throws IOException {
        return Math.max(0, files.usableBytes(source) - SPARE_BYTES);
    }

    void requireRoom(long bytes) throws IOException {
        if (bytes > roomBytes()) {
            throw new IoErrors.DiskFullException("the disk is full");
        }
    }

    /** Writes the copy as an {@link AtomicDirectory}. */
    Digest write(Path target) throws IOException {
        return repeat(() -> {
            Digest first = pass(null);
            requireRoom(first.sizeBytes);
            new AtomicDirectory(files).write(target, directory -> {
                if (!pass(directory).equals(first)) {
                    throw new ChangedException();
                }
                for (FileName name : FileName.parseAll(files.list(directory))) { // Also a seal may be unsynced.
                    try (StoreFile file = files.openForRead(directory.resolve(name.toString()))) {
                        file.sync();
                    }
                }
                files.syncDirectory(directory);
            });
            return first;
        });
    }

    private static Digest repeat(Attempt attempt) throws IOException {
        for (int number = 1; ; number++) {
            try {
                return attempt.run();
            } catch (ChangedException | NoSuchFileException e) {
                if (number == ATTEMPTS_MAX) {
                    throw e;
                }
            }
        }
    }

    /** @param target null to only read */
    private Digest pass(@Nullable Path target) throws IOException {
        CRC32C checksum = new CRC32C();
        long bytes = 0;
        for (FileName name : names()) {
            checksum.update(ByteBuffer.allocate(Long.BYTES).putLong(0, name.id()));
            Path file = source.resolve(name.toString());
            Path copy = target == null ? null : target.resolve(name.toString());
            if (!isFinished(name, file)) {
                bytes += copy(file, copy, checksum);
            } else if (copy != null && !files.link(file, copy)) {
                requireRoom(files.sizeBytes(file));
                var _ = copy(file, copy, new CRC32C());
            }
        }
        return new Digest(bytes, checksum.getValue());
    }

    /** Leaves out the files that a flush or merge is writing, unless the manifest is damaged. */
    private List<FileName> names() throws IOException {
        List<FileName> all = FileName.parseAll(files.list(source));
        FileName manifest = Manifest.find(all).orElse(null);
        if (manifest == null) {
            return all;
        }
        try (StoreFile file = files.openForRead(source.resolve(manifest.toString()))) {
            Set<FileName> listed =
                    Set.copyOf(HeldFiles.names(Manifest.scan(file, manifest).state()));
            return all.stream()
                    .filter(name -> !isWrittenOnce(name) || listed.contains(name))
                    .toList();
        } catch (CorruptionException | UnsupportedVersionException e) {
            return all;
        }
    }

    private static boolean isWrittenOnce(FileName name) {
        return name.kind() == FileKind.TABLE || name.kind() == FileKind.VALUES;
    }

    private boolean isFinished(FileName name, Path path) throws IOException {
        if (name.kind() != FileKind.LOG) {
            return isWrittenOnce(name);
        }
        try (StoreFile file = files.openForRead(path)) {
            return LogCopy.endsWithSeal(file, name.id());
        }
    }

    /** Returns the number of bytes that are written, or would be without a target. */
    private long copy(Path file, @Nullable Path target, CRC32C checksum) throws IOException {
        try (StoreFile from = files.openForRead(file);
                StoreFile to = target == null ? null : files.create(target)) {
            long size = from.size();
            long bytes = 0;
            for (long at = 0; at < size; at += PIECE_BYTES) {
                boolean isLast = at + PIECE_BYTES >= size; // It gives the copy its size.
                if (!isLast && from.nextData(at) >= at + PIECE_BYTES) {
                    continue;
                }
                int read = from.read(piece.clear(), at);
                if (!piece.flip().equals(zeroes) || isLast) {
                    bytes += read;
                    checksum.update(piece.array(), 0, read);
                    if (to != null) {
                        to.write(piece, at);
                    }
                }
            }
            return bytes;
        }
    }
}
