package dev.varve.storage.io;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;

/**
 * Lends direct buffers, and keeps as many as have been in use at once, up to a limit. Only the pages that were written
 * take memory. Those of a buffer that it does not keep are freed at once, since a garbage collection may be far off.
 * Thread-safe.
 */
public final class BufferPool {

    private static final int LARGEST_KEPT_BYTES = 4 << 20;

    /** The heap is the measure of a process's memory. A small container has little room beside it. */
    private static final long KEPT_BYTES_MAX =
            Math.clamp(Runtime.getRuntime().maxMemory() / 24, LARGEST_KEPT_BYTES, 16 << 20);

    private final int leastBytes;
    private final long keptBytesMax;

    /** The most recently used come first. Guarded by this, like the following field. */
    private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>();

    private long keptBytes;

    /** @param leastBytes size of the smallest buffer */
    public BufferPool(int leastBytes) {
        this(leastBytes, KEPT_BYTES_MAX);
    }

    BufferPool(int leastBytes, long keptBytesMax) {
        this.leastBytes = leastBytes;
        this.keptBytesMax = keptBytesMax;
    }

    /** Lends a cleared buffer of at least this size. */
    public ByteBuffer take(int bytes) {
        synchronized (this) {
            for (Iterator<ByteBuffer> each = buffers.iterator(); each.hasNext(); ) {
                ByteBuffer kept = each.next();
                if (kept.capacity() >= bytes) {
                    each.remove(); // Not remove(kept): it could remove another buffer with equal contents.
                    keptBytes -= kept.capacity();
                    return kept.clear();
                }
            }
        }
        return LazyMemory.allocatePages(Math.max(leastBytes, bytes)).asByteBuffer();
    }

    /**
     * Returns a buffer, whose contents are then lost. The pool drops the least recently used, so small ones cannot keep
     * out a large one.
     */
    public void giveBack(ByteBuffer buffer) {
        for (ByteBuffer dropped : buffer.capacity() <= LARGEST_KEPT_BYTES ? keep(buffer) : List.of(buffer)) {
            LazyMemory.discard(MemorySegment.ofBuffer(dropped.clear()));
        }
    }

    /** Returns the buffers that must go instead. */
    private synchronized List<ByteBuffer> keep(ByteBuffer buffer) {
        buffers.addFirst(buffer);
        keptBytes += buffer.capacity();
        if (keptBytes <= keptBytesMax) {
            return List.of();
        }
        List<ByteBuffer> dropped = new ArrayList<>();
        while (keptBytes > keptBytesMax) {
            dropped.add(buffers.removeLast());
            keptBytes -= dropped.getLast().capacity();
        }
        return dropped;
    }
}
