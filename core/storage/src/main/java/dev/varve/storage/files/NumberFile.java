package dev.varve.storage.files;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.Arrays;

/**
 * A file beside a store that holds one or more numbers. A missing file stands for the single number 0.
 *
 * <pre>
 *   0       u32      magic
 *   4       u32      version: 1
 *   8       n * u64  the numbers
 *   8 + 8n  u32      CRC32C of the bytes before it
 * </pre>
 */
record NumberFile(String name, int magic) {

    private static final int VERSION = 1;
    private static final int NUMBERS = 8;
    private static final int OVERHEAD_BYTES = NUMBERS + Integer.BYTES;

    /** Like {@link #readAll}, for a file with one number. */
    long read(FileSystem files, Path directory) throws IOException {
        return readAll(files, directory, 1)[0];
    }

    /** @throws CorruptionException if the file is damaged, has too many numbers, or is of an unknown version */
    long[] readAll(FileSystem files, Path directory, int countMax) throws IOException {
        Path path = directory.resolve(name);
        if (!files.exists(path)) {
            return new long[1];
        }
        ByteBuffer bytes =
                ByteBuffer.allocate(OVERHEAD_BYTES + countMax * Long.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        try (StoreFile file = files.openForRead(path)) {
            file.read(bytes, 0);
        }
        long[] numbers = new long[Math.max(1, (bytes.position() - OVERHEAD_BYTES) / Long.BYTES)];
        Arrays.setAll(numbers, i -> bytes.getLong(NUMBERS + i * Long.BYTES));
        if (!encode(numbers).equals(bytes.flip())) {
            throw damaged();
        }
        return numbers;
    }

    CorruptionException damaged() {
        return new CorruptionException(name, 0, "its size, version or checksum is wrong");
    }

    /** Replaces the numbers atomically and durably. After a failure, the directory has the old or the new ones. */
    void write(FileSystem files, Path directory, long... numbers) throws IOException {
        Path path = directory.resolve(name);
        Path temporary = temporary(directory);
        deleteIfExists(files, temporary);
        try (StoreFile file = files.create(temporary)) {
            file.write(encode(numbers), 0);
            file.sync();
        }
        files.rename(temporary, path);
        files.syncDirectory(directory);
    }

    /** Deletes the file. A power cut may bring it back. */
    void delete(FileSystem files, Path directory) throws IOException {
        deleteIfExists(files, temporary(directory));
        deleteIfExists(files, directory.resolve(name));
    }

    private Path temporary(Path directory) {
        return directory.resolve(name + FileName.TEMPORARY_SUFFIX);
    }

    private static void deleteIfExists(FileSystem files, Path path) throws IOException {
        if (files.exists(path)) {
            files.delete(path);
        }
    }

    private ByteBuffer encode(long[] numbers) {
        ByteBuffer bytes = ByteBuffer.allocate(OVERHEAD_BYTES + numbers.length * Long.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(magic).putInt(VERSION);
        Arrays.stream(numbers).forEach(bytes::putLong);
        return bytes.putInt(Checksum.of(bytes.array(), 0, bytes.position())).flip();
    }
}
