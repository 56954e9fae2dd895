package dev.varve.storage.io;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.varve.storage.io.LinuxFunctions.Syscall;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * A context of Linux AIO (io_setup(2)), with an aligned buffer for each of its slots. A slot has one read at a time.
 * Not thread-safe. Tests override methods to inject faults.
 */
class AioContext implements AutoCloseable {

    /** A device has its full rate with fewer reads at once, and the queue of some has no room for more. */
    static final int SLOTS = 64;

    /** The largest alignment that direct reads may need. */
    static final int ALIGNMENT_MAX = 4 << 10;

    static final int EINVAL = 22;
    static final int EOPNOTSUPP = 95;

    private static final int BUFFER_BYTES = DirectReads.PIECE_BYTES_MAX + 2 * ALIGNMENT_MAX;

    // The size and the fields of a struct iocb. Its operation 0 is a read.
    private static final int IOCB_BYTES = 64;
    private static final int IOCB_DATA = 0;
    private static final int IOCB_RW_FLAGS = 12;
    private static final int IOCB_FILE = 20;
    private static final int IOCB_BUFFER = 24;
    private static final int IOCB_LENGTH = 32;
    private static final int IOCB_OFFSET = 40;

    // The size and the fields of a struct io_event.
    private static final int EVENT_BYTES = 32;
    private static final int EVENT_DATA = 0;
    private static final int EVENT_RESULT = 16;

    /** Learns the end of each read. */
    @FunctionalInterface
    interface Listener {
        /** The result is the number of bytes, or the negated errno. */
        void ended(int slot, int result);
    }

    private final long id;
    private final int flags;
    private final Arena arena = Arena.ofAuto();
    private final MemorySegment state = arena.allocate(LinuxFunctions.STATE_LAYOUT);
    private final MemorySegment blocks = arena.allocate((long) SLOTS * IOCB_BYTES, Long.BYTES);
    private final MemorySegment prepared = arena.allocate(JAVA_LONG, SLOTS);
    private final MemorySegment events = arena.allocate((long) SLOTS * EVENT_BYTES, Long.BYTES);
    private final MemorySegment timeout = arena.allocate(JAVA_LONG, 2);
    private final MemorySegment buffers = arena.allocate((long) SLOTS * BUFFER_BYTES, ALIGNMENT_MAX);
    private int preparedCount;

    /**
     * @param id a result of {@link #setUp}
     * @param flags those of preadv2(2) for each read
     */
    AioContext(long id, int flags) {
        this.id = id;
        this.flags = flags;
    }

    /** Returns a context that fails a read rather than wait to start it, or null if the system refuses. */
    static @Nullable AioContext open() {
        long id = setUp();
        return id == 0 ? null : new AioContext(id, LinuxCalls.RWF_NOWAIT);
    }

    /** Returns the id of a new context, or 0 if the system refuses. */
    static long setUp() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment id = arena.allocate(JAVA_LONG);
            MemorySegment state = arena.allocate(LinuxFunctions.STATE_LAYOUT);
            return Syscall.IO_SETUP.call(state, SLOTS, id.address(), 0, 0, 0) == 0 ? id.get(JAVA_LONG, 0) : 0;
        }
    }

    /** Adds a read to the next {@link #submit}. The descriptor must stay open until then. */
    void prepare(int slot, int descriptor, long offset, int length) {
        long at = (long) slot * IOCB_BYTES;
        blocks.set(JAVA_LONG, at + IOCB_DATA, slot);
        blocks.set(JAVA_INT, at + IOCB_RW_FLAGS, flags);
        blocks.set(JAVA_INT, at + IOCB_FILE, descriptor);
        blocks.set(JAVA_LONG, at + IOCB_BUFFER, buffers.address() + (long) slot * BUFFER_BYTES);
        blocks.set(JAVA_LONG, at + IOCB_LENGTH, length);
        blocks.set(JAVA_LONG, at + IOCB_OFFSET, offset);
        prepared.setAtIndex(JAVA_LONG, preparedCount++, blocks.address() + at);
    }

    /** Starts the prepared reads. A read that the system refuses ends within this call. */
    void submit(Listener listener) {
        int count = preparedCount;
        preparedCount = 0;
        for (int next = 0; next < count; ) {
            long list = prepared.address() + (long) next * Long.BYTES;
            long started = Syscall.IO_SUBMIT.call(state, id, count - next, list, 0, 0);
            if (started > 0) {
                next += (int) started;
            } else { // The error is that of the first read.
                int slot = (int) ((prepared.getAtIndex(JAVA_LONG, next++) - blocks.address()) / IOCB_BYTES);
                listener.ended(slot, -LinuxFunctions.errno(state));
            }
        }
    }

    /**
     * Reports the reads that have ended.
     *
     * @param nanos how long to wait for the first one; less than a second
     */
    void reap(long nanos, Listener listener) {
        timeout.setAtIndex(JAVA_LONG, 1, nanos);
        long count = Syscall.IO_GETEVENTS.call(state, id, 1, SLOTS, events.address(), timeout.address());
        for (long at = 0; at < count * EVENT_BYTES; at += EVENT_BYTES) { // A signal gives -1, and loses no event.
            listener.ended(
                    (int) events.get(JAVA_LONG, at + EVENT_DATA), (int) events.get(JAVA_LONG, at + EVENT_RESULT));
        }
    }

    /** Returns bytes from the buffer of a slot whose read has ended. */
    byte[] bytes(int slot, int from, int length) {
        return buffers.asSlice((long) slot * BUFFER_BYTES + from, length).toArray(JAVA_BYTE);
    }

    /** Waits until the system no longer uses the buffers. Reports no read. */
    @Override
    public void close() {
        var _ = Syscall.IO_DESTROY.call(state, id, 0, 0, 0, 0);
    }
}
