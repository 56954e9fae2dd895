package dev.varve.cli.bucket;

import dev.varve.cli.ErrorMessage;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * Collects an object, because a PUT begins with its length and MD5. More than 1 MiB goes to a temporary file. That file
 * has no name, so a killed command leaves nothing behind. Not thread-safe.
 */
final class Upload extends OutputStream {

    private static final int MEMORY_BYTES_MAX = 1 << 20;

    private final Path directory;
    private final MessageDigest md5;
    private final ByteArrayOutputStream memory = new ByteArrayOutputStream();

    /** Not a channel: the SDK interrupts an attempt that takes too long, which would close a channel. */
    private @Nullable RandomAccessFile file;

    private long sizeBytes;

    /** Creates an empty object, with the directory for its temporary file. */
    Upload(Path directory) {
        this.directory = directory;
        try {
            md5 = MessageDigest.getInstance("MD5");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("the Java runtime lacks MD5", e);
        }
    }

    @Override
    public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
    }

    @Override
    public void write(byte[] bytes, int offset, int length) throws IOException {
        md5.update(bytes, offset, length);
        sizeBytes += length;
        if (sizeBytes <= MEMORY_BYTES_MAX) {
            memory.write(bytes, offset, length);
            return;
        }
        try {
            if (file == null) {
                file = unnamedFile();
                file.write(memory.toByteArray());
            }
            file.write(bytes, offset, length);
        } catch (IOException e) {
            throw new IOException(
                    "Cannot write a temporary file in " + directory + " (" + ErrorMessage.of(e)
                            + "). Set TMPDIR to a writable directory with free space.",
                    e);
        }
    }

    private RandomAccessFile unnamedFile() throws IOException {
        Path path = Files.createTempFile(directory, "varve-upload-", null);
        try {
            return new RandomAccessFile(path.toFile(), "rw");
        } finally {
            Files.delete(path);
        }
    }

    long sizeBytes() {
        return sizeBytes;
    }

    /** Ends the object, and returns its MD5 in base64. */
    String finish() {
        return Base64.getEncoder().encodeToString(md5.digest());
    }

    /** Reads the object from its first byte. */
    InputStream open() {
        RandomAccessFile source = file;
        return source == null ? new ByteArrayInputStream(memory.toByteArray()) : new FileInput(source);
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }

    /** Has a position of its own, and leaves the file open. */
    private static final class FileInput extends InputStream {
        private final RandomAccessFile file;
        private long position;

        FileInput(RandomAccessFile file) {
            this.file = file;
        }

        @Override
        public int read() throws IOException {
            byte[] one = new byte[1];
            return read(one, 0, 1) < 0 ? -1 : Byte.toUnsignedInt(one[0]);
        }

        @Override
        public int read(byte[] bytes, int offset, int length) throws IOException {
            file.seek(position);
            int count = file.read(bytes, offset, length);
            position += Math.max(count, 0);
            return count;
        }
    }
}
