package dev.varve.replication.transport;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.TooLongFrameException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Splits incoming bytes into frames. Invalid input throws an exception, which closes the connection: nothing after it
 * could be trusted.
 *
 * <p>The body of a large frame is charged to the {@link Allocator} first, and then read straight into its array. A
 * request for which there is no memory is skipped, and its receiver refuses it. Waiting would hold up the heartbeats
 * behind it.
 *
 * <p>Only a forwarded write waits for a moment, and the connection with it. Its sender cannot repeat it once a later
 * write of the same key has passed. Confined to its event loop.
 */
final class FrameDecoder extends ByteToMessageDecoder {

    private static final int TLS_ALERT = 21;
    private static final int TLS_HANDSHAKE = 22;

    /** The fields that the checksum covers, up to the body of a frame without an envelope. */
    private static final int HEAD_BYTES = FrameFormat.HEADER_BYTES - 8;

    /** Raft's usual messages are never refused. Each leader limits those that it has in flight. */
    private static final int USUAL_BYTES_MAX = 1 << 20;

    /** A wait ends before the sender takes the connection for broken; see {@link PeerLink}. */
    private static final int WAIT_MILLIS_MIN = 1500;

    private static final byte[] NO_BODY = {};

    private final int maxFrameBytes;
    private final Allocator allocator;
    private final StallTimer stall;

    /** The large frame that is arriving, or null. */
    private @Nullable Arrival arrival;

    private int limitBytes = FrameFormat.MAX_HELLO_BYTES;
    private boolean broken;

    /** Null if no request may wait. */
    private @Nullable Runnable regulate;

    private int waitMillis;

    /** True from a wait that has brought nothing until a write gets memory again. No write waits meanwhile. */
    private boolean hasWaitedInVain;

    FrameDecoder(int maxFrameBytes, Allocator allocator, StallTimer stall) {
        this.allocator = allocator;
        this.stall = stall;
        this.maxFrameBytes = maxFrameBytes;
    }

    /** Accepts frames of the full size from now on, because the peer has proven its identity. */
    void trust() {
        limitBytes = maxFrameBytes;
    }

    /**
     * Lets forwarded writes wait for their memory.
     *
     * @param regulate runs when {@link #isWaiting} has changed. It must stop or resume the reading
     */
    void letWritesWait(TransportOptions options, Runnable regulate) {
        this.waitMillis = Math.max(WAIT_MILLIS_MIN, options.patienceMillis() / 4 * 3);
        this.regulate = regulate;
    }

    /** Returns whether a frame waits for its memory. */
    boolean isWaiting() {
        return arrival != null && arrival.isWaiting;
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext context) throws Exception {
        if (isWaiting()) { // The superclass would read on, since it has got no frame.
            context.fireChannelReadComplete();
        } else {
            super.channelReadComplete(context);
        }
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        if (broken) {
            in.skipBytes(in.readableBytes());
            return;
        }
        broken = true;
        Frame frame = arrival == null ? next(context, in) : proceed(arrival, in);
        broken = false;
        if (frame != null) {
            out.add(frame);
        }
    }

    /** Returns the next frame, or null if it is not complete yet. Throws an exception as soon as a field is invalid. */
    private @Nullable Frame next(ChannelHandlerContext context, ByteBuf in) {
        if (in.readableBytes() < FrameFormat.LENGTH_BYTES) {
            return null;
        }
        long length = in.getUnsignedIntLE(in.readerIndex());
        if (length < FrameFormat.MIN_LENGTH) {
            throw new CorruptedFrameException("a frame of " + length + " bytes is too short for its header");
        }
        if (length + FrameFormat.LENGTH_BYTES > limitBytes) {
            if (limitBytes == FrameFormat.MAX_HELLO_BYTES && isTls(in)) {
                throw new CorruptedFrameException(
                        "the peer uses TLS, but this node does not: give --raft-tls-cert to all nodes, or to none");
            }
            throw new TooLongFrameException("a frame of " + (length + FrameFormat.LENGTH_BYTES)
                    + " bytes exceeds the limit of " + limitBytes + " (maxFrameBytes)");
        }
        boolean isLarge = length >= Allocator.LARGE_BYTES;
        if (in.readableBytes()
                < (isLarge ? FrameFormat.HEADER_BYTES + Envelope.BYTES : FrameFormat.LENGTH_BYTES + length)) {
            return null;
        }
        in.skipBytes(FrameFormat.LENGTH_BYTES);
        int expected = in.readIntLE();
        boolean enveloped = in.getByte(in.readerIndex() + 9) == FrameFormat.ENVELOPED
                && length >= FrameFormat.MIN_LENGTH + Envelope.BYTES;
        int envelopeBytes = enveloped ? Envelope.BYTES : 0;
        byte[] head = new byte[HEAD_BYTES + envelopeBytes];
        in.readBytes(head);
        int bodyBytes = (int) length - FrameFormat.MIN_LENGTH - envelopeBytes;
        if (isLarge) {
            Arrival large = new Arrival(head, expected, bodyBytes);
            arrival = large;
            reserve(context, large);
            return proceed(large, in);
        }
        byte[] body = new byte[bodyBytes];
        in.readBytes(body);
        CRC32C crc = new CRC32C();
        crc.update(head);
        crc.update(body);
        verify(crc, expected, length);
        return frame(head, body, null);
    }

    private static void verify(CRC32C crc, int expected, long length) {
        if (expected != (int) crc.getValue()) {
            throw new CorruptedFrameException("the checksum of a frame of " + length + " bytes does not match");
        }
    }

    /** A large frame, from its header to its last byte. */
    private final class Arrival {
        private final byte[] head;
        private final int expected;
        private final int bodyBytes;
        private final CRC32C crc = new CRC32C();
        private final Frame header;
        private final Account memory;

        /** Null if there is no memory for it. */
        private byte @Nullable [] body;

        private boolean isWaiting;
        private int readBytes;

        Arrival(byte[] head, int expected, int bodyBytes) {
            this.head = head;
            this.expected = expected;
            this.bodyBytes = bodyBytes;
            crc.update(head);
            this.header = frame(head, NO_BODY, null);
            this.memory = allocator.open(isOwnRequest() ? Purpose.PEER : Purpose.NODE);
        }

        boolean isOwnRequest() {
            return header.kind() == MessageKind.REQUEST && header.message() >= MessageNumbers.FIRST_OWN;
        }
    }

    /** Gives a frame its array, lets it wait, or leaves it to be skipped. */
    private void reserve(ChannelHandlerContext context, Arrival frame) {
        long arrayBytes = Allocator.sizeOf(frame.bodyBytes);
        long ownBytes = frame.bodyBytes <= RaftTransport.DECODED_BYTES_MAX ? 2 * arrayBytes : arrayBytes;
        boolean isWrite = frame.isOwnRequest() && frame.header.message() == MessageIds.FORWARD;
        boolean hasMemory = true;
        if (isWrite) {
            hasMemory = frame.memory.tryCharge(ownBytes);
            hasWaitedInVain &= !hasMemory;
        } else if (frame.isOwnRequest()) { // It cannot wait in line, so it passes the writes that do.
            hasMemory = frame.memory.tryGrow(ownBytes);
        } else if (frame.header.kind() == MessageKind.REQUEST && frame.bodyBytes > USUAL_BYTES_MAX) {
            hasMemory = frame.memory.tryCharge(arrayBytes);
        } else { // An answer has at most the size for which its caller has reserved memory.
            frame.memory.adopt(arrayBytes);
        }
        if (hasMemory) {
            frame.body = new byte[frame.bodyBytes];
        } else if (isWrite && regulate != null && !hasWaitedInVain) {
            frame.isWaiting = true;
            regulate.run();
            var _ = context.executor().schedule(() -> resume(context, frame, false), waitMillis, TimeUnit.MILLISECONDS);
            frame.memory.await(ownBytes, () -> granted(context, frame));
        }
    }

    /** Called on any thread. */
    private void granted(ChannelHandlerContext context, Arrival frame) {
        try {
            context.executor().execute(() -> resume(context, frame, true));
        } catch (RejectedExecutionException e) { // The network is closed.
            frame.memory.close();
        }
    }

    /** Ends a wait, and decodes what has arrived before the reading stopped. */
    private void resume(ChannelHandlerContext context, Arrival frame, boolean hasMemory) {
        if (!frame.isWaiting) {
            return;
        }
        frame.isWaiting = false;
        hasWaitedInVain = !hasMemory;
        try {
            if (hasMemory) {
                frame.body = frame.memory.allocate(frame.bodyBytes);
            } else {
                frame.memory.close();
            }
            requireNonNull(regulate).run();
            channelRead(context, Unpooled.EMPTY_BUFFER);
            channelReadComplete(context);
        } catch (Exception | Error e) { // As Netty does for a read. The connection ends.
            context.fireExceptionCaught(e);
        }
    }

    /** Reads what has arrived of a large frame. Returns the frame once it is complete. */
    private @Nullable Frame proceed(Arrival frame, ByteBuf in) {
        if (frame.isWaiting) {
            return null;
        }
        int bytes = Math.min(in.readableBytes(), frame.bodyBytes - frame.readBytes);
        if (frame.body == null) {
            frame.crc.update(in.readSlice(bytes).nioBuffer());
        } else {
            in.readBytes(frame.body, frame.readBytes, bytes);
            frame.crc.update(frame.body, frame.readBytes, bytes);
        }
        frame.readBytes += bytes;
        if (frame.readBytes < frame.bodyBytes) {
            stall.advance();
            return null;
        }
        verify(frame.crc, frame.expected, Integer.BYTES + frame.head.length + (long) frame.bodyBytes);
        stall.stop();
        arrival = null;
        byte[] body = frame.body == null ? NO_BODY : frame.body;
        frame.body = null; // The timer of its wait may still refer to the frame.
        return frame(frame.head, body, frame.memory);
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext context) {
        if (arrival != null) {
            arrival.isWaiting = false;
            arrival.body = null;
            arrival.memory.close();
            arrival = null;
        }
    }

    /**
     * Returns whether the input starts with a TLS record, a handshake or an alert. In a valid first frame the third
     * byte is zero.
     */
    private static boolean isTls(ByteBuf in) {
        int at = in.readerIndex();
        return (in.getByte(at) == TLS_HANDSHAKE || in.getByte(at) == TLS_ALERT)
                && in.getByte(at + 1) == 3
                && in.getByte(at + 2) != 0;
    }

    private static Frame frame(byte[] fields, byte[] body, @Nullable Account memory) {
        ByteBuffer head = ByteBuffer.wrap(fields).order(ByteOrder.LITTLE_ENDIAN);
        boolean enveloped = fields.length > HEAD_BYTES;
        MessageKind kind = MessageKind.of(head.get(8));
        if (kind == null || (head.get(9) != 0 && !(enveloped && kind == MessageKind.REQUEST))) {
            throw new CorruptedFrameException("a frame of unknown kind " + head.get(8) + " with flags " + head.get(9));
        }
        Envelope envelope = enveloped ? new Envelope(head.getInt(12), head.getInt(16)) : null;
        return new Frame(kind, head.getLong(0), Short.toUnsignedInt(head.getShort(10)), body, envelope, memory);
    }
}
