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
import java.util.concurrent.TimeUnit;

/**
 * The file that says how far cluster time lags behind this machine's wall clock. Without the file the lag is 0.
 *
 * <pre>
 *   0  u32  magic: VCLK
 *   4  u32  version: 1
 *   8  u64  lag in microseconds
 *  16  u32  CRC32C of bytes 0 to 15
 * </pre>
 */
public final class ClockFile {

    /** Clocks differ by this much in normal operation. A lag, or a change of it, counts only if it is larger. */
    public static final long TOLERANCE_MICROS = TimeUnit.SECONDS.toMicros(1);

    private static final int MAGIC = 0x4b4c4356;
    private static final int VERSION = 1;
    private static final int LAG = 8;
    private static final int CHECKSUM = 16;
    private static final int BYTES = 20;

    private ClockFile() {}

    /** Returns the lag that counts if a wall clock is this far ahead of cluster time. It is never negative. */
    public static long lagMicros(long offsetMicros) {
        return offsetMicros > TOLERANCE_MICROS ? offsetMicros : 0;
    }

    /**
     * Returns the lag in microseconds.
     *
     * @throws CorruptionException if the file is damaged, or of an unknown version
     */
    public static long read(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(FileName.CLOCK);
        if (!files.exists(path)) {
            return 0;
        }
        ByteBuffer bytes = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        try (StoreFile file = files.openForRead(path)) {
            file.read(bytes, 0);
        }
        long lagMicros = bytes.getLong(LAG);
        if (bytes.hasRemaining() || lagMicros < 0 || !encode(lagMicros).equals(bytes.flip())) {
            throw new CorruptionException(FileName.CLOCK, 0, "its size, version or checksum is wrong");
        }
        return lagMicros;
    }

    /** Replaces the lag atomically and durably. After a failure, the directory has the old or the new lag. */
    public static void write(FileSystem files, Path directory, long lagMicros) throws IOException {
        Path path = directory.resolve(FileName.CLOCK);
        Path temporary = directory.resolve(FileName.CLOCK + FileName.TEMPORARY_SUFFIX);
        if (files.exists(temporary)) {
            files.delete(temporary);
        }
        if (lagMicros == 0 && !files.exists(path)) {
            return;
        }
        try (StoreFile file = files.create(temporary)) {
            file.write(encode(lagMicros), 0);
            file.sync();
        }
        files.rename(temporary, path);
        files.syncDirectory(directory);
    }

    private static ByteBuffer encode(long lagMicros) {
        ByteBuffer bytes = ByteBuffer.allocate(BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(MAGIC).putInt(VERSION).putLong(lagMicros);
        return bytes.putInt(Checksum.of(bytes.array(), 0, CHECKSUM)).flip();
    }
}
