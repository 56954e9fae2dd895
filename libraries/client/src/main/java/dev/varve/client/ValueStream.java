package dev.varve.client;

import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpResponse.BodyHandlers;
import org.jspecify.annotations.Nullable;

/**
 * Reads one revision of a value as it arrives. If the connection breaks or is silent for too long, the stream continues
 * at its place, on the next server if there is one. A read throws an {@link IOException} if that fails, or if the key
 * has changed by then. So the stream never ends early, and never mixes two values.
 *
 * <p>For one thread at a time, but any thread may close it. Close the stream, or its connection stays busy.
 */
public final class ValueStream extends InputStream {

    private static final int PARTIAL_CONTENT = 206;

    /** The stream fails after this many further responses in a row have brought no byte. */
    private static final int EMPTY_RESPONSES_MAX = 3;

    private final Transport transport;
    private final Call call;
    private final long length;
    private final @Nullable String revision;

    private volatile Transport.Answer<InputStream> answer;
    private volatile boolean closed;
    private long position;

    /** The bytes that the current response repeats. A server that ignores {@code Range} starts at the first byte. */
    private long repeatedBytes;

    private @Nullable IOException failure;

    ValueStream(Transport transport, Call call) {
        this.transport = transport;
        this.call = call;
        this.answer = transport.send(call, BodyHandlers.ofInputStream());
        this.length = answer.headers().firstValueAsLong("Content-Length").orElse(-1);
        this.revision = answer.tag();
    }

    /** Returns the length of the whole value in bytes, or -1 if a gateway has removed it from the response. */
    public long length() {
        return length;
    }

    /** Returns the revision of the key, or null if the response has none. The stream cannot resume without it. */
    public @Nullable String revision() {
        return revision;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int count) throws IOException {
        for (int resumed = 0; failure == null; resumed++) {
            try {
                return readResponse(bytes, offset, count);
            } catch (IOException e) {
                if (closed || Thread.currentThread().isInterrupted()) {
                    throw e;
                }
                answer.body().close();
                failure = revision == null || resumed == EMPTY_RESPONSES_MAX
                        ? brokenOff("The connection broke. Read the key again.", e)
                        : resume();
            }
        }
        throw failure;
    }

    private int readResponse(byte[] bytes, int offset, int count) throws IOException {
        if (closed) {
            answer.body().close(); // It may have arrived after the stream was closed.
            throw new IOException("The stream is closed.");
        }
        answer.body().skipNBytes(repeatedBytes);
        repeatedBytes = 0;
        int read = answer.body().read(bytes, offset, count);
        if (read < 0 && position < length) {
            throw new IOException("the response ends early");
        }
        position += Math.max(read, 0);
        return read;
    }

    /** Requests the rest of the value. Returns why that is impossible, or null. */
    private @Nullable IOException resume() {
        transport.avoid(answer.server());
        Call rest = call.with("Range", "bytes=" + position + "-").with("If-Range", "\"" + revision + '"');
        try {
            answer = transport.send(rest, BodyHandlers.ofInputStream());
        } catch (VarveException e) {
            return brokenOff(String.valueOf(e.getMessage()), e);
        }
        if (!String.valueOf(revision).equals(answer.tag())) {
            return brokenOff("The key has changed since. Read it again.", null);
        } else if (answer.status() != PARTIAL_CONTENT) {
            repeatedBytes = position;
            return null;
        }
        repeatedBytes = 0;
        return String.valueOf(answer.header("Content-Range")).startsWith("bytes " + position + "-")
                ? null
                : brokenOff("The server then sent another part of it.", null);
    }

    private IOException brokenOff(String reason, @Nullable Exception cause) {
        return new IOException("The value broke off after " + position + " bytes. " + reason, cause);
    }

    @Override
    public void close() throws IOException {
        closed = true;
        answer.body().close();
    }
}
