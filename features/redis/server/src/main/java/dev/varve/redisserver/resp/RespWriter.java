package dev.varve.redisserver.resp;

import dev.varve.redis.RespEncoder;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.CompositeByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.buffer.UnpooledHeapByteBuf;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Encodes replies into the output of a connection. The output for a large reply is a composite buffer, which refers to
 * the values instead of copying them. Not thread-safe.
 */
final class RespWriter extends RespEncoder {

    private static final int ERROR_BYTES_MAX = 32;

    /** A composite refers to values of this size, and gets other bytes in parts of about this size. */
    private static final int PART_BYTES = 1 << 10;

    private final Output output;
    private final int start;

    private ByteBuf out;

    /** Where short pieces go: the output itself, or the next part of a composite. */
    private ByteBuf next;

    /** The task for the end of the value that is being written; or null. */
    private @Nullable Runnable released;

    /** A value in a composite, which reports its end. */
    private static final class Lent extends UnpooledHeapByteBuf {
        private final Runnable released;

        Lent(byte[] bytes, Runnable released) {
            super(UnpooledByteBufAllocator.DEFAULT, bytes, bytes.length);
            this.released = released;
        }

        @Override
        protected void deallocate() {
            super.deallocate();
            released.run();
        }
    }

    /** The owner of the output. */
    interface Output {
        /** Replaces the output by a composite that begins with the same bytes, and returns it. */
        CompositeByteBuf inParts();
    }

    /** @param version3 whether the client has asked for RESP3 */
    RespWriter(ByteBuf out, Output output, boolean version3) {
        super(version3);
        this.output = output;
        this.out = out;
        this.next = out instanceof CompositeByteBuf ? Unpooled.buffer() : out;
        this.start = out.writerIndex();
    }

    /** The index of the reply in the output. */
    int start() {
        return start;
    }

    int writtenBytes() {
        return out.writerIndex() - start;
    }

    /** Returns the beginning of what was written if that is an error; otherwise null. */
    @Nullable
    String writtenError() {
        int length = writtenBytes();
        return length == 0 || out.getByte(start) != '-'
                ? null
                : out.toString(start + 1, Math.min(length - 1, ERROR_BYTES_MAX), StandardCharsets.ISO_8859_1);
    }

    /** Writes a bulk string, and runs a task when the output no longer refers to the array. */
    void bulk(byte[] bytes, Runnable whenReleased) {
        released = whenReleased;
        try {
            bulk(bytes);
        } finally {
            if (released != null) { // The bytes were copied.
                released = null;
                whenReleased.run();
            }
        }
    }

    @Override
    public void encoded(byte[] bytes) {
        if (bytes.length >= Allocator.LARGE_BYTES && !(out instanceof CompositeByteBuf)) { // As in ECHO.
            out = output.inParts();
            next = Unpooled.buffer();
        }
        if (out instanceof CompositeByteBuf parts && next.readableBytes() + bytes.length >= PART_BYTES) {
            finish();
            if (bytes.length >= PART_BYTES) {
                ByteBuf value = released == null ? Unpooled.wrappedBuffer(bytes) : new Lent(bytes, released);
                released = null;
                parts.addComponent(true, value);
                return;
            }
        }
        next.writeBytes(bytes);
    }

    /** Completes the output. It must be called after the reply. */
    void finish() {
        if (out instanceof CompositeByteBuf parts && next.isReadable()) {
            parts.addComponent(true, Unpooled.wrappedBuffer(ByteBufUtil.getBytes(next)));
            next.clear();
        }
    }

    @Override
    protected void put(char character) {
        next.writeByte(character);
    }
}
