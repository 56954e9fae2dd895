package dev.varve.storage.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/**
 * The file operations that a store needs. New files and directories are {@linkplain PrivateFiles private}.
 * Thread-safe.
 */
public interface FileSystem {

    /**
     * Creates a file, and opens it for reading and writing.
     *
     * @throws java.nio.file.FileAlreadyExistsException if the file exists
     */
    StoreFile create(Path file) throws IOException;

    /** Like {@link #create(Path)}, if the guard allows it. */
    default StoreFile create(Path file, Guard guard) throws IOException {
        guard.check();
        return create(file);
    }

    /**
     * Opens an existing file for reading and writing.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    StoreFile open(Path file) throws IOException;

    /**
     * Opens an existing file for reading only.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    StoreFile openForRead(Path file) throws IOException;

    /** True if the file or directory exists. */
    boolean exists(Path path) throws IOException;

    /** True if the path is an existing directory. By default, a directory exists as soon as it has a file. */
    default boolean isDirectory(Path path) throws IOException {
        return !list(path).isEmpty();
    }

    /**
     * Returns the size of a file.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    default long sizeBytes(Path file) throws IOException {
        try (StoreFile opened = openForRead(file)) {
            return opened.size();
        }
    }

    /**
     * Returns when a file's contents were last changed, in microseconds since 1970; 0 if the file system does not
     * record that. All names of a file have the same time.
     *
     * @throws java.nio.file.NoSuchFileException if the file does not exist
     */
    default long modifiedMicros(Path file) throws IOException {
        return 0;
    }

    /**
     * Returns an object that is equal for all paths that lead to the same file or directory, such as its device and
     * inode. A file gets another identity when it is written, as by a {@code cp} over it. By default, nobody else
     * changes the files, so the path itself is enough.
     */
    default Object identity(Path path) throws IOException {
        return path;
    }

    /** Returns the sorted names (not paths) of a directory's entries. */
    List<String> list(Path directory) throws IOException;

    /** Creates a directory and its missing parents durably. Does nothing if the directory exists. */
    void createDirectories(Path directory) throws IOException;

    /** Like {@link #createDirectories}, but the last directory is created with mode 0700 where there are modes. */
    default void createOwnerOnlyDirectory(Path directory) throws IOException {
        createDirectories(directory);
    }

    /**
     * Takes all rights of other users from the files and subdirectories of a directory, as an earlier version or a copy
     * may have left them. Skips symbolic links, and names that begin with a dot. The directory itself keeps its mode,
     * unless an entry cannot be changed.
     */
    default void restrictEntries(Path directory) throws IOException {}

    /** Deletes a file or an empty directory. Open {@link StoreFile}s of a file stay usable. */
    void delete(Path file) throws IOException;

    /** Like {@link #delete(Path)}, if the guard allows it. */
    default void delete(Path file, Guard guard) throws IOException {
        guard.check();
        delete(file);
    }

    /** True if {@link StoreFile#isLastReference} can be trusted for this file. False if in doubt. */
    default boolean countsReferences(Path file) {
        return false;
    }

    /**
     * Creates a hard link: a second name for the same file.
     *
     * @return false, with nothing done, if the system refuses, for example because the directories are on different
     *     file systems
     * @throws java.nio.file.FileAlreadyExistsException if the new name exists
     */
    boolean link(Path file, Path name) throws IOException;

    /**
     * Renames a file or directory within one directory. Atomically replaces an existing target; a target directory must
     * be empty. Windows refuses if the target is open, or if the directory has an open file.
     */
    void rename(Path from, Path to) throws IOException;

    /** Like {@link #rename(Path, Path)}, if the guard allows it. */
    default void rename(Path from, Path to, Guard guard) throws IOException {
        guard.check();
        rename(from, to);
    }

    /** Makes the directory's entries (creations, deletions, renames) durable. */
    void syncDirectory(Path directory) throws IOException;

    /**
     * Returns the free bytes of the file system for this user, or {@link Long#MAX_VALUE} if it does not report them.
     */
    long usableBytes(Path directory) throws IOException;

    /**
     * Returns the size of the file system, or 0 if it does not report one. Free blocks that are reserved for other
     * users do not count, so the used part is the one that {@code df} shows.
     */
    default long totalBytes(Path directory) throws IOException {
        return 0;
    }

    /** Returns the kind of the file system, such as {@code ext4}; empty if it is unknown. May read all mounts. */
    default String kind(Path directory) throws IOException {
        return "";
    }

    /**
     * Locks a file against other processes and against other callers in this process. Creates the file if needed.
     *
     * @return the lock, released by closing it
     * @throws LockedException if the file is already locked
     */
    AutoCloseable lock(Path file) throws IOException;

    /**
     * Like {@link #lock}, for a reader that must change nothing. Locks nothing if the file does not exist, as in a copy
     * of a store.
     */
    default Closeable lockToRead(Path file) throws IOException {
        if (!exists(file)) {
            return () -> {};
        }
        AutoCloseable lock = lock(file);
        return () -> {
            try {
                lock.close();
            } catch (IOException | RuntimeException e) {
                throw e;
            } catch (Exception e) {
                throw new IOException("the lock on " + file + " could not be released", e);
            }
        };
    }

    /**
     * Decides whether a call may change a directory. Where the system can work relative to an open directory, as with
     * unlinkat(2), the directory is opened before the check. The call then cannot reach a directory that takes its
     * place afterwards.
     */
    @FunctionalInterface
    interface Guard {

        /** Allows every call. */
        Guard NONE = () -> {};

        /** Throws if the call must not be made. */
        void check() throws IOException;
    }

    /** The file is already locked. */
    final class LockedException extends IOException {

        private static final long serialVersionUID = 1L;

        public LockedException(String message) {
            super(message);
        }
    }
}
