package dev.varve.client;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/**
 * The body of one attempt to send a {@link ValueSource}. It holds the last bytes back until the source has ended at the
 * announced length, so a server never stores a part of a file that has changed its size.
 *
 * <p>Thread safety: a thread of the HTTP client reads, while the sender checks the progress and closes the upload.
 */
final class Upload extends InputStream {

    /** A source with its length in bytes, which is -1 if it is unknown. */
    record Content(ValueSource source, long length) {}

    private final InputStream in;
    private final long length;
    private final Waiter waiter;
    private long sentBytes;

    /** True while the source is being read. This time does not count against the server. */
    private volatile boolean reading;

    private volatile long lastReadNanos;

    // Guarded by this.
    private boolean complete;
    private boolean closed;
    private @Nullable IOException failure;

    /** @throws UncheckedIOException if the source cannot be opened */
    Upload(Content content, Waiter waiter) {
        try {
            this.in = content.source.open();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        this.length = content.length;
        this.waiter = waiter;
        this.lastReadNanos = waiter.nanoTime();
    }

    /** Returns the body. An empty one has no length, since the HTTP client would otherwise not read the source. */
    BodyPublisher publisher() {
        BodyPublisher bytes = BodyPublishers.ofInputStream(() -> this);
        return length > 0 ? BodyPublishers.fromPublisher(bytes, length) : bytes;
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int count) throws IOException {
        reading = true;
        try {
            int read = in.read(bytes, offset, count);
            sentBytes += Math.max(read, 0);
            boolean ends = read < 0 || (length >= 0 && sentBytes >= length);
            if (ends && length >= 0 && (sentBytes != length || in.read() >= 0)) {
                throw new IOException("The value does not have the expected " + length
                        + " bytes. Was it changed while it was being sent? Nothing was stored.");
            }
            handOver(ends);
            return read;
        } catch (IOException | RuntimeException e) {
            throw failed(e instanceof IOException known ? known : new IOException(e.getMessage(), e));
        } finally {
            lastReadNanos = waiter.nanoTime();
            reading = false;
        }
    }

    private synchronized void handOver(boolean ends) throws IOException {
        if (closed) {
            throw new IOException("the upload has ended");
        }
        complete |= ends;
    }

    private synchronized IOException failed(IOException cause) {
        failure = closed || complete ? failure : cause;
        return cause;
    }

    /** Returns whether the server has neither taken bytes nor answered for this time. */
    boolean isStalled(Duration timeout) {
        return !reading && Duration.ofNanos(waiter.nanoTime() - lastReadNanos).compareTo(timeout) > 0;
    }

    /**
     * Ends a failed attempt, and returns whether the server may have received the whole value.
     *
     * @throws UncheckedIOException if the source has caused the failure
     */
    synchronized boolean abort() {
        closed = true;
        if (failure != null) {
            throw new UncheckedIOException(failure);
        }
        return complete;
    }

    /** Closes the source. The HTTP client would not do that after a refusal. */
    void closeSource() {
        synchronized (this) {
            closed = true;
        }
        try {
            in.close();
        } catch (IOException ignored) {
            // The outcome of the write does not depend on this.
        }
    }
}
