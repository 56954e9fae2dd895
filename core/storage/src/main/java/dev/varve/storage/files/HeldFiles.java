package dev.varve.storage.files;

import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileDeleter;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.LogCopy;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A hold: keeps the files of a checkpoint while a backup or another member reads them. The files have hard links in
 * {@code held/NAME}, since the store may meanwhile merge, collect and delete them. Leftover links are removed when the
 * store is opened. Thread-safe.
 */
public final class HeldFiles implements Closeable {

    private final Environment environment;
    private final FileDeleter deleter;
    private final Path directory;
    private final ShippedState contents;
    private final Map<FileName, Long> modifiedMicros;
    private final Map<FileName, Long> sizes;

    private volatile long usedNanos;

    /** Why the hold has ended; null while it lasts. Written under this. */
    private volatile @Nullable String ended;

    /** The file that was read last, which is usually read next. This and the following fields are guarded by this. */
    private @Nullable StoreFile open;

    private @Nullable FileName openName;

    /** True if the open file was read to its end. */
    private boolean openIsRead;

    /** The files that were read to their end before the reader turned to another one, and still have a link. */
    private final Set<FileName> finished = new HashSet<>();

    private final Set<FileName> released = new HashSet<>();

    /** The hold has ended, so its files cannot be read. */
    public static final class EndedException extends IOException {

        private static final long serialVersionUID = 1L;

        private final String reason;

        EndedException(String reason) {
            super("the hold has ended, because " + reason);
            this.reason = reason;
        }

        /** Returns the reason as a clause. */
        public String reason() {
            return reason;
        }
    }

    private HeldFiles(
            Environment environment,
            FileDeleter deleter,
            Path directory,
            ShippedState contents,
            Map<FileName, Long> modifiedMicros) {
        this.environment = environment;
        this.deleter = deleter;
        this.directory = directory;
        this.contents = contents;
        this.modifiedMicros = modifiedMicros;
        this.sizes = contents.files().stream().collect(Collectors.toMap(ShippedFile::name, ShippedFile::sizeBytes));
        this.usedNanos = environment.ticker().nanos();
    }

    /**
     * Creates the links. Where the file system has no hard links, copies the files.
     *
     * @param deleter deletes the links when the hold ends
     * @param data the store's directory
     * @param name the name of the hold's directory; no other hold may use it
     * @param state the checkpoint; its files are complete, and must stay until this returns
     */
    public static HeldFiles link(
            Environment environment, FileDeleter deleter, Path data, String name, ManifestState state)
            throws IOException {
        return link(environment, deleter, data, data.resolve(FileName.HELD).resolve(name), state);
    }

    /** Returns a second hold of the same files. The store does not know it, so it lasts when the store is closed. */
    public HeldFiles linkAgain(String name) throws IOException {
        return link(environment, deleter, directory, directory.resolveSibling(name), contents.state());
    }

    private static HeldFiles link(
            Environment environment, FileDeleter deleter, Path data, Path directory, ManifestState state)
            throws IOException {
        FileSystem files = environment.files();
        remove(files, deleter, directory);
        files.createDirectories(directory);
        List<ShippedFile> shipped = new ArrayList<>();
        Map<FileName, Long> modified = new HashMap<>();
        try {
            for (FileName each : names(state)) {
                Path original = data.resolve(each.toString());
                Path link = directory.resolve(each.toString());
                boolean linked = files.link(original, link);
                try (StoreFile file = files.openForRead(original)) {
                    if (!linked) {
                        try (StoreFile copy = files.create(link)) {
                            LogCopy.copy(file, copy, file.size(), each);
                        }
                    }
                    shipped.add(new ShippedFile(each, file.size()));
                }
                modified.put(each, files.modifiedMicros(original));
            }
        } catch (IOException | RuntimeException e) {
            try {
                remove(files, deleter, directory);
            } catch (IOException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
        return new HeldFiles(environment, deleter, directory, new ShippedState(state, shipped), modified);
    }

    /** Returns the names of the files of a checkpoint. */
    static List<FileName> names(ManifestState state) {
        Stream<FileName> segments = state.segments().stream().map(id -> new FileName(FileKind.LOG, id));
        Stream<FileName> values = state.values().stream().map(info -> new FileName(FileKind.VALUES, info.id()));
        Stream<FileName> tables = state.tables().stream().map(table -> new FileName(FileKind.TABLE, table.id()));
        return Stream.of(segments, values, tables).flatMap(names -> names).toList();
    }

    private static void remove(FileSystem files, FileDeleter deleter, Path directory) throws IOException {
        if (files.exists(directory)) {
            for (String name : files.list(directory)) {
                deleter.delete(directory.resolve(name));
            }
            files.delete(directory);
        }
    }

    /** Returns the contents of the checkpoint. */
    public ShippedState contents() {
        return contents;
    }

    /**
     * Returns when a file was last modified, in microseconds since 1970.
     *
     * @throws IllegalArgumentException if the checkpoint has no such file
     */
    public long modifiedMicros(FileName name) {
        Long micros = modifiedMicros.get(name);
        if (micros == null) {
            throw new IllegalArgumentException("the checkpoint has no file " + name);
        }
        return micros;
    }

    /**
     * Reads a piece of a file.
     *
     * @return the bytes; fewer than requested at the end of the file
     * @throws NoSuchFileException if the checkpoint has no such file
     * @throws EndedException if the hold has ended
     */
    public synchronized byte[] read(FileName name, long offset, int length) throws IOException {
        use();
        StoreFile file = open(name);
        int bytes = (int) Math.max(0, Math.min(length, file.size() - offset));
        ByteBuffer piece = ByteBuffer.allocate(bytes);
        if (file.read(piece, offset) < bytes) {
            throw new IOException(name + " shrank while it was being read");
        }
        openIsRead = offset + bytes >= file.size();
        return piece.array();
    }

    /** Like the other method, but reads into a buffer. Returns the number of bytes, 0 at the end of the file. */
    public synchronized int read(FileName name, long offset, ByteBuffer target) throws IOException {
        use();
        StoreFile file = open(name);
        int bytes = file.read(target, offset);
        openIsRead = offset + bytes >= Objects.requireNonNull(sizes.get(name));
        return bytes;
    }

    /**
     * Records that the hold is still needed. Never blocks.
     *
     * @throws EndedException if the hold has ended
     */
    public void use() throws EndedException {
        String reason = ended;
        if (reason != null) {
            throw new EndedException(reason);
        }
        usedNanos = environment.ticker().nanos();
    }

    /** Returns the time since the last use. */
    public long idleNanos() {
        return environment.ticker().nanos() - usedNanos;
    }

    Path directory() {
        return directory;
    }

    /** True once the hold has ended. */
    public boolean hasEnded() {
        return ended != null;
    }

    private StoreFile open(FileName name) throws IOException {
        if (!modifiedMicros.containsKey(name)) {
            throw new NoSuchFileException(name + " is not part of the checkpoint");
        }
        StoreFile last = open;
        if (last != null && name.equals(openName)) {
            return last;
        }
        if (released.contains(name)) {
            throw new EndedException("the disk is nearly full, and " + name + " was already sent");
        }
        if (openIsRead && openName != null) {
            finished.add(openName);
        }
        finished.remove(name);
        closeFile();
        StoreFile next = environment.files().openForRead(directory.resolve(name.toString()));
        open = next;
        openName = name;
        return next;
    }

    private void closeFile() throws IOException {
        StoreFile last = open;
        open = null;
        openName = null;
        openIsRead = false;
        if (last != null) {
            last.close();
        }
    }

    /** Removes the links of the files that the reader is done with. It cannot read these files again. */
    public synchronized void releaseFinished() throws IOException {
        for (FileName name : ended == null ? List.copyOf(finished) : List.<FileName>of()) {
            finished.remove(name);
            released.add(name);
            deleter.delete(directory.resolve(name.toString()));
        }
    }

    /**
     * Removes the links. This frees the space of files that the store has deleted meanwhile.
     *
     * @param reason the message that later readers get
     */
    public synchronized void end(String reason) throws IOException {
        if (ended == null) {
            ended = reason;
            try {
                closeFile();
            } finally {
                remove(environment.files(), deleter, directory);
            }
        }
    }

    /** Releases the hold. Does nothing if it has ended. */
    @Override
    public void close() throws IOException {
        end("it was released");
    }
}
