package dev.varve.replication.transport;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.ByteToMessageDecoder;
import io.netty.handler.codec.CorruptedFrameException;
import io.netty.handler.codec.TooLongFrameException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Splits incoming bytes into frames. Invalid input throws an exception, which closes the connection: nothing after it
 * could be trusted.
 *
 * <p>The body of a large frame is charged to the {@link Allocator} first, and then read straight into its array. A
 * request for which there is no memory is skipped, and its receiver refuses it. Waiting would hold up the heartbeats
 * behind it. Confined to its event loop.
 */
final class FrameDecoder extends ByteToMessageDecoder {

    private static final int TLS_ALERT = 21;
    private static final int TLS_HANDSHAKE = 22;

    /** The fields that the checksum covers, up to the body of a frame without an envelope. */
    private static final int HEAD_BYTES = FrameFormat.HEADER_BYTES - 8;

    /** Raft's usual messages are never refused. Each leader limits those that it has in flight. */
    private static final int USUAL_BYTES_MAX = 1 << 20;

    private static final byte[] NO_BODY = {};

    private final int maxFrameBytes;
    private final Allocator allocator;
    private final StallTimer stall;

    /** The large frame that is arriving, or null. */
    private @Nullable Arrival arrival;

    private int limitBytes = FrameFormat.MAX_HELLO_BYTES;
    private boolean broken;

    FrameDecoder(int maxFrameBytes, Allocator allocator, StallTimer stall) {
        this.allocator = allocator;
        this.stall = stall;
        this.maxFrameBytes = maxFrameBytes;
    }

    /** Accepts frames of the full size from now on, because the peer has proven its identity. */
    void trust() {
        limitBytes = maxFrameBytes;
    }

    @Override
    protected void decode(ChannelHandlerContext context, ByteBuf in, List<Object> out) {
        if (broken) {
            in.skipBytes(in.readableBytes());
            return;
        }
        broken = true;
        Frame frame = arrival == null ? next(in) : proceed(arrival, in);
        broken = false;
        if (frame != null) {
            out.add(frame);
        }
    }

    /** Returns the next frame, or null if it is not complete yet. Throws an exception as soon as a field is invalid. */
    private @Nullable Frame next(ByteBuf in) {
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
            arrival = new Arrival(head, expected, bodyBytes);
            return proceed(arrival, in);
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
        private final Account memory;

        /** Null if there is no memory for it. */
        private final byte @Nullable [] body;

        private int readBytes;

        Arrival(byte[] head, int expected, int bodyBytes) {
            this.head = head;
            this.expected = expected;
            this.bodyBytes = bodyBytes;
            crc.update(head);
            Frame empty = frame(head, NO_BODY, null);
            boolean isRequest = empty.kind() == MessageKind.REQUEST;
            boolean isOwn = isRequest && empty.message() >= MessageNumbers.FIRST_OWN;
            this.memory = allocator.open(isOwn ? Purpose.PEER : Purpose.NODE);
            if (isOwn || (isRequest && bodyBytes > USUAL_BYTES_MAX)) {
                int copies = isOwn && bodyBytes <= RaftTransport.DECODED_BYTES_MAX ? 2 : 1;
                this.body = memory.tryCharge(copies * Allocator.sizeOf(bodyBytes)) ? new byte[bodyBytes] : null;
            } else { // An answer has at most the size for which its caller has reserved memory.
                memory.adopt(Allocator.sizeOf(bodyBytes));
                this.body = new byte[bodyBytes];
            }
        }
    }

    /** Reads what has arrived of a large frame. Returns the frame once it is complete. */
    private @Nullable Frame proceed(Arrival frame, ByteBuf in) {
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
        return frame(frame.head, frame.body == null ? NO_BODY : frame.body, frame.memory);
    }

    @Override
    protected void handlerRemoved0(ChannelHandlerContext context) {
        if (arrival != null) {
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
