package dev.varve.backup.repository;

import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;

/** Reads and writes a {@link StoreFile} as a stream, from its start. */
public final class FileStreams {

    private FileStreams() {}

    /** Closing the stream closes the file. */
    public static InputStream input(StoreFile file) {
        return new InputStream() {
            private long position;

            @Override
            public int read() throws IOException {
                byte[] one = new byte[1];
                return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
            }

            @Override
            public int read(byte[] target, int from, int count) throws IOException {
                int read = file.read(ByteBuffer.wrap(target, from, count), position);
                position += read;
                return read == 0 && count > 0 ? -1 : read;
            }

            @Override
            public void close() throws IOException {
                file.close();
            }
        };
    }

    /** Closing the stream leaves the file open, so that the caller can fsync it. */
    public static OutputStream output(StoreFile file) {
        return new OutputStream() {
            private long position;

            @Override
            public void write(int value) throws IOException {
                write(new byte[] {(byte) value}, 0, 1);
            }

            @Override
            public void write(byte[] source, int from, int count) throws IOException {
                file.write(ByteBuffer.wrap(source, from, count), position);
                position += count;
            }
        };
    }
}
