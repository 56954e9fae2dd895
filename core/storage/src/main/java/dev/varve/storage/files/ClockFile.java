package dev.varve.storage.files;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;

/** The file that says how far cluster time lags behind this machine's wall clock. Without the file the lag is 0. */
public final class ClockFile {

    /** Clocks differ by this much in normal operation. A lag, or a change of it, counts only if it is larger. */
    public static final long TOLERANCE_MICROS = TimeUnit.SECONDS.toMicros(1);

    /** Its magic is VCLK, and its number the lag in microseconds. */
    private static final NumberFile FILE = new NumberFile(FileName.CLOCK, 0x4b4c4356);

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
        long lagMicros = FILE.read(files, directory);
        if (lagMicros < 0) {
            throw FILE.damaged();
        }
        return lagMicros;
    }

    /** Replaces the lag atomically and durably. After a failure, the directory has the old or the new lag. */
    public static void write(FileSystem files, Path directory, long lagMicros) throws IOException {
        if (lagMicros == 0 && !files.exists(directory.resolve(FileName.CLOCK))) {
            FILE.delete(files, directory); // A temporary file may be left.
        } else {
            FILE.write(files, directory, lagMicros);
        }
    }
}
