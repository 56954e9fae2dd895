package dev.varve.storage.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.lang.ref.Reference;
import org.jspecify.annotations.Nullable;

/**
 * The functions of the C library that {@link LinuxCalls} calls. Their method handles are static constants, so that the
 * compiler can inline them. A call is then as cheap as in C; otherwise it takes microseconds.
 *
 * <p>The JVM takes tens of milliseconds to link the first function of each signature. So all functions share one
 * signature of six longs, and each uses as many as it has parameters. That works because on x86-64 and AArch64 Linux
 * passes the first six integers and addresses in registers. A function ignores registers beyond its parameters, and
 * uses the lower half of a register for an {@code int}. A variadic function reads its arguments like any other. So an
 * {@code int} is passed as a long, memory as its address, and an unused parameter as 0. Only the lower half of an
 * {@code int} result counts.
 *
 * <p>Functions are looked up as the program itself would find them. So a preloaded library, such as a tool that traces
 * calls or injects faults, also intercepts these calls.
 */
@SuppressWarnings("restricted") // Java has no such calls.
final class LinuxFunctions {

    private static final Linker LINKER = Linker.nativeLinker();
    private static final Linker.Option STATE = Linker.Option.captureCallState("errno");

    /** Layout of the captured call state. On Linux it is errno alone. */
    static final MemoryLayout STATE_LAYOUT = Linker.Option.captureStateLayout();

    /** For calls whose errno is not read. */
    private static final MemorySegment UNREAD_STATE = Arena.global().allocate(STATE_LAYOUT);

    private static final FunctionDescriptor SHAPE =
            FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG);

    private static final MethodHandle DLSYM =
            LINKER.downcallHandle(LINKER.defaultLookup().findOrThrow("dlsym"), SHAPE, STATE);

    private static final MethodHandle OPEN = handle("open64");
    private static final MethodHandle CLOSE = handle("close");
    private static final MethodHandle PREAD = handle("pread64");
    private static final MethodHandle PREADV2 = handle("preadv64v2");
    private static final MethodHandle PWRITE = handle("pwrite64");
    private static final MethodHandle FDATASYNC = handle("fdatasync");
    private static final MethodHandle FSYNC = handle("fsync");
    private static final MethodHandle LSEEK = handle("lseek64");
    private static final MethodHandle FTRUNCATE = handle("ftruncate64");
    private static final MethodHandle FALLOCATE = handle("fallocate64");
    private static final MethodHandle MMAP = handle("mmap64");
    private static final MethodHandle MUNMAP = handle("munmap");
    private static final MethodHandle MADVISE = handle("madvise");
    private static final MethodHandle FADVISE = handle("posix_fadvise64");
    private static final MethodHandle FCNTL = handle("fcntl64");
    private static final MethodHandle SETPRIORITY = handle("setpriority");
    private static final MethodHandle STRERROR = handle("strerror");
    private static final MethodHandle CLOCK_GETTIME = handle("clock_gettime");

    /** Null in C libraries older than 2018. */
    private static final @Nullable MethodHandle STATX = found("statx") == 0 ? null : handle("statx");

    /** The size of a page of memory, which is not 4 KiB on all machines. */
    static final int PAGE_BYTES = pageBytes();

    /** Linked on first use, since few processes need them. */
    private static final class Sockets {
        private static final MethodHandle SOCKET = handle("socket");
        private static final MethodHandle SENDTO = handle("sendto");
    }

    /** Also linked on first use. Null in C libraries older than 2018. */
    private static final class Memory {
        private static final @Nullable MethodHandle MEMFD_CREATE =
                found("memfd_create") == 0 ? null : handle("memfd_create");
    }

    /** Also linked on first use. Null if the C library has no such function. */
    private static final class Mounts {
        private static final @Nullable MethodHandle STATFS = found("statfs") == 0 ? null : handle("statfs");
    }

    /** The system calls for which the C library has no function, with their numbers on x86-64 and AArch64. */
    enum Syscall {
        IO_SETUP(206, 0),
        IO_DESTROY(207, 1),
        IO_GETEVENTS(208, 4),
        IO_SUBMIT(209, 2),
        CACHESTAT(451, 451);

        private static final MethodHandle SYSCALL = handle("syscall");

        private final long number;

        Syscall(int onX86, int onArm) {
            number = isArm() ? onArm : onX86;
        }

        /** The caller keeps the memory alive whose addresses it passes. */
        long call(MemorySegment state, long a, long b, long c, long d, long e) {
            try {
                return (long) SYSCALL.invokeExact(state, number, a, b, c, d, e);
            } catch (Throwable failure) {
                throw new IllegalStateException(failure); // The call itself throws nothing.
            }
        }
    }

    private LinuxFunctions() {}

    static boolean isArm() {
        return System.getProperty("os.arch").equals("aarch64");
    }

    private static int pageBytes() {
        try {
            return (int) onFile(handle("getpagesize"), UNREAD_STATE, 0, 0, 0, 0);
        } catch (Throwable e) {
            throw new LinkageError("getpagesize", e);
        }
    }

    /** Links all functions, or fails. */
    static void link() {}

    private static MethodHandle handle(String name) {
        SymbolLookup library = LINKER.defaultLookup();
        String plain = name.replace("64", ""); // Not all C libraries have a second name for large files.
        long found = found(name);
        found = found == 0 ? found(plain) : found;
        MemorySegment function = found == 0 ? library.findOrThrow(plain) : MemorySegment.ofAddress(found);
        return LINKER.downcallHandle(function, SHAPE, STATE);
    }

    /** Returns the address of a function, or 0. */
    private static long found(String name) {
        try (Arena arena = Arena.ofConfined()) {
            return transfer(DLSYM, UNREAD_STATE, 0, arena.allocateFrom(name), 0, 0, 0);
        } catch (Throwable e) {
            throw new LinkageError("dlsym", e);
        }
    }

    /** Returns the errno of a call. */
    static int errno(MemorySegment state) {
        return state.get(JAVA_INT, 0);
    }

    static int open(MemorySegment state, MemorySegment path, int flags, int mode) throws Throwable {
        return (int) onMemory(OPEN, state, path, flags, mode, 0, 0, 0);
    }

    /** Also returns -1 if the C library has no such function. */
    static int memfdCreate(MemorySegment state, MemorySegment name, int flags) throws Throwable {
        MethodHandle function = Memory.MEMFD_CREATE;
        return function == null ? -1 : (int) onMemory(function, state, name, flags, 0, 0, 0, 0);
    }

    static int close(MemorySegment state, int file) throws Throwable {
        return (int) onFile(CLOSE, state, file, 0, 0, 0);
    }

    static int fdatasync(MemorySegment state, int file) throws Throwable {
        return (int) onFile(FDATASYNC, state, file, 0, 0, 0);
    }

    static int fsync(MemorySegment state, int file) throws Throwable {
        return (int) onFile(FSYNC, state, file, 0, 0, 0);
    }

    static int ftruncate(MemorySegment state, int file, long size) throws Throwable {
        return (int) onFile(FTRUNCATE, state, file, size, 0, 0);
    }

    static int fallocate(MemorySegment state, int file, int mode, long from, long size) throws Throwable {
        return (int) onFile(FALLOCATE, state, file, mode, from, size);
    }

    static int fadvise(MemorySegment state, int file, long from, long size, int advice) throws Throwable {
        return (int) onFile(FADVISE, state, file, from, size, advice);
    }

    static int fcntl(MemorySegment state, int file, int command, MemorySegment argument) throws Throwable {
        try {
            return (int) onFile(FCNTL, state, file, command, argument.address(), 0);
        } finally {
            Reference.reachabilityFence(argument);
        }
    }

    static int fcntl(MemorySegment state, int file, int command, int argument) throws Throwable {
        return (int) onFile(FCNTL, state, file, command, argument, 0);
    }

    /** Also returns -1 if the C library has no such function. */
    static int statfs(MemorySegment state, MemorySegment path, MemorySegment result) throws Throwable {
        MethodHandle function = Mounts.STATFS;
        try {
            return function == null ? -1 : (int) onMemory(function, state, path, result.address(), 0, 0, 0, 0);
        } finally {
            Reference.reachabilityFence(result);
        }
    }

    static long lseek(MemorySegment state, int file, long offset, int whence) throws Throwable {
        return onFile(LSEEK, state, file, offset, whence, 0);
    }

    /** Also returns -1 if the C library has no such function. */
    static int statx(MemorySegment state, int file, MemorySegment path, int flags, int mask, MemorySegment result)
            throws Throwable {
        if (STATX == null) {
            return -1;
        }
        try {
            return (int) transfer(STATX, state, file, path, flags, mask, result.address());
        } finally {
            Reference.reachabilityFence(result);
        }
    }

    static int setpriority(MemorySegment state, int which, int who, int priority) throws Throwable {
        return (int) (long) SETPRIORITY.invokeExact(state, (long) which, (long) who, (long) priority, 0L, 0L, 0L);
    }

    static long pread(MemorySegment state, int file, MemorySegment target, long position) throws Throwable {
        return transfer(PREAD, state, file, target, target.byteSize(), position, 0);
    }

    static long preadv2(MemorySegment state, int file, MemorySegment iovec, int count, long position, int flags)
            throws Throwable {
        return transfer(PREADV2, state, file, iovec, count, position, flags);
    }

    static long pwrite(MemorySegment state, int file, MemorySegment source, long position) throws Throwable {
        return transfer(PWRITE, state, file, source, source.byteSize(), position, 0);
    }

    static long mmap(MemorySegment state, MemorySegment at, long size, int protection, int flags, int file, long from)
            throws Throwable {
        return onMemory(MMAP, state, at, size, protection, flags, file, from);
    }

    static int madvise(MemorySegment state, MemorySegment memory, int advice) throws Throwable {
        return (int) onMemory(MADVISE, state, memory, memory.byteSize(), advice, 0, 0, 0);
    }

    static int socket(MemorySegment state, int domain, int type, int protocol) throws Throwable {
        return (int) onFile(Sockets.SOCKET, state, domain, type, protocol, 0);
    }

    static long sendto(MemorySegment state, int socket, MemorySegment message, int flags, MemorySegment address)
            throws Throwable {
        try {
            return (long) Sockets.SENDTO.invokeExact(
                    state,
                    (long) socket,
                    message.address(),
                    message.byteSize(),
                    (long) flags,
                    address.address(),
                    address.byteSize());
        } finally {
            Reference.reachabilityFence(message);
            Reference.reachabilityFence(address);
        }
    }

    /**
     * Calls a function with a descriptor and numbers. Callers inline this method, so that the compiler knows the
     * function, as in the methods below.
     */
    private static long onFile(MethodHandle function, MemorySegment state, long file, long a, long b, long c)
            throws Throwable {
        return (long) function.invokeExact(state, file, a, b, c, 0L, 0L);
    }

    /** Calls a function with a descriptor, memory, and numbers. */
    private static long transfer(
            MethodHandle function, MemorySegment state, long file, MemorySegment memory, long a, long b, long c)
            throws Throwable {
        try {
            return (long) function.invokeExact(state, file, memory.address(), a, b, c, 0L);
        } finally {
            Reference.reachabilityFence(memory); // An address does not keep its memory alive.
        }
    }

    /** Calls a function with memory and numbers. */
    private static long onMemory(
            MethodHandle function, MemorySegment state, MemorySegment memory, long a, long b, long c, long d, long e)
            throws Throwable {
        try {
            return (long) function.invokeExact(state, memory.address(), a, b, c, d, e);
        } finally {
            Reference.reachabilityFence(memory);
        }
    }

    /** Returns mapped memory that is unmapped with the arena. */
    static MemorySegment mapping(long begin, long size, Arena arena) {
        MemorySegment address = MemorySegment.ofAddress(begin);
        try {
            return address.reinterpret(size, arena, LinuxFunctions::unmap);
        } catch (IllegalStateException e) {
            unmap(address.reinterpret(size)); // The arena was closed in the meantime.
            throw e;
        }
    }

    private static void unmap(MemorySegment mapping) {
        try {
            onMemory(MUNMAP, UNREAD_STATE, mapping, mapping.byteSize(), 0, 0, 0, 0);
        } catch (Throwable e) {
            throw new IllegalStateException(e); // The call itself throws nothing.
        }
    }

    /** Reads a clock that the system has, so that the call cannot fail. */
    static void clockGettime(int clock, MemorySegment result) {
        try {
            transfer(CLOCK_GETTIME, UNREAD_STATE, clock, result, 0, 0, 0);
        } catch (Throwable e) {
            throw new IllegalStateException(e); // The call itself throws nothing.
        }
    }

    /** Returns the system's message for an error. */
    static String text(int errno) {
        try {
            long text = (long) STRERROR.invokeExact(UNREAD_STATE, (long) errno, 0L, 0L, 0L, 0L, 0L);
            return MemorySegment.ofAddress(text).reinterpret(Long.MAX_VALUE).getString(0);
        } catch (Throwable e) {
            throw new IllegalStateException(e); // The call itself throws nothing.
        }
    }
}
