package dev.varve.storage.io;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Direct system calls on files. Java's channels do not offer all of them: fallocate(2), madvise(2), and preadv2(2) with
 * {@code RWF_NOWAIT}, which reads from the page cache or not at all. Interrupts do not affect these calls. A call
 * blocks the carrier thread of a virtual thread.
 *
 * <p>The calls need native access. The JVM allows it by default, with a warning unless it was started with
 * {@code --enable-native-access}. It refuses if it was started with {@code --illegal-native-access=deny}. Then, and on
 * other systems than Linux, {@link #instance} is null, and {@link DiskFileSystem} uses channels. Tests get the same on
 * Linux with {@code -Dvarve.test.portable=true}.
 *
 * <p>A call that a signal interrupted is repeated, except fsync and fdatasync: a failed fsync is never repeated,
 * whatever the reason. Thread-safe.
 */
final class LinuxCalls {

    static final int O_RDONLY = 0;
    static final int O_RDWR = 2;
    static final int O_CREAT = 0x40;
    static final int O_EXCL = 0x80;

    private static final int O_CLOEXEC = 0x80000;
    private static final int O_DIRECT_X86 = 0x4000;
    private static final int O_DIRECT_ARM = 0x10000;

    static final int RWF_NOWAIT = 8;
    private static final int RWF_DONTCACHE = 0x80;
    private static final int SEEK_END = 2;
    private static final int SEEK_DATA = 3;
    private static final int PROT_READ = 1;
    private static final int PROT_WRITE = 2;
    private static final int MAP_SHARED = 1;
    private static final int MAP_PRIVATE = 2;
    private static final int MAP_FIXED = 0x10;
    private static final int MAP_ANONYMOUS = 0x20;
    private static final long MAP_FAILED = -1;
    private static final int MADV_DONTNEED = 4;
    private static final int POSIX_FADV_RANDOM = 1;
    private static final int POSIX_FADV_WILLNEED = 3;
    private static final int PRIO_PROCESS = 0;
    /** Used with {@link #PRIO_PROCESS}: Linux keeps priorities by thread. */
    private static final int CALLING_THREAD = 0;

    private static final int F_OFD_SETLK = 37;
    private static final int F_SETSIG = 10;
    private static final int F_SETLEASE = 1024;
    private static final int F_DUPFD_CLOEXEC = 1030;
    private static final int MFD_CLOEXEC = 1;
    private static final short F_WRLCK = 1;
    private static final short F_UNLCK = 2;
    private static final int SIGURG = 23;

    /**
     * Size of a {@code struct flock}: type and whence (2 bytes each), start and length at 8 and 16, the process at 24.
     * Zeroes lock the whole file.
     */
    private static final int FLOCK_BYTES = 32;

    private static final int AT_EMPTY_PATH = 0x1000;
    private static final int STATX_NLINK = 0x4;
    private static final int STATX_BLOCKS = 0x400;

    /** Size of a {@code struct statx}, and the offset of its number of 512-byte blocks. */
    private static final int STATX_BYTES = 256;

    private static final int STATX_BLOCKS_OFFSET = 48;

    /** The offset of the number of names. The mask of the valid fields is at 0. */
    private static final int STATX_NLINK_OFFSET = 16;

    /** Size of a {@code struct statfs}. It begins with the magic number of the file system. */
    private static final int STATFS_BYTES = 120;

    private static final long EXT4_MAGIC = 0xEF53;
    private static final long XFS_MAGIC = 0x58465342;

    private static final int ENOENT = 2;
    private static final int EINTR = 4;
    private static final int ENXIO = 6;
    private static final int EAGAIN = 11;
    private static final int EACCES = 13;
    private static final int EEXIST = 17;
    static final int ENOSPC = 28;
    private static final int EOPNOTSUPP = 95;
    static final int EDQUOT = 122;

    /** The encoding of file names in this process. */
    private static final Charset NAMES =
            Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"), StandardCharsets.UTF_8);

    private static final @Nullable LinuxCalls INSTANCE = load();

    private final BufferPool largePieces = CallMemory.newPool();
    private final ObjectPool<CallMemory> spares = new ObjectPool<>(() -> new CallMemory(largePieces));

    /** False once the system has refused cachestat(2), as Linux before 6.5 does. */
    private volatile boolean hasCachestat = true;

    private LinuxCalls() {}

    /** An open file: its descriptor number, which another file may get after closing, and its path for messages. */
    record Descriptor(int number, Path file) {}

    private static @Nullable LinuxCalls load() {
        if (!System.getProperty("os.name").equals("Linux")
                || Boolean.getBoolean("varve.test.portable")
                || !System.getProperty("os.arch").matches("amd64|aarch64")) {
            return null;
        }
        try {
            LinuxFunctions.link();
            return new LinuxCalls();
        } catch (RuntimeException | LinkageError e) {
            return null; // Access is denied, or the C library differs. The store works without these calls.
        }
    }

    /** Returns the calls, or null if they are not available. */
    static @Nullable LinuxCalls instance() {
        return INSTANCE;
    }

    /**
     * Opens a file or directory.
     *
     * @param flags flags of open(2)
     */
    Descriptor open(Path file, int flags) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment path = nameOf(file, arena);
            return call(s -> {
                int number;
                do {
                    number = LinuxFunctions.open(s.state, path, flags | O_CLOEXEC, PrivateFiles.FILE_MODE);
                } while (number < 0 && s.errno() == EINTR);
                return opened(s, file, number);
            });
        }
    }

    /** Opens a file once more, for reads with {@code O_DIRECT}. It may have lost its name. */
    Descriptor openDirect(Descriptor file) throws IOException {
        int direct = LinuxFunctions.isArm() ? O_DIRECT_ARM : O_DIRECT_X86;
        return new Descriptor(open(Path.of("/proc/self/fd/" + file.number), O_RDONLY | direct).number, file.file);
    }

    private static MemorySegment nameOf(Path file, Arena arena) {
        byte[] name = file.toString().getBytes(NAMES);
        MemorySegment path = arena.allocate(name.length + 1L);
        MemorySegment.copy(name, 0, path, ValueLayout.JAVA_BYTE, 0, name.length);
        return path;
    }

    /**
     * Creates a file in memory (memfd_create). It has no name in any file system, and is gone when all its descriptors
     * are closed.
     *
     * @param file names it in messages
     */
    Descriptor createInMemory(Path file) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment name = arena.allocateFrom("varve");
            return call(s -> opened(s, file, LinuxFunctions.memfdCreate(s.state, name, MFD_CLOEXEC)));
        }
    }

    /** Returns another descriptor of an open file. */
    Descriptor duplicate(Descriptor file) throws IOException {
        return call(s ->
                opened(s, file.file, LinuxFunctions.fcntl(s.state, file.number, F_DUPFD_CLOEXEC, MemorySegment.NULL)));
    }

    private static Descriptor opened(CallMemory s, Path file, int number) throws IOException {
        if (number < 0) {
            throw refusal(file.toString(), s.errno());
        }
        return new Descriptor(number, file);
    }

    private static IOException refusal(String file, int errno) {
        return switch (errno) {
            case ENOENT -> new NoSuchFileException(file);
            case EEXIST -> new FileAlreadyExistsException(file);
            case EACCES -> new AccessDeniedException(file);
            case ENOSPC, EDQUOT -> new IoErrors.DiskFullException(file + ": open: " + LinuxFunctions.text(errno));
            default -> new FileSystemException(file, null, LinuxFunctions.text(errno));
        };
    }

    /** The result of an attempt to lock a file. */
    enum Locking {
        /** The descriptor holds the lock until it is closed, even if other descriptors of the file are closed. */
        LOCKED,
        /** Another descriptor or process holds a lock. */
        HELD,
        /** The system or the file system has no such locks. */
        UNSUPPORTED
    }

    /**
     * Locks a whole file for a writable descriptor, with an open file description lock (fcntl(2)). It conflicts with
     * locks of processes, such as those of Java's channels. Unlike them, it stays when the process closes another
     * descriptor of the file.
     */
    Locking lock(Descriptor file) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment whole = arena.allocate(FLOCK_BYTES, Long.BYTES);
            whole.set(ValueLayout.JAVA_SHORT, 0, F_WRLCK);
            return call(s -> {
                int result;
                do {
                    result = LinuxFunctions.fcntl(s.state, file.number, F_OFD_SETLK, whole);
                } while (result < 0 && s.errno() == EINTR);
                if (result >= 0) {
                    return Locking.LOCKED;
                }
                return s.errno() == EAGAIN || s.errno() == EACCES ? Locking.HELD : Locking.UNSUPPORTED;
            });
        }
    }

    /** Closes a descriptor. It is closed even if the call fails. */
    void close(Descriptor file) throws IOException {
        call(s -> {
            int result = LinuxFunctions.close(s.state, file.number);
            return s.require(result == 0 || s.errno() == EINTR, file, "close");
        });
    }

    /**
     * Reads until the target is full or the file ends, and returns the number of bytes.
     *
     * @param keep false if the page cache need not keep pages that this call loads
     */
    int read(Descriptor file, ByteBuffer target, long position, boolean keep) throws IOException {
        int begin = target.position();
        return call(s -> {
            while (target.hasRemaining()) {
                MemorySegment piece = s.pieceFor(target);
                long at = position + target.position() - begin;
                long read = readPiece(s, file, piece, at, keep ? 0 : RWF_DONTCACHE);
                if (read == 0) {
                    break;
                }
                if (read > 0) {
                    s.arrived(target, (int) read);
                } else {
                    s.require(s.errno() == EINTR, file, "read");
                }
            }
            return target.position() - begin;
        });
    }

    /**
     * Fills {@code target} from the page cache. Returns false, with the target's position unchanged, if not all bytes
     * are there. The system may then start to read them.
     *
     * @param keep false if the page cache need not keep pages that this call loads
     */
    boolean readResident(Descriptor file, ByteBuffer target, long position, boolean keep) throws IOException {
        int begin = target.position();
        return call(s -> {
            while (target.hasRemaining()) {
                MemorySegment piece = s.pieceFor(target);
                long at = position + target.position() - begin;
                long read = readPiece(s, file, piece, at, RWF_NOWAIT | (keep ? 0 : RWF_DONTCACHE));
                if (read < piece.byteSize()) {
                    target.position(begin);
                    return false;
                }
                s.arrived(target, (int) read);
            }
            return true;
        });
    }

    /** Returns false if the page cache surely lacks some of these bytes. Unlike a read, this loads none of them. */
    boolean mayBeCached(Descriptor file, long position, int length) throws IOException {
        return !hasCachestat
                || call(s -> {
                    s.cachestat.setAtIndex(ValueLayout.JAVA_LONG, 0, position);
                    s.cachestat.setAtIndex(ValueLayout.JAVA_LONG, 1, length);
                    long range = s.cachestat.address();
                    if (LinuxFunctions.Syscall.CACHESTAT.call(s.state, file.number, range, range + 16, 0, 0) != 0) {
                        hasCachestat = false;
                        return true;
                    }
                    long pages = (position + length - 1) / LinuxFunctions.PAGE_BYTES
                            - position / LinuxFunctions.PAGE_BYTES
                            + 1;
                    return s.cachestat.getAtIndex(ValueLayout.JAVA_LONG, 2) >= pages;
                });
    }

    /** Makes one call. Linux before 6.14 and some file systems do not support {@link #RWF_DONTCACHE}. */
    private static long readPiece(CallMemory s, Descriptor file, MemorySegment piece, long position, int flags)
            throws Throwable {
        if (flags == 0) {
            return LinuxFunctions.pread(s.state, file.number, piece, position);
        }
        s.iovec.set(ValueLayout.ADDRESS, 0, piece);
        s.iovec.set(ValueLayout.JAVA_LONG, 8, piece.byteSize());
        long read = LinuxFunctions.preadv2(s.state, file.number, s.iovec, 1, position, flags);
        boolean refused = read < 0 && (flags & RWF_DONTCACHE) != 0 && s.errno() == EOPNOTSUPP;
        return refused ? readPiece(s, file, piece, position, flags & ~RWF_DONTCACHE) : read;
    }

    /** Writes all remaining bytes. */
    void write(Descriptor file, ByteBuffer source, long position) throws IOException {
        int begin = source.position();
        call(s -> {
            while (source.hasRemaining()) {
                MemorySegment piece = s.pieceOf(source);
                long written = LinuxFunctions.pwrite(s.state, file.number, piece, position + source.position() - begin);
                if (written == 0) {
                    throw new IOException(file.file + ": write: the system wrote 0 bytes");
                }
                if (written > 0) {
                    source.position(source.position() + (int) written);
                } else {
                    s.require(s.errno() == EINTR, file, "write");
                }
            }
            return true;
        });
    }

    /** Syncs the data and the size of a file (fdatasync). */
    void forceData(Descriptor file) throws IOException {
        call(s -> s.require(LinuxFunctions.fdatasync(s.state, file.number) == 0, file, "fdatasync"));
    }

    /** Syncs everything (fsync), as directories need it. */
    void force(Descriptor file) throws IOException {
        call(s -> s.require(LinuxFunctions.fsync(s.state, file.number) == 0, file, "fsync"));
    }

    /** Returns the size in bytes. */
    long size(Descriptor file) throws IOException {
        return call(s -> {
            long size = LinuxFunctions.lseek(s.state, file.number, 0, SEEK_END);
            s.require(size >= 0, file, "lseek");
            return size;
        });
    }

    /**
     * Returns the first offset, from the given one on, where the file may have data. Everything before it is zero.
     * Returns {@link Long#MAX_VALUE} if there is none.
     */
    long nextData(Descriptor file, long position) throws IOException {
        return call(s -> {
            long found = LinuxFunctions.lseek(s.state, file.number, position, SEEK_DATA);
            if (found >= 0) {
                return found;
            }
            return s.errno() == ENXIO ? Long.MAX_VALUE : position; // Some file systems cannot tell.
        });
    }

    /** Sets the size of a file. */
    void truncate(Descriptor file, long size) throws IOException {
        call(s -> {
            while (LinuxFunctions.ftruncate(s.state, file.number, size) < 0) {
                s.require(s.errno() == EINTR, file, "truncate");
            }
            return true;
        });
    }

    /**
     * Allocates the blocks of a file up to {@code size}.
     *
     * @return false if the file system does not support it
     */
    boolean allocate(Descriptor file, long size) throws IOException {
        return call(s -> {
            while (LinuxFunctions.fallocate(s.state, file.number, 0, 0, size) < 0) {
                if (s.errno() == EOPNOTSUPP) {
                    return false;
                }
                s.require(s.errno() == EINTR, file, "fallocate");
            }
            return true;
        });
    }

    /** Returns the disk space of a file in bytes, or {@link Long#MAX_VALUE} if the system does not report it. */
    long blockBytes(Descriptor file) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment path = arena.allocate(1);
            MemorySegment result = arena.allocate(STATX_BYTES, Long.BYTES);
            int outcome =
                    call(s -> LinuxFunctions.statx(s.state, file.number, path, AT_EMPTY_PATH, STATX_BLOCKS, result));
            return outcome == 0 ? 512 * result.get(ValueLayout.JAVA_LONG, STATX_BLOCKS_OFFSET) : Long.MAX_VALUE;
        }
    }

    /** True if the file exists, and lies on ext4, one of its predecessors, or XFS. */
    boolean isOnExt4OrXfs(Path file) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment path = nameOf(file, arena);
            MemorySegment result = arena.allocate(STATFS_BYTES, Long.BYTES);
            int outcome = call(s -> LinuxFunctions.statfs(s.state, path, result));
            long magic = result.get(ValueLayout.JAVA_LONG, 0);
            return outcome == 0 && (magic == EXT4_MAGIC || magic == XFS_MAGIC);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** True if the system reports that the link count of a file is 0. */
    boolean hasNoName(Descriptor file) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment path = arena.allocate(1);
            MemorySegment result = arena.allocate(STATX_BYTES, Long.BYTES);
            int outcome =
                    call(s -> LinuxFunctions.statx(s.state, file.number, path, AT_EMPTY_PATH, STATX_NLINK, result));
            return outcome == 0
                    && (result.get(ValueLayout.JAVA_INT, 0) & STATX_NLINK) != 0
                    && result.get(ValueLayout.JAVA_INT, STATX_NLINK_OFFSET) == 0;
        }
    }

    /**
     * True if no process has opened the file besides, or still maps it through a descriptor that it has closed. Linux
     * grants a write lease only then (fcntl(2)). It also refuses if leases are off, or if another user owns the file.
     *
     * <p>The lease is returned at once. A process that opens the file in between makes Linux send a signal. The usual
     * one, SIGIO, would end this process, so it is replaced by SIGURG, which is ignored.
     */
    boolean isOnlyDescriptor(Descriptor file) throws IOException {
        return call(s -> LinuxFunctions.fcntl(s.state, file.number, F_SETSIG, SIGURG) == 0
                && LinuxFunctions.fcntl(s.state, file.number, F_SETLEASE, F_WRLCK) == 0
                && LinuxFunctions.fcntl(s.state, file.number, F_SETLEASE, F_UNLCK) == 0);
    }

    /**
     * Maps a part of a file.
     *
     * @param from offset of the part: a multiple of the system's page size
     * @param size more than 0
     * @param arena unmaps the part when it is closed
     * @return null if the system refuses
     */
    @Nullable
    MemorySegment map(Descriptor file, boolean writable, long from, long size, Arena arena) throws IOException {
        int protection = writable ? PROT_READ | PROT_WRITE : PROT_READ;
        long address = call(
                s -> LinuxFunctions.mmap(s.state, MemorySegment.NULL, size, protection, MAP_SHARED, file.number, from));
        return address == MAP_FAILED ? null : LinuxFunctions.mapping(address, size, arena);
    }

    /**
     * Replaces a mapping by a mapping of another part of the file, readable and writable.
     *
     * @param mapping the result of {@link #map}
     * @param from offset of the new part: a multiple of the system's page size
     * @return false if the system refuses; then the old part may be unmapped
     */
    boolean remap(Descriptor file, MemorySegment mapping, long from) throws IOException {
        long address = call(s -> LinuxFunctions.mmap(
                s.state,
                mapping,
                mapping.byteSize(),
                PROT_READ | PROT_WRITE,
                MAP_SHARED | MAP_FIXED,
                file.number,
                from));
        return address != MAP_FAILED;
    }

    /**
     * Maps anonymous memory. It is zero, and the system allocates each page on first use.
     *
     * @param size more than 0
     * @param arena unmaps the memory when it is closed
     * @return null if the system refuses
     */
    @Nullable
    MemorySegment mapMemory(long size, Arena arena) {
        try {
            long address = call(s -> LinuxFunctions.mmap(
                    s.state, MemorySegment.NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
            return address == MAP_FAILED ? null : LinuxFunctions.mapping(address, size, arena);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Returns pages of memory to the system. The memory then reads as zero, and may be used again.
     *
     * @param memory the result of {@link #mapMemory}; the system refuses, and changes nothing, unless it starts at a
     *     page
     */
    void discard(MemorySegment memory) {
        try {
            call(s -> LinuxFunctions.madvise(s.state, memory, MADV_DONTNEED));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Advises the system that a file is read at random, which turns off readahead. The system may refuse. */
    void adviseRandom(Descriptor file) throws IOException {
        call(s -> LinuxFunctions.fadvise(s.state, file.number, 0, 0, POSIX_FADV_RANDOM));
    }

    /** Advises the system to read a part of a file into memory, without waiting. The system may refuse. */
    void adviseWillNeed(Descriptor file, long from, long size) throws IOException {
        call(s -> LinuxFunctions.fadvise(s.state, file.number, from, size, POSIX_FADV_WILLNEED));
    }

    /**
     * Sets the nice value of the calling thread, from 0 to 19 (lowest priority). Nothing changes if the system refuses.
     */
    void setNiceness(int niceness) {
        try {
            call(s -> LinuxFunctions.setpriority(s.state, PRIO_PROCESS, CALLING_THREAD, niceness));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** One or more system calls. */
    @FunctionalInterface
    private interface Call<T> {
        T make(CallMemory s) throws Throwable; // Method handles declare Throwable. Only IOException occurs.
    }

    private <T> T call(Call<T> call) throws IOException {
        CallMemory s = spares.take();
        try {
            return call.make(s);
        } catch (IOException | RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        } finally {
            s.endCall();
            spares.giveBack(s);
        }
    }
}
