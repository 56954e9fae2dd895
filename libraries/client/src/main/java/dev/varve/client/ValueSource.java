package dev.varve.client;

import java.io.IOException;
import java.io.InputStream;

/** Provides the bytes of a value that is too large for memory. */
@FunctionalInterface
public interface ValueSource {

    /**
     * Opens the value at its first byte. The client calls this for each attempt of a write, reads the stream on other
     * threads, and closes it. Each stream must have the same bytes. A source that cannot start again must throw.
     */
    InputStream open() throws IOException;
}
