package dev.varve.replication.transport;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelPromise;
import io.netty.channel.PendingWriteQueue;
import org.jspecify.annotations.Nullable;

/**
 * Hands large frames to the socket in slices, one at a time. Netty copies all that it is given off the heap at once, so
 * a slow peer would otherwise cost a second copy of each frame. Later frames queue behind a large one. Confined to its
 * event loop.
 */
final class FrameWriter extends ChannelDuplexHandler {

    private static final int SLICE_BYTES = 128 << 10;

    private final StallTimer stall;

    /** Null unless a large frame is being written, which is then the first. They count against the watermark. */
    private @Nullable PendingWriteQueue frames;

    FrameWriter(StallTimer stall) {
        this.stall = stall;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object bytes) {
        stall.heard();
        context.fireChannelRead(bytes);
    }

    @Override
    public void write(ChannelHandlerContext context, Object frame, ChannelPromise promise) {
        if (frames != null) {
            frames.add(frame, promise.unvoid());
        } else if (((ByteBuf) frame).readableBytes() <= SLICE_BYTES) {
            var _ = context.write(frame, promise);
        } else {
            PendingWriteQueue queue = new PendingWriteQueue(context);
            frames = queue;
            queue.add(frame, promise.unvoid());
            writeNext(context, queue);
        }
    }

    private void writeNext(ChannelHandlerContext context, PendingWriteQueue queue) {
        while (queue.current() instanceof ByteBuf frame) {
            if (frame.readableBytes() > SLICE_BYTES) {
                writeSlice(context, queue, frame);
                return;
            }
            var _ = queue.removeAndWrite();
        }
        frames = null;
        stall.stop();
        context.flush();
    }

    private void writeSlice(ChannelHandlerContext context, PendingWriteQueue queue, ByteBuf frame) {
        ByteBuf slice = context.alloc().directBuffer(SLICE_BYTES);
        frame.readBytes(slice, SLICE_BYTES);
        stall.advance();
        var _ = context.writeAndFlush(slice).addListener(written -> {
            if (written.isSuccess()) {
                context.executor().execute(() -> writeNext(context, queue)); // Other connections get their turn.
            } else {
                var _ = context.close(); // No frame may follow a part of one.
                frames = null;
                stall.stop();
                queue.removeAndFailAll(written.cause());
            }
        });
    }
}
