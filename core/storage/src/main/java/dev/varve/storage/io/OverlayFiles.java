package dev.varve.storage.io;

import static java.util.Objects.requireNonNull;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Shows the files of a directory, and never changes them: a file is copied when it is first written (copy on write).
 * So a store can be opened, recovered and flushed, and stays as it was.
 *
 * <p>Names exist only in this object. Copies and new files are open files without a name in a scratch directory, so
 * nothing is left behind when the process is killed. Nothing is durable. Thread-safe.
 */
public final class OverlayFiles implements FileSystem, Closeable {

    private static final int COPY_BYTES = 1 << 20;

    private final Environment below;
    private final Path scratch;

    /** This field and the following ones are guarded by this. */
    private final Map<Path, Node> names = new HashMap<>();

    private final Set<Path> directories = new HashSet<>();
    private final List<StoreFile> opened = new ArrayList<>();

    /** A file, which may have several names. Guarded by the overlay. */
    private static final class Node {

        /** The file below; null if this file is new or has been written. */
        private @Nullable Path original;

        /** All readers and writers share this handle; null until the first of them needs it. */
        private @Nullable StoreFile file;

        private long modifiedMicros;
    }

    /**
     * @param below has the directory
     * @param directory its files are shown, but not its subdirectories
     * @param scratch an existing directory with space for what is written
     */
    public OverlayFiles(Environment below, Path directory, Path scratch) throws IOException {
        this.below = below;
        this.scratch = scratch;
        directories.add(directory);
        for (String name : below.files().list(directory)) {
            Path path = directory.resolve(name);
            if (!below.files().isDirectory(path)) {
                Node node = new Node();
                node.original = path;
                names.put(path, node);
            }
        }
    }

    @Override
    public synchronized StoreFile create(Path file) throws IOException {
        requireFree(file);
        Node node = new Node();
        node.file = createScratchFile();
        node.modifiedMicros = below.wallMicros();
        names.put(file, node);
        return new Handle(node);
    }

    /** The file has its name only for a moment, in a directory that no other user can enter. */
    private StoreFile createScratchFile() throws IOException {
        FileSystem files = below.files();
        Path directory = scratch.resolve(
                "varve-" + HexFormat.of().toHexDigits(below.random().nextLong()));
        files.createOwnerOnlyDirectory(directory);
        try {
            Path path = directory.resolve("scratch");
            StoreFile file = files.create(path);
            opened.add(file);
            files.delete(path);
            return file;
        } finally {
            files.delete(directory);
        }
    }

    private void requireFree(Path path) throws FileAlreadyExistsException {
        if (exists(path)) {
            throw new FileAlreadyExistsException(path.toString());
        }
    }

    private Node find(Path file) throws NoSuchFileException {
        Node node = names.get(file);
        if (node == null) {
            throw new NoSuchFileException(file.toString());
        }
        return node;
    }

    @Override
    public synchronized StoreFile open(Path file) throws IOException {
        return new Handle(find(file));
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        return open(file);
    }

    private synchronized StoreFile toRead(Node node) throws IOException {
        StoreFile file = node.file;
        if (file == null) {
            file = below.files().openForRead(requireNonNull(node.original));
            opened.add(file);
            node.file = file;
        }
        return file;
    }

    private synchronized StoreFile toWrite(Node node) throws IOException {
        StoreFile file = toRead(node);
        if (node.original != null) {
            StoreFile copy = createScratchFile();
            ByteBuffer piece = ByteBuffer.allocate(COPY_BYTES);
            for (long at = 0; file.read(piece.clear(), at) > 0; at += piece.limit()) {
                copy.write(piece.flip(), at);
            }
            file = copy;
            node.file = copy;
            node.original = null;
        }
        node.modifiedMicros = below.wallMicros();
        return file;
    }

    @Override
    public synchronized boolean exists(Path path) {
        return names.containsKey(path) || directories.contains(path);
    }

    @Override
    public synchronized boolean isDirectory(Path path) {
        return directories.contains(path);
    }

    @Override
    public synchronized long modifiedMicros(Path file) throws IOException {
        Node node = find(file);
        return node.original == null ? node.modifiedMicros : below.files().modifiedMicros(node.original);
    }

    @Override
    public synchronized List<String> list(Path directory) {
        return Stream.concat(names.keySet().stream(), directories.stream())
                .filter(path -> directory.equals(path.getParent()))
                .map(path -> String.valueOf(path.getFileName()))
                .sorted()
                .toList();
    }

    @Override
    public synchronized void createDirectories(Path directory) {
        for (Path path = directory; path != null; path = path.getParent()) {
            directories.add(path);
        }
    }

    /** The space of a deleted file is freed when the overlay is closed. */
    @Override
    public synchronized void delete(Path file) throws IOException {
        if (directories.contains(file) && !list(file).isEmpty()) {
            throw new DirectoryNotEmptyException(file.toString());
        }
        if (!directories.remove(file) && names.remove(file) == null) {
            throw new NoSuchFileException(file.toString());
        }
    }

    @Override
    public synchronized boolean link(Path file, Path name) throws IOException {
        requireFree(name);
        names.put(name, find(file));
        return true;
    }

    /** Renames a file; directories cannot be renamed. */
    @Override
    public synchronized void rename(Path from, Path to) throws IOException {
        Node node = find(from);
        names.remove(from);
        names.put(to, node);
    }

    @Override
    public void syncDirectory(Path directory) {}

    @Override
    public long usableBytes(Path directory) throws IOException {
        return below.files().usableBytes(scratch);
    }

    /** Locks nothing. The caller keeps others from changing the directory below. */
    @Override
    public AutoCloseable lock(Path file) {
        return () -> {};
    }

    /** Closes all files, and so discards what was written. */
    @Override
    public synchronized void close() throws IOException {
        names.clear();
        while (!opened.isEmpty()) {
            opened.removeLast().close();
        }
    }

    private final class Handle implements StoreFile {

        private final Node node;

        Handle(Node node) {
            this.node = node;
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return toRead(node).read(target, position);
        }

        @Override
        public boolean readResident(ByteBuffer target, long position) throws IOException {
            return toRead(node).readResident(target, position);
        }

        @Override
        public long size() throws IOException {
            return toRead(node).size();
        }

        @Override
        public long nextData(long position) throws IOException {
            return toRead(node).nextData(position);
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            toWrite(node).write(source, position);
        }

        @Override
        public void truncate(long size) throws IOException {
            toWrite(node).truncate(size);
        }

        @Override
        public void preallocate(long size) throws IOException {
            toWrite(node).preallocate(size);
        }

        @Override
        public void sync() {}

        @Override
        public void close() {}
    }
}
