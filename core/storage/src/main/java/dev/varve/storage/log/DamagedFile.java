package dev.varve.storage.log;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Replaces the file of a segment that is missing or has a wrong header. Each use throws the damage. Other segments stay
 * readable.
 */
record DamagedFile(@Nullable StoreFile file, CorruptionException damage) implements StoreFile {

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        throw damage.again();
    }

    @Override
    public boolean readResident(ByteBuffer target, long position) throws IOException {
        throw damage.again();
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        throw damage.again();
    }

    @Override
    public void sync() throws IOException {
        throw damage.again();
    }

    @Override
    public long size() throws IOException {
        throw damage.again();
    }

    @Override
    public void truncate(long size) throws IOException {
        throw damage.again();
    }

    @Override
    public void preallocate(long size) throws IOException {
        throw damage.again();
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
