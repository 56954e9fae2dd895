package dev.varve.storage.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import org.jspecify.annotations.Nullable;

/**
 * Maps the preallocated part of a file, so that small writes need no system call. Written bytes are in the page cache,
 * as after write(2), and survive the process.
 *
 * <p>One window of the file is mapped at a time, and moves with the writes. Before the kernel writes back a page that
 * is mapped writable, it interrupts the other processors that run this process, once for each page. So most pages
 * should be unmapped by then.
 *
 * <p>The window moves by a call that maps another part in its place, since closing an arena for each move would stop
 * every thread for a moment. The window is unmapped as soon as no more writes will come, since a mapping keeps the
 * blocks of a deleted file.
 *
 * <p>Thread safety: {@link #write} by one thread at a time; {@link #close} by any.
 */
final class FileMapping {

    private static final long WINDOW_BYTES = 4L << 20;

    private final LinuxFile file;
    private final long size;
    private final Arena arena = Arena.ofShared();

    /** The mapped window; null before the first use. Written under this. */
    private volatile @Nullable ByteBuffer window;

    /** Offset of the window in the file. Used by the writing thread. */
    private long windowBegin;

    /** True if nothing can be mapped any more. Guarded by this. */
    private boolean ended;

    /**
     * @param size size up to which the file has allocated blocks; a write to a page without a block could end the
     *     process
     */
    FileMapping(LinuxFile file, long size) {
        this.file = file;
        this.size = size;
    }

    /**
     * Writes the remaining bytes of the source, and advances its position.
     *
     * @return false, with nothing or a part written, if the write would exceed the preallocated part or cannot be
     *     mapped
     */
    boolean write(ByteBuffer source, long position) throws IOException {
        if (position + source.remaining() > size) {
            return false;
        }
        long at = position;
        while (source.hasRemaining()) {
            ByteBuffer target = window;
            if (target == null || at < windowBegin || at - windowBegin >= target.capacity()) {
                target = move(at - at % WINDOW_BYTES);
                if (target == null) {
                    return false;
                }
            }
            int offset = (int) (at - windowBegin);
            int length = Math.min(source.remaining(), target.capacity() - offset);
            try {
                target.put(offset, source, source.position(), length);
            } catch (IllegalStateException e) {
                throw new ClosedChannelException();
            }
            source.position(source.position() + length);
            at += length;
        }
        return true;
    }

    /** Moves the window to an offset of the file and returns it, or null if the system refuses. */
    private synchronized @Nullable ByteBuffer move(long begin) throws IOException {
        if (ended) {
            return null;
        }
        ByteBuffer moved = window;
        if (moved == null) {
            MemorySegment mapped = file.map(true, begin, Math.min(WINDOW_BYTES, size), arena);
            moved = mapped == null ? null : mapped.asByteBuffer();
            ended = moved == null;
        } else {
            ended = !file.remap(MemorySegment.ofBuffer(moved), begin);
        }
        windowBegin = begin;
        window = ended ? null : moved;
        return window;
    }

    /** Unmaps the file. Called once. */
    synchronized void close() {
        ended = true;
        arena.close();
    }
}
