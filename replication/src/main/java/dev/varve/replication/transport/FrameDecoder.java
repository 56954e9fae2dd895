package dev.varve.replication.transport;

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
 * could be trusted. Confined to its event loop.
 */
final class FrameDecoder extends ByteToMessageDecoder {

    private static final int TLS_ALERT = 21;
    private static final int TLS_HANDSHAKE = 22;

    /** The buffer for a larger frame gets its size at once. Netty would copy it after each 4 MiB. */
    private static final int GROWING_BYTES_MAX = 16 << 20;

    /** The last read of a frame may bring so much of the next ones. */
    private static final int READ_BYTES_MAX = 128 << 10;

    private final int maxFrameBytes;
    private int limitBytes = FrameFormat.MAX_HELLO_BYTES;
    private boolean broken;

    FrameDecoder(int maxFrameBytes) {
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
        Frame frame = next(in);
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
        if (in.readableBytes() < FrameFormat.LENGTH_BYTES + length) {
            if (length > GROWING_BYTES_MAX) {
                var _ = in.ensureWritable((int) length + READ_BYTES_MAX - in.readableBytes(), false);
            }
            return null;
        }
        in.skipBytes(FrameFormat.LENGTH_BYTES);
        int expected = in.readIntLE();
        boolean enveloped = in.getByte(in.readerIndex() + 9) == FrameFormat.ENVELOPED
                && length >= FrameFormat.MIN_LENGTH + Envelope.BYTES;
        int envelopeBytes = enveloped ? Envelope.BYTES : 0;
        byte[] head = new byte[FrameFormat.HEADER_BYTES - 8 + envelopeBytes];
        in.readBytes(head);
        byte[] body = new byte[(int) length - FrameFormat.MIN_LENGTH - envelopeBytes];
        in.readBytes(body);
        CRC32C crc = new CRC32C();
        crc.update(head);
        crc.update(body);
        if (expected != (int) crc.getValue()) {
            throw new CorruptedFrameException("the checksum of a frame of " + length + " bytes does not match");
        }
        return frame(ByteBuffer.wrap(head).order(ByteOrder.LITTLE_ENDIAN), enveloped, body);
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

    private static Frame frame(ByteBuffer head, boolean enveloped, byte[] body) {
        MessageKind kind = MessageKind.of(head.get(8));
        if (kind == null || (head.get(9) != 0 && !(enveloped && kind == MessageKind.REQUEST))) {
            throw new CorruptedFrameException("a frame of unknown kind " + head.get(8) + " with flags " + head.get(9));
        }
        Envelope envelope = enveloped ? new Envelope(head.getInt(12), head.getInt(16)) : null;
        return new Frame(kind, head.getLong(0), Short.toUnsignedInt(head.getShort(10)), body, envelope);
    }
}
