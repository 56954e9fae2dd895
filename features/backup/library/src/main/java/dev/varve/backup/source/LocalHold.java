package dev.varve.backup.source;

import dev.varve.backup.format.BackupFile;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * A hold in this process.
 *
 * @param below is closed after the files
 */
record LocalHold(HeldFiles held, long wallMicros, long clusterMicros, Closeable below) implements Hold {

    @Override
    public ManifestState state() {
        return held.contents().state();
    }

    @Override
    public List<BackupFile> files() {
        return held.contents().files().stream()
                .map(file -> new BackupFile(file.name(), file.sizeBytes(), held.modifiedMicros(file.name())))
                .toList();
    }

    @Override
    public InputStream read(BackupFile file, long offset) {
        return new InputStream() {
            private long position = offset;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] target, int from, int length) throws IOException {
                try {
                    int bytes = held.read(file.name(), position, ByteBuffer.wrap(target, from, length));
                    position += bytes;
                    return bytes == 0 && length > 0 ? -1 : bytes;
                } catch (HeldFiles.EndedException e) {
                    throw new HoldEndedException("The store has released the files, because " + e.reason() + ".");
                }
            }
        };
    }

    @Override
    public void close() throws IOException {
        try (below) {
            held.close();
        }
    }
}
