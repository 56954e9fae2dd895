package dev.varve.client;

import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * Reads the lines of a response as they arrive, such as those of a watch. Memory holds one line at a time. For one
 * thread at a time. Close the reader, or its connection stays busy.
 */
public final class LineReader implements AutoCloseable {

    private final InputStream body;

    LineReader(InputStream body) {
        this.body = new BufferedInputStream(body);
    }

    /**
     * Returns the next line without its end, or null after the last one.
     *
     * @throws InterruptedAnswerException if the response ends early, or pauses for longer than the request timeout
     */
    public @Nullable String next() {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        try {
            for (int b = body.read(); b != '\n'; b = body.read()) {
                if (b < 0) {
                    if (line.size() > 0) {
                        throw new IOException("it ends within a line");
                    }
                    return null;
                }
                line.write(b);
            }
        } catch (IOException e) {
            throw Thread.currentThread().isInterrupted()
                    ? new CallInterruptedException("The answer broke off", e)
                    : new InterruptedAnswerException("The answer broke off: " + e.getMessage(), e);
        }
        return line.toString(StandardCharsets.UTF_8);
    }

    @Override
    public void close() {
        try {
            body.close();
        } catch (IOException ignored) {
            // Ignored: the lines were read or are not wanted, and the connection is closed anyway.
        }
    }
}
