package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.FileStreams;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Downloads one file of a hold at a time into a private directory, and verifies it there. Not thread-safe. */
final class Downloads implements AutoCloseable {

    /** How long a node may be away before a backup turns to another one. */
    static final Duration PATIENCE = Duration.ofMinutes(1);

    static final Duration RETRY = Duration.ofSeconds(2);

    private static final String PREFIX = "varve-backup-";
    private static final Pattern DIRECTORY = Pattern.compile(PREFIX + "[0-9a-f]{16}");

    private static final Duration ABANDONED = Duration.ofDays(1);

    private final TaskContext context;
    private final FileSystem files;
    private final Path directory;

    private final byte[] buffer = new byte[256 << 10];

    /** The bytes of the current file that have arrived. */
    private long offset;

    /** @param parent where the private directory is made */
    Downloads(TaskContext context, Path parent) throws IOException {
        this.context = context;
        this.files = context.environment().files();
        this.directory = parent.resolve(PREFIX + context.randomId());

        try {
            files.createOwnerOnlyDirectory(directory);
            removeAbandoned(parent);
        } catch (IOException e) {
            throw unusable(e);
        }
    }

    private BackupException unusable(IOException cause) {
        return new BackupException(
                "Cannot write a temporary file in " + directory.getParent() + ": " + TaskContext.sentence(cause)
                        + " Name another directory with --work-dir.",
                cause);
    }

    /** Removes what killed commands have left. */
    private void removeAbandoned(Path parent) throws IOException {
        long before = context.environment().wallMicros() - TimeUnit.MICROSECONDS.convert(ABANDONED);
        for (String name : files.list(parent)) {
            Path other = parent.resolve(name);
            try {
                if (DIRECTORY.matcher(name).matches() && modifiedMicros(other) < before) {
                    remove(other);
                }
            } catch (IOException e) {
                // It belongs to another user, or another command removes it.
            }
        }
    }

    /**
     * Other users may write the parent, and may have put a link to a store there. The first deletion removes such a
     * link without following it. A store that takes its place afterwards has more than the one file of a download.
     */
    private void remove(Path other) throws IOException {
        try {
            files.delete(other);
        } catch (DirectoryNotEmptyException e) {
            List<String> names = files.list(other);
            if (names.size() == 1 && FileName.parse(names.getFirst()).isPresent()) {
                files.delete(other.resolve(names.getFirst()));
                files.delete(other);
            }
        }
    }

    private long modifiedMicros(Path other) throws IOException {
        List<String> names = files.list(other);
        return files.modifiedMicros(names.isEmpty() ? other : other.resolve(names.getFirst()));
    }

    private void clear(Path own) throws IOException {
        for (FileName name : FileName.parseAll(files.list(own))) {
            files.delete(own.resolve(name.toString()));
        }
    }

    private Path path(BackupFile file) {
        return directory.resolve(file.name().toString());
    }

    /**
     * Downloads and verifies a file. It replaces the previous one.
     *
     * @param address that of the hold's node, for errors
     * @throws UnavailableException if the node has sent nothing for the time of {@code patience}
     */
    void fetch(Hold hold, BackupFile file, String address, Duration patience, RepositoryLock lock) throws IOException {
        try (StoreFile target = create(file)) {
            offset = 0;
            Duration lastByte = context.elapsed();
            while (offset < file.sizeBytes()) {
                long before = offset;
                IOException failure = receive(hold, file, target, lock);
                if (offset > before) {
                    lastByte = context.elapsed();
                } else if (context.hasPassed(patience, lastByte)) {
                    throw new UnavailableException(
                            address + " does not send the file " + file.name()
                                    + (failure == null ? "." : ": " + TaskContext.sentence(failure)),
                            failure);
                } else {
                    context.pause().sleep(RETRY);
                }
            }
        }
        try {
            ShippedState.verify(files, directory, hold.state(), file.name());
        } catch (CorruptionException e) {
            throw damaged(hold, file, address, e);
        }
    }

    private static BackupException damaged(Hold hold, BackupFile file, String address, CorruptionException cause) {
        return new BackupException(
                "The file " + file.name() + " of the node "
                        + hold.state().identity().nodeId() + " (" + address
                        + ") is damaged at offset " + cause.offset() + ": " + cause.reason()
                        + ". No backup was made. Run 'varve scrub' on that node, or back up another member.",
                cause);
    }

    private StoreFile create(BackupFile file) throws IOException {
        try {
            clear(directory);
            return files.create(path(file));
        } catch (IOException e) {
            throw unusable(e);
        }
    }

    /** Appends what one request brings. Returns the failure of that request if another one may succeed. */
    private @Nullable IOException receive(Hold hold, BackupFile file, StoreFile target, RepositoryLock lock)
            throws IOException {
        IOException failure = null;
        try (InputStream in = hold.read(file, offset)) {
            for (int read = 0; read >= 0 && offset < file.sizeBytes(); ) {
                lock.keep();
                read = in.read(buffer, 0, (int) Math.min(buffer.length, file.sizeBytes() - offset));
                append(target, Math.max(0, read));
            }
        } catch (BackupException | HoldEndedException e) {
            throw e;
        } catch (IOException e) {
            failure = e;
        }
        lock.keep(); // A lost lock or an interrupt is no failure of the request.
        return failure;
    }

    private void append(StoreFile target, int bytes) throws BackupException {
        try {
            target.write(ByteBuffer.wrap(buffer, 0, bytes), offset);
        } catch (IOException e) {
            throw unusable(e);
        }
        offset += bytes;
        context.progress().advance(bytes);
    }

    /** Writes the file that was fetched last. */
    void writeTo(BackupFile file, OutputStream out) throws IOException {
        try (InputStream in = FileStreams.input(files.openForRead(path(file)))) {
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                Pause.checkInterrupt();
                out.write(buffer, 0, read);
            }
        }
    }

    @Override
    public void close() {
        try {
            clear(directory);
            files.delete(directory);
        } catch (IOException e) {
            context.progress().note("Cannot remove " + directory + ": " + TaskContext.sentence(e));
        }
    }
}
