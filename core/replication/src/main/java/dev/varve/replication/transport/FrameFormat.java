package dev.varve.replication.transport;

import com.alipay.sofa.jraft.entity.RaftOutter.EntryMeta;
import com.alipay.sofa.jraft.rpc.RpcRequests.AppendEntriesRequest;
import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.format.Checksum;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.CompositeByteBuf;
import io.netty.buffer.Unpooled;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The layout of a frame, little-endian.
 *
 * <pre>
 *  0  u32  length of all that follows this field, 16 or more
 *  4  u32  CRC32C of all that follows
 *  8  u64  number of the call
 * 16  u8   kind: see {@link MessageKind}
 * 17  u8   flags: 1 if the body follows an {@link Envelope}, else 0
 * 18  u16  number of the message, 0 if the body is none
 * 20  ...  body; or the shard (u32), its epoch (u32), and the body
 * </pre>
 *
 * <p>TCP's own checksum misses one damaged segment in some ten thousand, and a vote or a term that changed on its way
 * could break what Raft promises: hence the CRC.
 */
final class FrameFormat {

    static final int HEADER_BYTES = 20;
    static final int LENGTH_BYTES = 4;
    /** Smallest valid value of the length field. */
    static final int MIN_LENGTH = HEADER_BYTES - LENGTH_BYTES;
    /** Maximum size of a frame from a peer that has not proven its identity. */
    static final int MAX_HELLO_BYTES = 1024;

    /** Maximum size of a frame from a callee. The caller says in its request how much it has memory for. */
    static final int MAX_ANSWER_BYTES = 1 << 30;

    /** The flag of a request with an {@link Envelope}. */
    static final int ENVELOPED = 1;

    /** Stands for the message in a failure, if no handler has seen the call. */
    static final int NOT_TAKEN = 1;

    /** Like {@link #NOT_TAKEN}, if the reason is a limit. */
    static final int BUSY = 2;

    private static final int MAX_FAILURE_BYTES = 2048;

    /** Larger entries and bodies are not copied into their frame. */
    private static final int COPIED_BYTES_MAX = 128 << 10;

    private FrameFormat() {}

    /** Encodes a frame whose body is a message of JRaft. */
    static ByteBuf encode(ByteBufAllocator allocator, MessageKind kind, long call, int number, Message message) {
        return encode(allocator, kind, call, null, number, message);
    }

    /** Encodes a frame with a message of JRaft, and with its envelope if it has one. */
    static ByteBuf encode(
            ByteBufAllocator allocator,
            MessageKind kind,
            long call,
            @Nullable Envelope to,
            int number,
            Message message) {
        if (message instanceof AppendEntriesRequest append && append.getData().size() > COPIED_BYTES_MAX) {
            return encodeLarge(
                    kind, call, to, number, append, List.of(append.getData().asReadOnlyByteBuffer()));
        }
        int size = message.getSerializedSize();
        ByteBuf frame = allocator.heapBuffer(headBytes(to) + size);
        try {
            CodedOutputStream out =
                    CodedOutputStream.newInstance(frame.array(), frame.arrayOffset() + headBytes(to), size);
            message.writeTo(out);
            out.checkNoSpaceLeft();
        } catch (IOException e) {
            frame.release();
            throw new UncheckedIOException("the encoded size of a message differs from its announced size", e);
        }
        return finish(frame, kind, call, to, number, size);
    }

    /** Encodes a request whose last entry is a {@linkplain EntryLender placeholder} for these data. */
    static ByteBuf encodeLent(long call, @Nullable Envelope to, AppendEntriesRequest append, ByteBuffer lent) {
        int last = append.getEntriesCount() - 1;
        EntryMeta placeholder = append.getEntries(last);
        ByteString earlier = append.getData().substring(0, append.getData().size() - (int) placeholder.getDataLen());
        AppendEntriesRequest real = append.toBuilder()
                .setEntries(last, placeholder.toBuilder().clearChecksum().setDataLen(lent.remaining()))
                .build();
        List<ByteBuffer> data = List.of(earlier.asReadOnlyByteBuffer(), lent);
        return encodeLarge(MessageKind.REQUEST, call, to, MessageNumbers.of(real), real, data);
    }

    /** Protocol Buffers take fields in any order, so the data of the entries can follow all others as they are. */
    private static ByteBuf encodeLarge(
            MessageKind kind,
            long call,
            @Nullable Envelope to,
            int number,
            AppendEntriesRequest append,
            List<ByteBuffer> data) {
        ByteArrayOutputStream fields = new ByteArrayOutputStream();
        try {
            CodedOutputStream out = CodedOutputStream.newInstance(fields);
            append.toBuilder().clearData().build().writeTo(out);
            out.writeTag(AppendEntriesRequest.DATA_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(sizeOf(data));
            out.flush();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot write to an array", e);
        }
        List<ByteBuffer> body = new ArrayList<>(data);
        body.addFirst(ByteBuffer.wrap(fields.toByteArray()));
        return wrap(kind, call, to, number, body);
    }

    /** Returns a frame that shares the memory of the pieces of its body. They must not change until it is sent. */
    static ByteBuf wrap(MessageKind kind, long call, @Nullable Envelope to, int number, List<ByteBuffer> body) {
        ByteBuf head = Unpooled.wrappedBuffer(new byte[headBytes(to)]);
        header(head, kind, call, to, number, sizeOf(body));
        CRC32C crc = new CRC32C();
        crc.update(head.array(), 8, headBytes(to) - 8);
        body.forEach(piece -> crc.update(piece.duplicate()));
        CompositeByteBuf frame = Unpooled.compositeBuffer(1 + body.size());
        frame.addComponent(true, head.setIntLE(4, (int) crc.getValue()));
        // A slice is big-endian, as the other components are.
        body.forEach(piece -> frame.addComponent(true, Unpooled.wrappedBuffer(piece.slice())));
        return frame;
    }

    private static int sizeOf(List<ByteBuffer> pieces) {
        return Math.toIntExact(pieces.stream().mapToLong(ByteBuffer::remaining).sum());
    }

    /** Encodes a frame whose body is not a message. */
    static ByteBuf encode(ByteBufAllocator allocator, MessageKind kind, long call, byte[] body) {
        return encode(allocator, kind, call, 0, body);
    }

    /** Encodes a frame whose body is a message of our own. */
    static ByteBuf encode(ByteBufAllocator allocator, MessageKind kind, long call, int number, byte[] body) {
        return encode(allocator, kind, call, null, number, body);
    }

    /** Encodes a frame with a message of our own, and with its envelope if it has one. */
    static ByteBuf encode(
            ByteBufAllocator allocator, MessageKind kind, long call, @Nullable Envelope to, int number, byte[] body) {
        if (body.length > COPIED_BYTES_MAX) {
            return wrap(kind, call, to, number, List.of(ByteBuffer.wrap(body)));
        }
        ByteBuf frame = allocator.heapBuffer(headBytes(to) + body.length);
        frame.setBytes(headBytes(to), body);
        return finish(frame, kind, call, to, number, body.length);
    }

    /** Like the other method, for a body that may be in pieces. */
    static ByteBuf encode(
            ByteBufAllocator allocator,
            MessageKind kind,
            long call,
            @Nullable Envelope to,
            int number,
            BodyWriter body) {
        return body.sizeBytes() > COPIED_BYTES_MAX
                ? wrap(kind, call, to, number, body.pieces())
                : encode(allocator, kind, call, to, number, body.bytes());
    }

    /** Returns the size of all that stands before the body. */
    private static int headBytes(@Nullable Envelope to) {
        return to == null ? HEADER_BYTES : HEADER_BYTES + Envelope.BYTES;
    }

    /** Returns whether the checksum in the header of a frame matches the rest of the frame. */
    static boolean isIntact(byte[] header, byte[] body) {
        CRC32C crc = new CRC32C();
        crc.update(header, 8, HEADER_BYTES - 8);
        crc.update(body);
        return ByteBuffer.wrap(header).order(ByteOrder.LITTLE_ENDIAN).getInt(4) == (int) crc.getValue();
    }

    /** Returns the number of the call in a frame. */
    static long call(ByteBuf frame) {
        return frame.getLongLE(8);
    }

    /** Encodes a frame that describes a failure in words. */
    static ByteBuf encodeFailure(ByteBufAllocator allocator, long call, String words) {
        String shortened = words.length() > MAX_FAILURE_BYTES / 4 ? words.substring(0, MAX_FAILURE_BYTES / 4) : words;
        return encode(allocator, MessageKind.FAILURE, call, shortened.getBytes(StandardCharsets.UTF_8));
    }

    /** Encodes the failure of a call that no handler has seen, so that the caller may repeat it elsewhere. */
    static ByteBuf encodeNotTaken(ByteBufAllocator allocator, long call, String words) {
        return encode(allocator, MessageKind.FAILURE, call, NOT_TAKEN, words.getBytes(StandardCharsets.UTF_8));
    }

    /** Encodes the failure of a call that exceeds a limit. No handler has seen it. */
    static ByteBuf encodeBusy(ByteBufAllocator allocator, long call, String words) {
        return encode(allocator, MessageKind.FAILURE, call, BUSY, words.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes the header, except for the checksum. */
    private static void header(
            ByteBuf frame, MessageKind kind, long call, @Nullable Envelope to, int number, int bodyBytes) {
        frame.setIntLE(0, headBytes(to) - LENGTH_BYTES + bodyBytes);
        frame.setLongLE(8, call);
        frame.setByte(16, kind.code());
        frame.setByte(17, to == null ? 0 : ENVELOPED);
        frame.setShortLE(18, number);
        if (to != null) {
            frame.setIntLE(HEADER_BYTES, to.shard());
            frame.setIntLE(HEADER_BYTES + Integer.BYTES, to.epoch());
        }
    }

    private static ByteBuf finish(
            ByteBuf frame, MessageKind kind, long call, @Nullable Envelope to, int number, int bodyBytes) {
        int length = headBytes(to) - LENGTH_BYTES + bodyBytes;
        header(frame, kind, call, to, number, bodyBytes);
        frame.setIntLE(4, Checksum.of(frame.array(), frame.arrayOffset() + 8, length - 4));
        return frame.writerIndex(LENGTH_BYTES + length);
    }
}
