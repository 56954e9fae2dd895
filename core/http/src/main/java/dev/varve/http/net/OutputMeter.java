package dev.varve.http.net;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Charges the buffers that wait for one socket to the {@link SocketMemory}, with their whole capacity. It is the
 * handler next to the socket, so it sees the buffers of TLS too. Belongs to the connection's event loop.
 */
final class OutputMeter extends ChannelOutboundHandlerAdapter implements SocketMemory.Client {

    /** The objects on the heap for a buffer that waits. */
    private static final int BUFFER_BYTES = 192;

    /** A prompt client takes an eighth of what waits for it, and at least so much, or else all of it. */
    private static final int PROMPT_BYTES_MIN = 64 << 10;

    private static final int RING_LENGTH_MIN = 4;

    private final Connection connection;
    private final SocketMemory memory;

    /** A ring with the memory of each buffer, the oldest first. Its length is a power of two. */
    private int[] buffers = new int[RING_LENGTH_MIN];

    private int first;
    private int count;
    private int unflushed;
    private long bufferBytes;

    /** The memory of output that the protocol has not written yet. */
    private long heldBytes;

    private long chargedBytes;

    /** What the socket has taken since {@link #promptNanos}, besides its part of the oldest buffer. */
    private long takenBytes;

    private final AtomicLong messageBytes = new AtomicLong();
    private boolean behind;
    private volatile long promptNanos;
    private volatile boolean evicted;

    OutputMeter(Connection connection, SocketMemory memory) {
        this.connection = connection;
        this.memory = memory;
    }

    @Override
    public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
        // The allocator rounds sizes up, and reports the rest as writable.
        add(BUFFER_BYTES
                + (message instanceof ByteBuf bytes
                        ? Math.max(bytes.capacity(), bytes.writerIndex() + bytes.maxFastWritableBytes())
                        : 0));
        var _ = context.write(message, promise);
    }

    private void add(int bytes) {
        if (count == buffers.length) {
            int[] longer = new int[2 * count];
            for (int i = 0; i < count; i++) {
                longer[i] = buffers[(first + i) & (count - 1)];
            }
            buffers = longer;
            first = 0;
        }
        buffers[(first + count++) & (buffers.length - 1)] = bytes;
        bufferBytes += bytes;
        unflushed++;
    }

    @Override
    public void flush(ChannelHandlerContext context) {
        unflushed = 0;
        context.flush();
        measure();
    }

    /** Counts output that the protocol keeps, in place of an earlier amount. */
    void hold(long bytes) {
        heldBytes = bytes;
    }

    /** Finds out what the socket has taken, and charges the rest. */
    void measure() {
        if (count == 0 && chargedBytes == 0 && heldBytes == 0) {
            return;
        }
        ChannelOutboundBuffer pending = connection.channel().unsafe().outboundBuffer();
        for (int left = pending == null ? 0 : pending.size() + unflushed; count > left; count--) {
            bufferBytes -= buffers[first];
            takenBytes += buffers[first];
            first = (first + 1) & (buffers.length - 1);
        }
        long bytes = pending == null || evicted ? 0 : bufferBytes + heldBytes + connection.slicedBytes();
        if (bytes > 0 || chargedBytes > 0) {
            charge(bytes, pending == null ? 0 : pending.currentProgress());
        }
    }

    /** @param progress the bytes that the socket has taken of the oldest buffer */
    private void charge(long bytes, long progress) {
        long now = connection.loop().now();
        long waitingBytes = bufferBytes + connection.slicedBytes();
        if (!behind || waitingBytes == 0 || takenBytes + progress >= Math.max(PROMPT_BYTES_MIN, waitingBytes / 8)) {
            promptNanos = now;
            takenBytes = -progress;
        }
        behind = waitingBytes > 0;
        if (count == 0 && buffers.length > RING_LENGTH_MIN) {
            buffers = new int[RING_LENGTH_MIN];
            first = 0;
        }
        if (bytes != chargedBytes) {
            chargedBytes = bytes;
            memory.set(this, connection.tenant(), bytes, now);
            connection.loop().closeEvicted();
        }
    }

    @Override
    public long promptNanos() {
        return promptNanos;
    }

    /** See {@link Connection#countMessages}. */
    void countMessages(long bytes) {
        messageBytes.addAndGet(bytes);
    }

    @Override
    public long messageBytes() {
        return messageBytes.get();
    }

    @Override
    public void evict() {
        evicted = true;
        connection.loop().evict(connection);
    }
}
