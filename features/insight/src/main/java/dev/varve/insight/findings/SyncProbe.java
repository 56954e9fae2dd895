package dev.varve.insight.findings;

import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;

/**
 * Measures fsyncs where no server runs. Its file loses its name before it gets any data. If the process dies before
 * that, an empty file stays, which stores ignore because its name starts with a dot.
 */
public final class SyncProbe {

    private static final int SYNCS = 15;
    private static final int BLOCK_BYTES = 4096;
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private SyncProbe() {}

    /** Returns the time of each fsync in nanoseconds. */
    public static long[] run(Path directory, Environment environment) throws IOException {
        FileSystem files = environment.files();
        Path path = directory.resolve(".varve-doctor-"
                + HexFormat.of().toHexDigits(environment.random().nextLong()));
        try (StoreFile file = files.create(path)) {
            files.delete(path);
            long[] nanos = new long[SYNCS];
            long total = 0;
            int done = 0;
            while (done < SYNCS && (done < MachineChecks.SYNCS_MIN || total < PATIENCE_NANOS)) {
                byte[] block = new byte[BLOCK_BYTES];
                Arrays.fill(block, (byte) (done + 1)); // A file system may skip zeroes, and data that it has already.
                file.write(ByteBuffer.wrap(block), 0);
                long began = environment.ticker().nanos();
                file.sync();
                nanos[done] = environment.ticker().nanos() - began;
                total += nanos[done++];
            }
            return Arrays.copyOf(nanos, done);
        }
    }
}
