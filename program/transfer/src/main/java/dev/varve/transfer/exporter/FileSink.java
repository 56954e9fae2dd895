package dev.varve.transfer.exporter;

import dev.varve.client.Entry;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** A sink that makes a file of each string, of any length. */
public interface FileSink extends Sink {

    /** Returns a directory on the disk of the target, in which a long string waits for its last part. */
    Path spoolDirectory();

    /** Like {@link #write(Entry, Instant)}, with the value as a stream. */
    @Nullable
    String write(byte[] key, InputStream value) throws IOException;

    @Override
    default @Nullable String write(Entry entry, @Nullable Instant expires) throws IOException {
        return write(entry.key(), new ByteArrayInputStream(entry.value()));
    }
}
