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

/**
 * A file beside a store that holds one number. Without the file the number is 0.
 *
 * <pre>
 *   0  u32  magic
 *   4  u32  version: 1
 *   8  u64  the number
 *  16  u32  CRC32C of bytes 0 to 15
 * </pre>
 */
record NumberFile(String name, int magic) {

    private static final int VERSION = 1;
    private static final int NUMBER = 8;
    private static final int CHECKSUM = 16;
    private static final int BYTES = 20;

    /** @throws CorruptionException if the file is damaged, or of an unknown version */
    long read(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(name);
        if (!files.exists(path)) {
            return 0;
        }
        ByteBuffer bytes = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        try (StoreFile file = files.openForRead(path)) {
            file.read(bytes, 0);
        }
        long number = bytes.getLong(NUMBER);
        if (bytes.hasRemaining() || !encode(number).equals(bytes.flip())) {
            throw damaged();
        }
        return number;
    }

    CorruptionException damaged() {
        return new CorruptionException(name, 0, "its size, version or checksum is wrong");
    }

    /** Replaces the number atomically and durably. After a failure, the directory has the old or the new number. */
    void write(FileSystem files, Path directory, long number) throws IOException {
        Path path = directory.resolve(name);
        Path temporary = temporary(directory);
        deleteIfExists(files, temporary);
        if (number == 0 && !files.exists(path)) {
            return;
        }
        try (StoreFile file = files.create(temporary)) {
            file.write(encode(number), 0);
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

    private ByteBuffer encode(long number) {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(magic).putInt(VERSION).putLong(number);
        return bytes.putInt(Checksum.of(bytes.array(), 0, CHECKSUM)).flip();
    }
}
