package dev.varve.http.net;

import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Sends large buffers of the heap in slices, while the socket is writable. Netty would copy each whole buffer into
 * direct memory first. Later output waits behind such a buffer. A connection gets this handler with its first large
 * answer. Belongs to the connection's event loop.
 */
final class SlicedOutput extends ChannelDuplexHandler {

    private static final int SLICE_BYTES = 64 << 10;

    /** @param heldBytes its memory, which stays in use until the last slice is cut */
    private record Pending(ByteBuf bytes, ChannelPromise promise, long heldBytes) {}

    private final Queue<Pending> queue = new ArrayDeque<>(2);
    private long heldBytes;
    private long passedBytes;
    private boolean passing;
    private boolean writabilityChanged;

    /** Returns whether a buffer must leave in slices. */
    static boolean isLarge(ByteBuf bytes) {
        return bytes.readableBytes() >= Allocator.LARGE_BYTES && !bytes.isDirect();
    }

    /** The memory of the output that waits here. */
    long heldBytes() {
        return heldBytes;
    }

    /** The size of all slices so far. */
    long passedBytes() {
        return passedBytes;
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        if (message instanceof ByteBuf bytes && context.channel().isActive() && (isLarge(bytes) || !queue.isEmpty())) {
            queue.add(new Pending(bytes, promise, bytes.capacity()));
            heldBytes += bytes.capacity();
            pass(context, false);
        } else {
            var _ = context.write(message, promise);
        }
    }

    @Override
    public void flush(ChannelHandlerContext context) {
        if (queue.isEmpty() || passing) {
            context.flush();
        } else {
            pass(context, true);
        }
    }

    @Override
    public void channelWritabilityChanged(ChannelHandlerContext context) {
        writabilityChanged = true;
        pass(context, !queue.isEmpty() && context.channel().isWritable());
    }

    /** Afterwards the queue is empty, or the channel is not writable. Only then does the connection hear of changes. */
    private void pass(ChannelHandlerContext context, boolean flushes) {
        if (passing) {
            return;
        }
        passing = true;
        try {
            do {
                while (!queue.isEmpty() && context.channel().isWritable()) {
                    passSlice(context);
                }
                if (flushes) {
                    context.flush();
                }
            } while (!queue.isEmpty() && context.channel().isWritable());
        } finally {
            passing = false;
        }
        if (writabilityChanged) {
            writabilityChanged = false;
            context.fireChannelWritabilityChanged();
        }
    }

    private void passSlice(ChannelHandlerContext context) {
        Pending next = queue.element();
        int length = Math.min(SLICE_BYTES, next.bytes.readableBytes());
        ByteBuf slice = context.alloc().directBuffer(length).writeBytes(next.bytes, length);
        passedBytes += length;
        boolean isLast = !next.bytes.isReadable();
        if (isLast) {
            queue.remove();
            heldBytes -= next.heldBytes;
            next.bytes.release();
        }
        var _ = context.write(slice, isLast ? next.promise : context.voidPromise());
    }

    @Override
    public void channelInactive(ChannelHandlerContext context) {
        heldBytes = 0;
        for (Pending next = queue.poll(); next != null; next = queue.poll()) {
            var _ = context.write(next.bytes, next.promise); // The closed channel releases it, and fails the promise.
        }
        context.fireChannelInactive();
    }
}
