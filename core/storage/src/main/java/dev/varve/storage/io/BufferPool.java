package dev.varve.storage.io;

import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Iterator;

/**
 * Lends direct buffers. They are reused, since a new one takes memory until the next garbage collection. Thread-safe.
 */
public final class BufferPool {

    private static final int LARGEST_KEPT_BYTES = 4 << 20;
    private static final int BUFFERS_KEPT = 4;

    private final int leastBytes;

    /** The most recently used come first. Guarded by this, like the following fields. */
    private final ArrayDeque<ByteBuffer> buffers = new ArrayDeque<>();

    private long keptBytes;
    private long keptBytesMax;

    /** @param leastBytes size of the smallest buffer */
    public BufferPool(int leastBytes) {
        this.leastBytes = leastBytes;
    }

    /** Lets the pool keep more than four buffers, as long as all together have at most this size. */
    public synchronized void keepUpTo(long bytes) {
        keptBytesMax = bytes;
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
        return ByteBuffer.allocateDirect(Math.max(leastBytes, bytes));
    }

    /** Returns a buffer. The pool drops the least recently used, so small ones cannot keep out a large one. */
    public synchronized void giveBack(ByteBuffer buffer) {
        if (buffer.capacity() <= LARGEST_KEPT_BYTES) {
            buffers.addFirst(buffer);
            keptBytes += buffer.capacity();
        }
        while (buffers.size() > BUFFERS_KEPT && keptBytes > keptBytesMax) {
            keptBytes -= buffers.removeLast().capacity();
        }
    }
}
