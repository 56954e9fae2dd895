package dev.varve.cli.bucket;

import dev.varve.backup.progress.Pause;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.ResponseInputStream;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/**
 * Reads an object. After a broken connection it asks for the rest, since the SDK retries a request only until the
 * answer begins. A reader that pauses for longer than the store's idle timeout depends on that, too. Not thread-safe.
 */
final class Download extends InputStream {

    /** Sends a GET. */
    @FunctionalInterface
    interface Request {
        /** Asks for a range in the form of the HTTP header, or for the whole object if it is null. */
        ResponseInputStream<GetObjectResponse> send(@Nullable String range) throws IOException;
    }

    private final String object;
    private final Request request;
    private final Patience patience;
    private final GetObjectResponse first;
    private ResponseInputStream<GetObjectResponse> body;
    private long position;
    private boolean ended;

    /** Sends the first request. The object is named in messages. */
    Download(String object, Request request, Patience patience) throws IOException {
        this.object = object;
        this.request = request;
        this.patience = patience;
        body = request.send(null);
        first = body.response();
    }

    @Override
    public int read() throws IOException {
        byte[] one = new byte[1];
        return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        Objects.checkFromIndexSize(offset, length, bytes.length);
        for (int attempt = 1; ; attempt++) {
            try {
                return length == 0 ? 0 : readBody(bytes, offset, length);
            } catch (IOException | SdkException e) {
                body.abort();
                Pause.checkInterrupt();
                if (attempt == patience.attempts()) {
                    throw new IOException(
                            "The download of " + object + " broke " + attempt + " times at byte " + position + ": "
                                    + BucketErrors.reason(e) + ".",
                            e);
                }
                Pause.REAL.sleep(S3Clients.backoff(patience).computeDelay(attempt));
                resume();
            }
        }
    }

    private int readBody(byte[] bytes, int offset, int length) throws IOException {
        Long sizeBytes = first.contentLength(); // Null behind a proxy that sends chunks.
        ended = sizeBytes != null && position == sizeBytes;
        int count = ended ? -1 : body.read(bytes, offset, length);
        if (count < 0 && sizeBytes != null && !ended) {
            throw new EOFException("the store closed the connection");
        }
        ended = count < 0;
        position += Math.max(count, 0);
        return count;
    }

    private void resume() throws IOException {
        ResponseInputStream<GetObjectResponse> rest = request.send(position == 0 ? null : "bytes=" + position + "-");
        String range = String.valueOf(rest.response().contentRange());
        if (!Objects.equals(rest.response().eTag(), first.eTag())) {
            rest.abort();
            throw new IOException(object + " was replaced during its download.");
        } else if (position > 0 && !range.startsWith("bytes " + position + "-")) {
            rest.abort();
            throw new IOException("The download of " + object + " broke, and the store cannot continue it.");
        }
        body = rest;
    }

    @Override
    public void close() throws IOException {
        if (ended) {
            body.close(); // The next request reuses the connection.
        } else {
            body.abort();
        }
    }
}
