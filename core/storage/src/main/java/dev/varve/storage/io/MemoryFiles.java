package dev.varve.storage.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Files in memory, for a small store that nobody keeps. They have names only in this object, so nothing is left behind
 * when the process is killed. Apart from that they are used like files on a disk, by the same code: so what the JVM
 * learns of that code with these files holds for all others. Thread-safe.
 */
public final class MemoryFiles implements FileSystem, Closeable {

    /** Enough for a store that never collects space. */
    private static final long USABLE_BYTES = 1L << 30;

    private final LinuxCalls calls;
    private final Map<Path, LinuxCalls.Descriptor> files = new HashMap<>();

    /** @throws IOException if this system has no such files */
    public MemoryFiles() throws IOException {
        LinuxCalls available = LinuxCalls.instance();
        if (available == null) {
            throw new IOException("the system has no files in memory, or the JVM may not use them");
        }
        this.calls = available;
    }

    @Override
    public synchronized StoreFile create(Path file) throws IOException {
        if (files.containsKey(file)) {
            throw new FileAlreadyExistsException(file.toString());
        }
        files.put(file, calls.createInMemory(file));
        return open(file);
    }

    @Override
    public synchronized StoreFile open(Path file) throws IOException {
        return LinuxFile.of(calls, calls.duplicate(find(file)));
    }

    private LinuxCalls.Descriptor find(Path file) throws NoSuchFileException {
        LinuxCalls.Descriptor found = files.get(file);
        if (found == null) {
            throw new NoSuchFileException(file.toString());
        }
        return found;
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        return open(file);
    }

    /** Directories exist as soon as they have a file. */
    @Override
    public synchronized boolean exists(Path path) {
        return files.keySet().stream().anyMatch(file -> file.startsWith(path));
    }

    @Override
    public synchronized List<String> list(Path directory) {
        return files.keySet().stream()
                .filter(file -> directory.equals(file.getParent()))
                .map(file -> file.getFileName().toString())
                .sorted()
                .toList();
    }

    @Override
    public void createDirectories(Path directory) {}

    @Override
    public synchronized void delete(Path file) throws IOException {
        calls.close(find(file));
        files.remove(file);
    }

    @Override
    public boolean link(Path file, Path name) {
        return false;
    }

    @Override
    public synchronized void rename(Path from, Path to) throws IOException {
        LinuxCalls.Descriptor moved = find(from);
        if (files.containsKey(to)) {
            delete(to);
        }
        files.remove(from);
        files.put(to, moved);
    }

    @Override
    public void syncDirectory(Path directory) {}

    @Override
    public long usableBytes(Path directory) {
        return USABLE_BYTES;
    }

    /** Only one store uses these files, so there is nothing to lock. */
    @Override
    public AutoCloseable lock(Path file) {
        return () -> {};
    }

    /** Deletes all files. */
    @Override
    public synchronized void close() throws IOException {
        for (Path file : List.copyOf(files.keySet())) {
            delete(file);
        }
    }
}
