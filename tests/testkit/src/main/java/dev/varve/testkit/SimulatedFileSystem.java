package dev.varve.testkit;

import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A file system in memory. Every call can fail, and unsynced data can be lost.
 *
 * <p>Each call is counted, passed to the watcher ({@link #watch}), and checked against the {@link FaultPlan}. Then it
 * changes the {@link SimulatedDisk}. All this happens under the disk's monitor, so the disk has a definite state
 * between two calls, and a watcher may copy it. {@link #killed} and {@link #afterPowerCut} return the file system that
 * the next start finds.
 *
 * <p>Thread-safe.
 */
public final class SimulatedFileSystem implements FileSystem {

    /** The free space that {@link #usableBytes} reports for a disk without a limit. */
    public static final long UNBOUNDED = 1L << 40;

    private static final Path ROOT = Path.of("/");

    private final SimulatedDisk disk;
    private final FaultPlan faults = new FaultPlan();
    private final Map<CallKind, Long> counts = new EnumMap<>(CallKind.class);
    private final List<OpenFile> handles = new ArrayList<>();
    private final Set<Path> locked = new TreeSet<>();
    private Consumer<IoCall> watcher = call -> {};
    private long capacityBytes = UNBOUNDED;
    private boolean residentReads = true;
    private @Nullable SimulatedPageCache pageCache;
    private boolean linksAllowed = true;
    private volatile boolean countsReferences;
    private long freedBytesMax;
    private LongSupplier wallMicros = () -> 0;

    /** Creates a file system on an empty disk. */
    public SimulatedFileSystem() {
        this(new SimulatedDisk());
    }

    /** Creates a file system on the given disk. */
    public SimulatedFileSystem(SimulatedDisk disk) {
        this.disk = disk;
    }

    /** Returns the disk. */
    public SimulatedDisk disk() {
        return disk;
    }

    /** Returns the plan of faults. */
    public FaultPlan faults() {
        return faults;
    }

    /** Stops this machine like a process after {@code kill -9}. Returns the file system that the next process finds. */
    public SimulatedFileSystem killed() {
        synchronized (disk) {
            faults.crash();
            return new SimulatedFileSystem(disk.copy());
        }
    }

    /** Cuts the power of this machine. Returns the file system that the next start finds. */
    public SimulatedFileSystem afterPowerCut(RandomGenerator random, CrashMode mode) {
        synchronized (disk) {
            faults.crash();
            return new SimulatedFileSystem(disk.afterPowerCut(random, mode));
        }
    }

    /**
     * Sets a callback that runs before each call. All calls wait until it returns. If it throws, the call throws the
     * same exception.
     */
    public void watch(Consumer<IoCall> callback) {
        synchronized (disk) {
            watcher = callback;
        }
    }

    /** Sets the clock for the modification times of files. Without one they are 0. */
    public void setClock(SimulatedClock clock) {
        synchronized (disk) {
            wallMicros = clock::peekMicros;
        }
    }

    /** Limits the total size of all files. If they are already larger, no file can grow. */
    public void setCapacityBytes(long bytes) {
        synchronized (disk) {
            capacityBytes = bytes;
        }
    }

    /** Sets whether {@link StoreFile#readResident} finds all data in memory (the default) or none. */
    public void setResidentReads(boolean resident) {
        synchronized (disk) {
            residentReads = resident;
        }
    }

    /** Starts an empty page cache, which only reads and hints fill. Until the first call, files take no hints. */
    public void dropPageCache() {
        synchronized (disk) {
            pageCache = new SimulatedPageCache();
        }
    }

    /** Returns how many reads have waited for the device since the last {@link #dropPageCache}. */
    public long deviceWaits() {
        synchronized (disk) {
            return Objects.requireNonNull(pageCache).waits();
        }
    }

    /** Returns how many calls of the given kinds were made. */
    public long calls(Set<CallKind> kinds) {
        synchronized (disk) {
            return kinds.stream()
                    .mapToLong(kind -> counts.getOrDefault(kind, 0L))
                    .sum();
        }
    }

    /** Returns the names of all open files and held locks. */
    public List<String> openFiles() {
        synchronized (disk) {
            Stream<Path> paths = Stream.concat(handles.stream().map(file -> file.path), locked.stream());
            return paths.map(path -> String.valueOf(path.getFileName())).toList();
        }
    }

    /** Sets whether files can have a second name (the default). Some file systems do not support that. */
    public void setLinksAllowed(boolean allowed) {
        synchronized (disk) {
            linksAllowed = allowed;
        }
    }

    /** Sets whether {@link StoreFile#isLastReference} works, as on Linux. By default it does not, as on Windows. */
    public void setCountsReferences(boolean counts) {
        countsReferences = counts;
    }

    @Override
    public boolean countsReferences(Path file) {
        return countsReferences;
    }

    /** Returns the most space that one delete, truncation or close has freed since the last call of this method. */
    public long takeFreedBytesMax() {
        synchronized (disk) {
            long most = freedBytesMax;
            freedBytesMax = 0;
            return most;
        }
    }

    /** Returns the size of the files that are deleted but still open. The capacity does not count them. */
    public long namelessBytes() {
        synchronized (disk) {
            return handles.stream()
                    .map(handle -> handle.file)
                    .distinct()
                    .filter(file -> !disk.hasName(file))
                    .mapToLong(SectorFile::size)
                    .sum();
        }
    }

    private long descriptors(SectorFile file) {
        return handles.stream().filter(handle -> handle.file == file).count();
    }

    /** Notes that a file has lost a name or a descriptor. */
    private void released(SectorFile file) {
        if (file.size() > freedBytesMax && !disk.hasName(file) && descriptors(file) == 0) {
            freedBytesMax = file.size();
        }
    }

    @Override
    public StoreFile create(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.CREATE, path), () -> new OpenFile(path, touch(disk.create(path)), true));
    }

    private SectorFile touch(SectorFile file) {
        file.modified(wallMicros.getAsLong());
        return file;
    }

    @Override
    public long modifiedMicros(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.MODIFIED, path), () -> disk.find(path).modifiedMicros());
    }

    @Override
    public StoreFile open(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.OPEN, path), () -> new OpenFile(path, disk.find(path), true));
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.OPEN_FOR_READ, path), () -> new OpenFile(path, disk.find(path), false));
    }

    @Override
    public boolean exists(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.EXISTS, path), () -> disk.exists(path));
    }

    @Override
    public boolean isDirectory(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.EXISTS, path), () -> disk.isDirectory(path));
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        Path path = absolute(directory);
        return call(IoCall.of(CallKind.LIST, path), () -> disk.list(path));
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        Path path = absolute(directory);
        run(IoCall.of(CallKind.CREATE_DIRECTORIES, path), () -> disk.createDirectories(path));
    }

    @Override
    public void delete(Path file) throws IOException {
        Path path = absolute(file);
        run(IoCall.of(CallKind.DELETE, path), () -> {
            SectorFile deleted = disk.isDirectory(path) ? null : disk.find(path);
            disk.delete(path);
            if (deleted != null) {
                released(deleted);
            }
        });
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        Path source = absolute(from);
        Path target = absolute(to);
        run(IoCall.of(CallKind.RENAME, source, target), () -> {
            disk.rename(source, target);
            handles.stream()
                    .filter(file -> file.path.startsWith(source))
                    .forEach(file -> file.path = SimulatedDisk.moved(file.path, source, target));
        });
    }

    @Override
    public boolean link(Path file, Path name) throws IOException {
        Path source = absolute(file);
        Path second = absolute(name);
        return call(IoCall.of(CallKind.LINK, source, second), () -> {
            if (linksAllowed) {
                disk.link(source, second);
            }
            return linksAllowed;
        });
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        Path path = absolute(directory);
        run(IoCall.of(CallKind.SYNC_DIRECTORY, path), () -> disk.syncDirectory(path));
    }

    @Override
    public long usableBytes(Path directory) throws IOException {
        Path path = absolute(directory);
        return call(
                IoCall.of(CallKind.USABLE_BYTES, path),
                () -> capacityBytes == UNBOUNDED ? UNBOUNDED : Math.max(0, capacityBytes - disk.usedBytes()));
    }

    @Override
    public AutoCloseable lock(Path file) throws IOException {
        Path path = absolute(file);
        return call(IoCall.of(CallKind.LOCK, path), () -> {
            if (!disk.exists(path)) {
                disk.create(path);
            }
            if (!locked.add(path)) {
                throw new LockedException("the lock on " + path + " is held");
            }
            return () -> run(IoCall.of(CallKind.UNLOCK, path), () -> locked.remove(path));
        });
    }

    /** Leaves out the drive on Windows, so that the result equals the path that a test has written. */
    private static Path absolute(Path path) {
        Path absolute = path.toAbsolutePath().normalize();
        Path root = absolute.getRoot();
        return root == null || root.equals(ROOT) ? absolute : ROOT.resolve(root.relativize(absolute));
    }

    /** The effect of a call. */
    @FunctionalInterface
    private interface Effect<T> {
        T run() throws IOException;
    }

    /** The effect of a call without a result. */
    @FunctionalInterface
    private interface Action {
        void run() throws IOException;
    }

    private void run(IoCall call, Action action) throws IOException {
        synchronized (disk) {
            if (begin(call, 0, share -> {})) {
                action.run();
            }
        }
    }

    private <T> T call(IoCall call, Effect<T> effect) throws IOException {
        synchronized (disk) {
            begin(call, 0, share -> {});
            return effect.run();
        }
    }

    /** The part of a call that is done before the call fails. */
    @FunctionalInterface
    private interface Part {
        void run(int bytes) throws IOException;
    }

    /**
     * Counts a call, passes it to the watcher and applies its fault. Returns false if the call must do nothing but
     * report success.
     */
    private boolean begin(IoCall call, int bytes, Part part) throws IOException {
        watcher.accept(call);
        counts.merge(call.kind(), 1L, Long::sum);
        return switch (faults.meets(call)) {
            case null -> true;
            case FaultPlan.Fault.Lie() -> false;
            case FaultPlan.Fault.Fail(IOException error, double share) -> {
                part.run((int) (bytes * share));
                throw error;
            }
            case FaultPlan.Fault.Crash(double share) -> {
                part.run((int) (bytes * share));
                faults.crash();
                throw new SimulatedCrash("the machine stops: " + call);
            }
        };
    }

    private void requireSpace(SectorFile file, long size) throws IOException {
        if (size > file.size() && capacityBytes != UNBOUNDED && room(file) < size) {
            throw FaultPlan.diskFull();
        }
    }

    /** Returns the maximum size to which the file can grow. */
    private long room(SectorFile file) {
        return capacityBytes == UNBOUNDED
                ? Long.MAX_VALUE
                : Math.max(file.size(), file.size() + capacityBytes - disk.usedBytes());
    }

    private final class OpenFile implements StoreFile {

        private final SectorFile file;
        private final boolean writable;
        private Path path;
        private boolean closed;

        OpenFile(Path path, SectorFile file, boolean writable) {
            this.path = path;
            this.file = file;
            this.writable = writable;
            handles.add(this);
        }

        private void requireOpen() throws IOException {
            if (closed) {
                throw new ClosedChannelException();
            }
        }

        private void requireWritable() throws IOException {
            requireOpen();
            if (!writable) {
                throw new IOException(path + " is open for reading only");
            }
        }

        @Override
        public int read(ByteBuffer target, long position) throws IOException {
            return call(IoCall.of(CallKind.READ, path, position, target.remaining()), () -> {
                requireOpen();
                if (pageCache != null) {
                    pageCache.read(file, position, target.remaining());
                }
                return file.read(target, position);
            });
        }

        @Override
        public boolean readResident(ByteBuffer target, long position) throws IOException {
            return call(IoCall.of(CallKind.READ_RESIDENT, path, position, target.remaining()), () -> {
                requireOpen();
                if (!residentReads
                        || file.size() - position < target.remaining()
                        || (pageCache != null && !pageCache.has(file, position, target.remaining()))) {
                    return false;
                }
                file.read(target, position);
                return true;
            });
        }

        @Override
        public boolean readAhead(long position, long bytes) throws IOException {
            synchronized (disk) {
                SimulatedPageCache cache = pageCache;
                return cache != null
                        && call(IoCall.of(CallKind.READ_AHEAD, path, position, bytes), () -> {
                            requireOpen();
                            cache.hint(file, position, bytes);
                            return true;
                        });
            }
        }

        @Override
        public void write(ByteBuffer source, long position) throws IOException {
            synchronized (disk) {
                requireWritable();
                IoCall call = IoCall.of(CallKind.WRITE, path, position, source.remaining());
                if (begin(call, source.remaining(), bytes -> writePart(source, bytes, position))) {
                    long room = Math.max(0, room(file) - position);
                    if (room < source.remaining()) {
                        writePart(source, (int) room, position);
                        throw FaultPlan.diskFull();
                    }
                    touch(file).write(source, position);
                }
            }
        }

        private void writePart(ByteBuffer source, int bytes, long position) {
            touch(file).write(source.slice(source.position(), bytes), position);
            source.position(source.position() + bytes);
        }

        @Override
        public void sync() throws IOException {
            synchronized (disk) {
                requireOpen();
                try {
                    if (begin(IoCall.of(CallKind.SYNC, path), 0, part -> {})) {
                        file.sync();
                    }
                } catch (IOException e) {
                    file.failSync();
                    throw e;
                }
            }
        }

        @Override
        public long size() throws IOException {
            return call(IoCall.of(CallKind.SIZE, path), () -> {
                requireOpen();
                return file.size();
            });
        }

        @Override
        public void truncate(long size) throws IOException {
            run(IoCall.of(CallKind.TRUNCATE, path, size, -1), () -> {
                requireWritable();
                freedBytesMax = Math.max(freedBytesMax, file.size() - size);
                touch(file).truncate(size);
            });
        }

        @Override
        public boolean isLastReference() throws IOException {
            return call(IoCall.of(CallKind.REFERENCES, path), () -> {
                requireWritable();
                return countsReferences && !disk.hasName(file) && descriptors(file) == 1;
            });
        }

        @Override
        public void preallocate(long size) throws IOException {
            run(IoCall.of(CallKind.PREALLOCATE, path, size, -1), () -> {
                requireWritable();
                try {
                    requireSpace(file, size);
                } catch (IOException e) {
                    file.grow(Math.min(size, room(file)));
                    throw e;
                }
                touch(file).grow(size);
            });
        }

        /** Closes the file even if the plan makes the call fail, as close(2) does. */
        @Override
        public void close() throws IOException {
            synchronized (disk) {
                if (!closed) {
                    closed = true;
                    handles.remove(this);
                    released(file);
                    begin(IoCall.of(CallKind.CLOSE, path), 0, part -> {});
                }
            }
        }
    }
}
