package dev.varve.storage.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Native memory for a call: for errno, and for bytes copied from or to the heap. Freed by the garbage collector.
 */
final class CallMemory {

    /** A pool keeps one such object for each of many threads, so the memory for more is only borrowed. */
    private static final int OWN_BYTES = 16 << 10;

    /** Larger transfers are split. */
    private static final int LARGEST_BYTES = 256 << 10;

    final MemorySegment state = Arena.ofAuto().allocate(LinuxFunctions.STATE_LAYOUT);
    final MemorySegment iovec = Arena.ofAuto().allocate(16, 8);

    /** A {@code struct cachestat_range} of two longs, and a {@code struct cachestat} of five. */
    final MemorySegment cachestat = Arena.ofAuto().allocate(56, 8);

    private final BufferPool large;
    private MemorySegment own = MemorySegment.NULL;
    private @Nullable ByteBuffer borrowed;

    /** The memory of the last piece. */
    private MemorySegment bytes = MemorySegment.NULL;

    /** @param large see {@link #newPool} */
    CallMemory(BufferPool large) {
        this.large = large;
    }

    /** Returns a pool for large pieces. */
    static BufferPool newPool() {
        return new BufferPool(LARGEST_BYTES);
    }

    int errno() {
        return LinuxFunctions.errno(state);
    }

    /** Returns true if {@code well}, otherwise throws an exception for errno. */
    boolean require(boolean well, LinuxCalls.Descriptor file, String what) throws IOException {
        if (well) {
            return true;
        }
        String message = file.file() + ": " + what + ": " + LinuxFunctions.text(errno());
        throw errno() == LinuxCalls.ENOSPC || errno() == LinuxCalls.EDQUOT
                ? new IoErrors.DiskFullException(message)
                : new IOException(message);
    }

    /** Returns memory for the next bytes of a buffer: the buffer's own memory if it is direct. */
    MemorySegment pieceFor(ByteBuffer target) {
        return target.isDirect() ? MemorySegment.ofBuffer(target) : room(target.remaining());
    }

    /** Moves the bytes that were read to the target, and advances its position. */
    void arrived(ByteBuffer target, int read) {
        if (!target.isDirect()) {
            MemorySegment.copy(bytes, 0, MemorySegment.ofBuffer(target), 0, read);
        }
        target.position(target.position() + read);
    }

    /** Returns the next bytes of a buffer in native memory. */
    MemorySegment pieceOf(ByteBuffer source) {
        MemorySegment all = MemorySegment.ofBuffer(source);
        if (source.isDirect()) {
            return all;
        }
        MemorySegment piece = room(source.remaining());
        return piece.copyFrom(all.asSlice(0, piece.byteSize()));
    }

    private MemorySegment room(int wanted) {
        int size = Math.min(wanted, LARGEST_BYTES);
        if (size <= OWN_BYTES) {
            own = own.byteSize() == 0 ? Arena.ofAuto().allocate(OWN_BYTES, 8) : own;
            bytes = own;
        } else {
            borrowed = borrowed == null ? large.take(LARGEST_BYTES) : borrowed;
            bytes = MemorySegment.ofBuffer(borrowed);
        }
        return bytes.asSlice(0, size);
    }

    /** Returns what the call has borrowed. */
    void endCall() {
        if (borrowed != null) {
            large.giveBack(borrowed);
            borrowed = null;
            bytes = own;
        }
    }
}
