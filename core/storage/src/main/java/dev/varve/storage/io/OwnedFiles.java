package dev.varve.storage.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The file system of a store, which works only while the store owns its directory.
 *
 * <p>Open files follow a directory that is renamed, but new files are created by path. Without a check, a store would
 * then spread over two directories, and ruin both. So the first {@link #lock} within the directory records the
 * identities of the directory and of the lock file. Each later call that uses a path compares them. After the first
 * difference all such calls throw a {@link DirectoryLostException}, also if the directory returns.
 *
 * <p>The directory can be replaced between a check and its call, so the order matters:
 *
 * <ul>
 * <li>{@link #create}, {@link #delete} and {@link #rename} open the directory first, then check, and then work relative
 *     to the open directory; see {@link FileSystem.Guard}.
 * <li>A call that opens a file, reads names or fsyncs a directory checks afterwards. So a file is used, and its name
 *     counts as durable, only if it lies in the store's own directory.
 * <li>Java cannot create a directory or a link relative to an open directory. These calls check before and afterwards,
 *     and at worst leave a name that nothing refers to.
 * </ul>
 *
 * <p>A node shares one ownership with the store of its root, and keeps it while that store is replaced. A shard has its
 * own. If either loses its directory while the shard is open, both do. Thread-safe.
 */
public final class OwnedFiles implements FileSystem {

    private final FileSystem files;
    private final Ownership ownership;

    private OwnedFiles(FileSystem files, Ownership ownership) {
        this.files = files;
        this.ownership = ownership;
    }

    /** Returns the file system for the store or node in a directory. That is {@code files} if it is so already. */
    public static OwnedFiles of(FileSystem files, Path directory) {
        Path absolute = directory.toAbsolutePath();
        if (!(files instanceof OwnedFiles outer)) {
            return new OwnedFiles(files, new Ownership(files, absolute, null));
        }
        return outer.ownership.directory.equals(absolute)
                ? outer
                : new OwnedFiles(outer.files, new Ownership(outer.files, absolute, outer.ownership));
    }

    /** Returns a file system with the same ownership, whose calls go to another view of the same files. */
    public OwnedFiles over(FileSystem other) {
        return new OwnedFiles(other, ownership);
    }

    /** Checks the directory and its lock file. */
    public void check() throws DirectoryLostException {
        ownership.check();
    }

    /**
     * Checks only the lock file, by one system call. That misses only a copy of the directory that consists of hard
     * links, and so is enough before a write to an open file.
     */
    public void checkLock() throws DirectoryLostException {
        ownership.checkLock();
    }

    /** Returns what an earlier check has found, or null. Makes no system call. */
    public @Nullable DirectoryLostException loss() {
        return ownership.loss();
    }

    private interface Call<T> {
        T make() throws IOException;
    }

    private interface Action {
        void run() throws IOException;
    }

    /** The loss of the directory also explains a failure of the call, and so replaces it. */
    private <T> T checkedAfter(Call<T> call) throws IOException {
        T result;
        try {
            result = call.make();
        } catch (IOException e) {
            check();
            throw e;
        }
        try {
            check();
        } catch (DirectoryLostException | RuntimeException | Error e) {
            if (result instanceof StoreFile file) {
                closeAfter(e, file);
            }
            throw e;
        }
        return result;
    }

    private static void closeAfter(Throwable failure, AutoCloseable resource) {
        try {
            resource.close();
        } catch (Exception e) {
            failure.addSuppressed(e);
        }
    }

    private void runCheckedAfter(Action action) throws IOException {
        var _ = checkedAfter(() -> {
            action.run();
            return true;
        });
    }

    @Override
    public StoreFile create(Path file) throws IOException {
        return checkedAfter(() -> files.create(file, this::check));
    }

    @Override
    public StoreFile open(Path file) throws IOException {
        return checkedAfter(() -> files.open(file));
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        return checkedAfter(() -> files.openForRead(file));
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return checkedAfter(() -> files.exists(path));
    }

    @Override
    public boolean isDirectory(Path path) throws IOException {
        return checkedAfter(() -> files.isDirectory(path));
    }

    @Override
    public long sizeBytes(Path file) throws IOException {
        return checkedAfter(() -> files.sizeBytes(file));
    }

    @Override
    public long modifiedMicros(Path file) throws IOException {
        return checkedAfter(() -> files.modifiedMicros(file));
    }

    @Override
    public Object identity(Path path) throws IOException {
        return files.identity(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        return checkedAfter(() -> files.list(directory));
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        check();
        runCheckedAfter(() -> files.createDirectories(directory));
    }

    @Override
    public void createOwnerOnlyDirectory(Path directory) throws IOException {
        check();
        runCheckedAfter(() -> files.createOwnerOnlyDirectory(directory));
    }

    @Override
    public void restrictEntries(Path directory) throws IOException {
        check();
        files.restrictEntries(directory);
    }

    @Override
    public void delete(Path file) throws IOException {
        delete(file, Guard.NONE);
    }

    @Override
    public void delete(Path file, Guard guard) throws IOException {
        runCheckedAfter(() -> files.delete(file, () -> {
            guard.check();
            check();
        }));
    }

    @Override
    public boolean countsReferences(Path file) {
        return files.countsReferences(file);
    }

    @Override
    public boolean link(Path file, Path name) throws IOException {
        check();
        return checkedAfter(() -> files.link(file, name));
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        runCheckedAfter(() -> files.rename(from, to, this::check));
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        runCheckedAfter(() -> files.syncDirectory(directory));
    }

    @Override
    public long usableBytes(Path directory) throws IOException {
        return files.usableBytes(directory);
    }

    @Override
    public long totalBytes(Path directory) throws IOException {
        return files.totalBytes(directory);
    }

    @Override
    public String kind(Path directory) throws IOException {
        return files.kind(directory);
    }

    @Override
    public AutoCloseable lock(Path file) throws IOException {
        check();
        AutoCloseable lock = files.lock(file);
        if (!ownership.directory.equals(file.toAbsolutePath().getParent())) {
            return lock;
        }
        try {
            ownership.locked(file);
        } catch (IOException | RuntimeException | Error e) {
            closeAfter(e, lock);
            throw e;
        }
        return () -> {
            ownership.isLocked = false;
            lock.close();
        };
    }

    @Override
    public Closeable lockToRead(Path file) throws IOException {
        check();
        return files.lockToRead(file);
    }

    /** The identities from the time of the first lock. An inode number is not reused while the lock is held. */
    private record Claim(Object directory, Path lockFile, Object lock) {}

    private static final class Ownership {

        private final FileSystem files;
        private final Path directory;

        /** The ownership of the node, if this is the directory of a shard. */
        private final @Nullable Ownership outer;

        private volatile @Nullable Claim claim;
        private volatile @Nullable DirectoryLostException loss;

        /** False once the store is closed. Its node may then delete the directory. */
        private volatile boolean isLocked;

        Ownership(FileSystem files, Path directory, @Nullable Ownership outer) {
            this.files = files;
            this.directory = directory;
            this.outer = outer;
        }

        void locked(Path lockFile) throws IOException {
            if (claim == null) {
                claim = new Claim(files.identity(directory), lockFile, files.identity(lockFile));
            }
            isLocked = true;
        }

        void check() throws DirectoryLostException {
            if (outer != null) {
                outer.check();
            }
            Claim known = claim;
            if (known != null) {
                compare(directory, known.directory);
            }
            checkLock();
        }

        void checkLock() throws DirectoryLostException {
            Claim known = claim;
            if (known != null) {
                compare(known.lockFile, known.lock);
            }
            DirectoryLostException lost = loss();
            if (lost != null) {
                throw lost;
            }
        }

        private void compare(Path path, Object expected) {
            try {
                if (!files.identity(path).equals(expected)) {
                    lose(new DirectoryLostException(directory, path + " is not the same any more"));
                }
            } catch (IOException e) {
                Claim known = claim;
                if (e instanceof AccessDeniedException && known != null && !path.equals(directory)) {
                    // A wrong owner or mode of the store's own directory blocks the store only until it is corrected.
                    compare(directory, known.directory);
                } else {
                    lose(new DirectoryLostException(directory, IoErrors.describe(e)));
                }
            }
        }

        private synchronized void lose(DirectoryLostException cause) {
            if (loss == null) {
                loss = cause;
                if (outer != null && isLocked) {
                    outer.lose(cause);
                }
            }
        }

        @Nullable
        DirectoryLostException loss() {
            DirectoryLostException ofNode = outer == null ? null : outer.loss();
            return ofNode != null ? ofNode : loss;
        }
    }
}
