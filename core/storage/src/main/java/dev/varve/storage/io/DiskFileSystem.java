package dev.varve.storage.io;

import java.io.Closeable;
import java.io.File;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The files of this machine. Uses {@link LinuxFile} where possible, otherwise {@link ChannelFile}. Thread interrupts
 * affect neither. Thread-safe.
 */
public final class DiskFileSystem implements FileSystem {

    private static final DiskFileSystem INSTANCE = new DiskFileSystem(LinuxCalls.instance());
    private static final int ZEROES_BYTES = 1 << 20;

    /** Keys of the files that this process has locked. Guarded by itself. */
    private static final Set<Object> LOCKED = new HashSet<>();

    /** The time that this process gives its lock files; 0 before the first lock. Guarded by {@link #LOCKED}. */
    private static long lockMillis;

    private final @Nullable LinuxCalls calls;

    /** @param calls the system calls for files, or null to use channels */
    private DiskFileSystem(@Nullable LinuxCalls calls) {
        this.calls = calls;
    }

    /** Returns the only instance. */
    public static DiskFileSystem instance() {
        return INSTANCE;
    }

    /** Returns a file system that uses channels only, as on systems without {@link LinuxCalls}. */
    public static DiskFileSystem byChannels() {
        return new DiskFileSystem(null);
    }

    @Override
    public StoreFile create(Path file) throws IOException {
        return calls == null
                ? channel(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.READ, StandardOpenOption.WRITE)
                : LinuxFile.open(calls, file, LinuxCalls.O_RDWR | LinuxCalls.O_CREAT | LinuxCalls.O_EXCL);
    }

    @Override
    public StoreFile create(Path file, Guard guard) throws IOException {
        if (!RelativeCalls.create(file, guard)) {
            return FileSystem.super.create(file, guard);
        }
        try {
            return open(file);
        } catch (IOException e) {
            var _ = RelativeCalls.delete(file, guard); // The caller may try the same name again.
            throw e;
        }
    }

    @Override
    public StoreFile open(Path file) throws IOException {
        return calls == null
                ? channel(file, StandardOpenOption.READ, StandardOpenOption.WRITE)
                : LinuxFile.open(calls, file, LinuxCalls.O_RDWR);
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        return calls == null
                ? channel(file, StandardOpenOption.READ)
                : LinuxFile.open(calls, file, LinuxCalls.O_RDONLY);
    }

    private static StoreFile channel(Path file, OpenOption... options) throws IOException {
        return new ChannelFile(file, options);
    }

    @Override
    public boolean exists(Path path) {
        return Files.exists(path);
    }

    @Override
    public boolean isDirectory(Path path) {
        return Files.isDirectory(path);
    }

    @Override
    public long sizeBytes(Path file) throws IOException {
        return Files.size(file);
    }

    @Override
    public long modifiedMicros(Path file) throws IOException {
        return Files.getLastModifiedTime(file).to(TimeUnit.MICROSECONDS);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        String[] names = directory.toFile().list(); // Creates no Path per name, but hides the cause of an error.
        if (names != null) {
            return Stream.of(names).sorted().toList();
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.map(entry -> entry.getFileName().toString()).sorted().toList();
        }
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        createDirectory(directory, false);
    }

    @Override
    public void createOwnerOnlyDirectory(Path directory) throws IOException {
        createDirectory(directory, true);
    }

    private void createDirectory(Path directory, boolean ownerOnly) throws IOException {
        Path absolute = directory.toAbsolutePath();
        if (Files.isDirectory(absolute)) {
            return;
        }
        Path parent = absolute.getParent();
        if (parent != null) {
            createDirectories(parent);
        }
        try {
            if (ownerOnly) {
                PrivateFiles.createOwnerOnlyDirectory(absolute);
            } else {
                PrivateFiles.createDirectory(absolute);
            }
        } catch (FileSystemException e) {
            if (!Files.isDirectory(absolute)) { // Otherwise another thread or process has just created it.
                throw parent == null ? e : cause(e, parent, 1);
            }
        }
        if (parent != null) {
            syncDirectory(parent);
        }
    }

    @Override
    public void restrictEntries(Path directory) throws IOException {
        PrivateFiles.restrictEntries(directory);
    }

    @Override
    public void delete(Path file) throws IOException {
        Files.delete(file);
    }

    @Override
    public void delete(Path file, Guard guard) throws IOException {
        if (!RelativeCalls.delete(file, guard)) {
            FileSystem.super.delete(file, guard);
        }
    }

    /**
     * Only ext4 and XFS count here. Other machines read the files of a network file system unnoticed, and other
     * processes those below an overlay.
     */
    @Override
    public boolean countsReferences(Path file) {
        return calls != null && calls.isOnExt4OrXfs(file);
    }

    @Override
    public boolean link(Path file, Path name) throws IOException {
        try {
            Files.createLink(name, file);
            return true;
        } catch (FileAlreadyExistsException | NoSuchFileException e) {
            throw e;
        } catch (FileSystemException | UnsupportedOperationException e) {
            return false; // No links here, or another file system: Java tells them apart by message only.
            // Any other error makes the copy fail as well.
        }
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        if (ChannelFile.WINDOWS && Files.isDirectory(from) && Files.isDirectory(to, LinkOption.NOFOLLOW_LINKS)) {
            Files.delete(to); // Windows replaces no directory, even an empty one.
        }
        Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    }

    @Override
    public void rename(Path from, Path to, Guard guard) throws IOException {
        if (!RelativeCalls.rename(from, to, guard)) {
            FileSystem.super.rename(from, to, guard);
        }
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        if (calls == null) {
            ChannelFile.syncDirectory(directory);
            return;
        }
        LinuxCalls.Descriptor descriptor = calls.open(directory, LinuxCalls.O_RDONLY);
        try {
            calls.force(descriptor);
        } finally {
            calls.close(descriptor);
        }
    }

    /**
     * Asks the file system directly. {@code Files.getFileStore} first searches the mounts for the directory, and fails
     * if no mount contains it, as in a chroot.
     */
    @Override
    public long usableBytes(Path directory) throws IOException {
        File asked = directory.toFile();
        long usable = asked.getUsableSpace();
        if (usable == 0 && asked.getTotalSpace() == 0) { // A failed call returns 0, too.
            if (!asked.exists()) {
                throw new NoSuchFileException(directory.toString());
            }
            return Long.MAX_VALUE; // Some file systems do not report it. Then a write finds out.
        }
        return usable;
    }

    @Override
    public long totalBytes(Path directory) {
        File asked = directory.toFile();
        long reserved = Math.max(0, asked.getFreeSpace() - asked.getUsableSpace());
        return Math.max(0, asked.getTotalSpace() - reserved);
    }

    @Override
    public String kind(Path directory) throws IOException {
        return Files.getFileStore(directory).type();
    }

    /** Also sets the time of the file, so that a copy from an earlier process has another {@link #identity}. */
    @Override
    public AutoCloseable lock(Path file) throws IOException {
        Closeable lock = lockUnchanged(file);
        // Unlike Files, File opens no descriptor, whose closing could release the lock. Only the owner succeeds.
        var _ = file.toFile().setLastModified(lockMillis());
        return lock;
    }

    /** The time is constant, because a node locks its root again. Whole seconds survive tools that restore times. */
    private static long lockMillis() {
        synchronized (LOCKED) {
            if (lockMillis == 0) {
                lockMillis = Environment.system().wallClock().instant().getEpochSecond() * 1000;
            }
            return lockMillis;
        }
    }

    private Closeable lockUnchanged(Path file) throws IOException {
        synchronized (LOCKED) {
            try {
                Files.createFile(file, PrivateFiles.ofFile(file));
            } catch (FileAlreadyExistsException e) {
                // Perhaps since just now: another process may start at the same time.
            }
            Object key = fileKey(file, Files.readAttributes(file, BasicFileAttributes.class));
            if (LOCKED.contains(key)) { // Checked first: closing a second descriptor could release the lock.
                throw new LockedException("this process already holds the lock on " + file);
            }
            Closeable lock = lockOpened(file);
            LOCKED.add(key);
            return () -> unlock(key, lock);
        }
    }

    /** If the file cannot be written, as on a read-only device, takes a lock that many readers may share. */
    @Override
    public Closeable lockToRead(Path file) throws IOException {
        if (!Files.isReadable(file)) {
            return () -> {};
        }
        if (Files.isWritable(file)) {
            return lockUnchanged(file);
        }
        FileChannel channel = FileChannel.open(file, StandardOpenOption.READ);
        if (channel.tryLock(0, Long.MAX_VALUE, true) == null) {
            channel.close();
            throw heldElsewhere(file);
        }
        return channel;
    }

    private static void unlock(Object key, Closeable lock) throws IOException {
        synchronized (LOCKED) {
            LOCKED.remove(key);
            lock.close();
        }
    }

    @Override
    public Object identity(Path file) throws IOException {
        BasicFileAttributes attributes = Files.readAttributes(file, BasicFileAttributes.class);
        Object key = fileKey(file, attributes);
        return attributes.isDirectory() ? key : List.of(key, attributes.lastModifiedTime());
    }

    private static Object fileKey(Path file, BasicFileAttributes attributes) throws IOException {
        Object key = attributes.fileKey();
        return key == null ? file.toRealPath() : key;
    }

    /**
     * Takes a lock of the descriptor if the system has such locks, since nothing else in this process can release it.
     * Otherwise takes a lock of the process.
     */
    private Closeable lockOpened(Path file) throws IOException {
        if (calls != null) {
            LinuxCalls.Descriptor descriptor = calls.open(file, LinuxCalls.O_RDWR);
            LinuxCalls.Locking locking = LinuxCalls.Locking.UNSUPPORTED;
            try {
                locking = calls.lock(descriptor);
            } finally {
                if (locking != LinuxCalls.Locking.LOCKED) {
                    calls.close(descriptor);
                }
            }
            if (locking == LinuxCalls.Locking.LOCKED) {
                return () -> calls.close(descriptor);
            }
            if (locking == LinuxCalls.Locking.HELD) {
                throw heldElsewhere(file);
            }
        }
        FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE);
        try {
            if (channel.tryLock() == null) {
                throw heldElsewhere(file);
            }
            return channel;
        } catch (IOException | OverlappingFileLockException e) {
            channel.close();
            throw e instanceof IOException failure ? failure : heldElsewhere(file);
        }
    }

    private static LockedException heldElsewhere(Path file) {
        return new LockedException("another process, or another class loader of this one, holds the lock on " + file);
    }

    /**
     * Turns an error of Java's own calls into a {@link IoErrors.DiskFullException} if less space is free than was
     * needed. Those errors have no code, only a message in the system's language.
     *
     * @param path any path on the file system that was written to
     */
    static IOException cause(IOException error, Path path, long neededBytes) {
        File asked = path.toFile();
        return asked.exists() && asked.getUsableSpace() < neededBytes ? new IoErrors.DiskFullException(error) : error;
    }

    /** Writes zeroes from the end of a file up to the given size. */
    static void fillWithZeroes(StoreFile file, long size) throws IOException {
        ByteBuffer zeroes = ByteBuffer.allocateDirect(ZEROES_BYTES);
        for (long at = file.size(); at < size; at += ZEROES_BYTES) {
            file.write(zeroes.clear().limit((int) Math.min(ZEROES_BYTES, size - at)), at);
        }
    }
}
