package dev.varve.cli;

import dev.varve.client.ValueSource;
import java.io.ByteArrayInputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.concurrent.atomic.AtomicInteger;

/** A value from a pipe, whose start is in memory. It can be sent again until an attempt has read beyond that start. */
final class PipedValue implements ValueSource {

    private final byte[] start;
    private final InputStream rest;

    /** The number of the latest attempt; negated once that attempt has read the pipe. */
    private final AtomicInteger latest = new AtomicInteger();

    /** @param rest the caller closes it */
    PipedValue(byte[] start, InputStream rest) {
        this.start = start;
        this.rest = rest;
    }

    @Override
    public InputStream open() throws IOException {
        int attempt = latest.updateAndGet(last -> last < 0 ? last : last + 1);
        if (attempt < 0) {
            throw new IOException("The upload broke off, and a pipe cannot be read again. Nothing was stored. With"
                    + " --file and a regular file, the command tries again by itself.");
        }
        return new FilterInputStream(new ByteArrayInputStream(start)) {
            @Override
            public int read() throws IOException {
                return (in.available() > 0 ? in : restFor(attempt)).read();
            }

            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                return (in.available() > 0 ? in : restFor(attempt)).read(bytes, offset, length);
            }
        };
    }

    /** A late read of an earlier attempt must not take bytes from the pipe. */
    private InputStream restFor(int attempt) throws IOException {
        if (Math.abs(latest.compareAndExchange(attempt, -attempt)) != attempt) {
            throw new IOException("a later attempt has begun");
        }
        return rest;
    }
}
