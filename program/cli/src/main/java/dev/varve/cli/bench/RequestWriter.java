package dev.varve.cli.bench;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import java.nio.charset.StandardCharsets;
import java.util.SplittableRandom;
import org.jspecify.annotations.Nullable;

/** Writes requests as bytes. For one thread. */
final class RequestWriter {

    /** Keys have so many digits after their prefix, so that their order is that of their numbers. */
    static final int KEY_DIGITS = 12;

    /** Room for a head, without its prefixes and its tail. */
    private static final int HEAD_BYTES = 96;

    private static final int VALUE_CHARS = 64;

    private final byte[] prefix;
    private final byte[] tail;
    private final int valueBytes;
    private final int rangeLength;
    private final int batchSize;
    /** Values are windows of it, so that neighbours differ. */
    private final byte[] text;

    /**
     * A writer.
     *
     * @param host what the Host header says
     * @param prefix begins every key: letters, digits, '-', '_', '.', '~', '/', ':' only
     * @param valueBytes size of each value
     * @param rangeLength keys in a range
     * @param batchSize keys in a batch
     * @param secret the secret of the user; null for none
     */
    RequestWriter(String host, String prefix, int valueBytes, int rangeLength, int batchSize, @Nullable String secret) {
        this.prefix = ascii(prefix);
        this.tail = ascii(" HTTP/1.1\r\nHost: " + host + "\r\n"
                + (secret == null ? "" : "Authorization: Bearer " + secret + "\r\n"));
        this.valueBytes = valueBytes;
        this.rangeLength = rangeLength;
        this.batchSize = batchSize;
        this.text = new byte[valueBytes + 4096];
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < text.length; i++) {
            // Sixty-four characters that JSON takes as they are: six bits of noise in eight.
            int c = random.nextInt(VALUE_CHARS);
            text[i] = (byte) (c < 26 ? 'a' + c : c < 52 ? 'A' + c - 26 : c < 62 ? '0' + c - 52 : c == 62 ? '-' : '_');
        }
    }

    private long batchBytes() {
        return 2 + (long) batchSize * (prefix.length + KEY_DIGITS + valueBytes + 6L) - 1;
    }

    /** Returns a new buffer with the request. */
    ByteBuf write(Workload.Request request, ByteBufAllocator allocator) {
        long bodyBytes = switch (request.operation()) {
            case PUT -> valueBytes;
            case BATCH -> batchBytes();
            case GET, RANGE -> 0;
        };
        ByteBuf out = allocator.ioBuffer(Math.toIntExact(HEAD_BYTES + 2L * prefix.length + tail.length + bodyBytes));
        switch (request.operation()) {
            case PUT -> {
                out.writeBytes(PUT).writeBytes(prefix);
                digits(request.key(), out);
                out.writeBytes(tail);
                contentLength(valueBytes, out);
                value(request.key(), out);
            }
            case GET -> {
                out.writeBytes(GET).writeBytes(prefix);
                digits(request.key(), out);
                out.writeBytes(tail).writeBytes(END);
            }
            case RANGE -> {
                out.writeBytes(RANGE).writeBytes(prefix);
                digits(request.key(), out);
                out.writeBytes(RANGE_END).writeBytes(prefix);
                digits(request.key() + rangeLength - 1, out);
                out.writeBytes(tail).writeBytes(END);
            }
            case BATCH -> batch(request.key(), out);
        }
        return out;
    }

    private void batch(long firstKey, ByteBuf out) {
        out.writeBytes(BATCH).writeBytes(tail);
        contentLength(batchBytes(), out);
        out.writeByte('{');
        for (int i = 0; i < batchSize; i++) {
            if (i > 0) {
                out.writeByte(',');
            }
            out.writeByte('"').writeBytes(prefix);
            digits(firstKey + i, out);
            out.writeBytes(COLON);
            value(firstKey + i, out);
            out.writeByte('"');
        }
        out.writeByte('}');
    }

    private void value(long key, ByteBuf out) {
        out.writeBytes(text, (int) (key & 4095), valueBytes);
    }

    private static void contentLength(long bytes, ByteBuf out) {
        out.writeBytes(CONTENT_LENGTH)
                .writeBytes(ascii(Long.toString(bytes)))
                .writeBytes(CRLF)
                .writeBytes(END);
    }

    private static void digits(long number, ByteBuf out) {
        int end = out.writerIndex() + KEY_DIGITS;
        long rest = number;
        for (int i = end - 1; i >= end - KEY_DIGITS; i--) {
            out.setByte(i, (int) ('0' + rest % 10));
            rest /= 10;
        }
        out.writerIndex(end);
    }

    private static byte[] ascii(String text) {
        return text.getBytes(StandardCharsets.US_ASCII);
    }

    private static final byte[] PUT = ascii("PUT /put?key=");
    private static final byte[] GET = ascii("GET /read?key=");
    private static final byte[] RANGE = ascii("GET /range?start=");
    private static final byte[] RANGE_END = ascii("&end=");
    private static final byte[] BATCH = ascii("POST /batchput");
    private static final byte[] CONTENT_LENGTH = ascii("Content-Length: ");
    private static final byte[] COLON = ascii("\":\"");
    private static final byte[] CRLF = ascii("\r\n");
    private static final byte[] END = CRLF;
}
