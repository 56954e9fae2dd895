package dev.varve.http.routes;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMessage;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.TooLongHttpHeaderException;
import io.netty.util.AsciiString;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Netty's decoder of HTTP/1.1 requests, with flow control. Before it decodes the next piece, which is a request head or
 * a part of a body, it asks the {@link Intake}. Until then the input stays in the buffer as bytes. So a hundred
 * pipelined requests are decoded one by one, and not all at once.
 *
 * <p>It is strict regardless of Netty's system properties. Netty accepts some malformed requests that this server must
 * refuse. This class refuses those that only the raw header lines reveal, and {@link RequestHead} the others.
 *
 * <p>Belongs to one event loop.
 */
final class RequestDecoder extends HttpRequestDecoder {

    /** The maximum number of header lines, including the trailer of a chunked body. */
    static final int HEADER_LINES_MAX = 100;

    /** The maximum size of a piece of a body. Pieces are passed on as they arrive. */
    private static final int PIECE_BYTES_MAX = 1 << 20;

    /** A connection keeps a buffer for its longest line. Up to this size, that is a part of any idle connection. */
    private static final int IDLE_LINE_BYTES = 1 << 10;

    /** The objects of a header line. */
    private static final int HEADER_OBJECT_BYTES = 128;

    /** Receives the decoded pieces. */
    interface Intake {

        /** Called when bytes have arrived from the socket, before they are decoded. */
        void arrived(int bytes);

        /** Returns whether the next piece may be decoded now. If not, the intake calls {@link #resume} later. */
        boolean wantsInput();

        /** Returns whether all further input is discarded. */
        boolean dropsInput();

        /** Called when all pieces that may be decoded now have been passed on. */
        void decoded();

        /** Called when the connection is closed. Nothing more is passed on. */
        void closed();
    }

    private final Intake intake;
    private @Nullable ChannelHandlerContext context;
    private boolean decoding;
    private int headerLines;
    private boolean lengthSeen;
    private int heldBeforeDecoding;
    private int lineBytes;

    /** The size of Netty's buffer for a line. */
    private int lineBufferBytes;

    /** The memory of the lines of a head or trailer that Netty has decoded, until it passes them on. */
    private int headBytes;

    /**
     * Creates the decoder of one connection.
     *
     * @param lineBytesMax the maximum length of the request line, without its line end
     * @param headerBytesMax the maximum size of the header section, without its line ends
     */
    RequestDecoder(Intake intake, int lineBytesMax, int headerBytesMax) {
        super(new HttpDecoderConfig()
                .setMaxInitialLineLength(lineBytesMax)
                .setMaxHeaderSize(headerBytesMax)
                .setMaxChunkSize(PIECE_BYTES_MAX)
                .setStrictLineParsing(true)
                .setUseRfc9112TransferEncoding(true));
        this.intake = intake;
    }

    @Override
    public void handlerAdded(ChannelHandlerContext added) {
        context = added;
    }

    /** The number of received bytes that are not decoded yet. */
    int heldBytes() {
        return actualReadableBytes();
    }

    /** The size of the last complete request line with its line end, even if its headers have not arrived yet. */
    int lineBytes() {
        return lineBytes;
    }

    /** Returns the memory of the buffers, and of an incomplete head. */
    long memoryBytes() {
        return (long) internalBuffer().capacity()
                + headBytes
                + (lineBufferBytes > IDLE_LINE_BYTES ? lineBufferBytes : 0);
    }

    /** Continues to decode the buffered bytes, as if they had just arrived. Does nothing if called while decoding. */
    void resume() {
        if (decoding) {
            return;
        }
        if (context == null || heldBytes() == 0) {
            intake.decoded();
            return;
        }
        try {
            channelRead(context, Unpooled.EMPTY_BUFFER);
        } catch (Exception e) {
            context.fireExceptionCaught(e);
        }
        channelReadComplete(context);
    }

    @Override
    public void channelRead(ChannelHandlerContext reading, Object bytes) throws Exception {
        intake.arrived(((ByteBuf) bytes).readableBytes());
        decoding = true;
        try {
            super.channelRead(reading, bytes);
        } finally {
            decoding = false;
        }
        intake.decoded();
    }

    @Override
    protected void decode(ChannelHandlerContext reading, ByteBuf in, List<Object> out) throws Exception {
        if (intake.dropsInput()) {
            in.skipBytes(in.readableBytes());
        } else if (intake.wantsInput()) {
            heldBeforeDecoding = heldBytes();
            super.decode(reading, in, out);
            headBytes = out.isEmpty() ? headBytes : 0;
        }
    }

    @Override
    public void channelReadComplete(ChannelHandlerContext reading) {
        // Netty would continue to read here until it finds a message. But the connection decides whether the socket is
        // read.
        discardSomeReadBytes();
        reading.fireChannelReadComplete();
    }

    @Override
    public void userEventTriggered(ChannelHandlerContext reading, Object event) {
        // At the end of the input, Netty would decode the rest at once. But it must still be decoded one piece after
        // the other.
        reading.fireUserEventTriggered(event);
    }

    @Override
    public void channelInactive(ChannelHandlerContext closing) throws Exception {
        intake.closed();
        super.channelInactive(closing);
    }

    @Override
    protected void decodeLast(ChannelHandlerContext reading, ByteBuf in, List<Object> out) {
        // A piece that is incomplete when the connection ends is discarded.
    }

    @Override
    protected HttpMessage createMessage(String[] requestLine) throws Exception {
        lineBytes = heldBeforeDecoding - heldBytes();
        lineBufferBytes = Math.max(lineBufferBytes, lineBytes);
        headBytes = lineBytes;
        headerLines = 0;
        lengthSeen = false;
        return super.createMessage(requestLine);
    }

    /** Called for each line of a header section. */
    @Override
    protected AsciiString splitHeaderName(byte[] line, int start, int length) {
        if (++headerLines > HEADER_LINES_MAX) {
            throw new TooLongHttpHeaderException("There are more than " + HEADER_LINES_MAX + " header lines.");
        }
        lineBufferBytes = Math.max(lineBufferBytes, line.length);
        headBytes += length + HEADER_OBJECT_BYTES;
        AsciiString name = super.splitHeaderName(line, start, length);
        if (HttpHeaderNames.CONTENT_LENGTH.contentEqualsIgnoreCase(name)) {
            // Netty checks this in the header section, but not in a trailer.
            if (lengthSeen) {
                throw new IllegalArgumentException("There is more than one Content-Length.");
            }
            lengthSeen = true;
        }
        return name;
    }

    @Override
    protected boolean isContentAlwaysEmpty(HttpMessage request) {
        // Without either header there is no body (RFC 9112, 6.3). After the headers of an old WebSocket request, Netty
        // would read 8 bytes as a body.
        return !request.headers().contains(HttpHeaderNames.CONTENT_LENGTH)
                && !request.headers().contains(HttpHeaderNames.TRANSFER_ENCODING);
    }
}
