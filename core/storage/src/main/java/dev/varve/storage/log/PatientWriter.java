package dev.varve.storage.log;

import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.concurrent.locks.LockSupport;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the log on file systems that may lack space even within a preallocated file: those that never overwrite in
 * place reserve nothing when a file is preallocated. Such a write is repeated until there is space. Later writes wait
 * meanwhile. So none of them counts, and none is acknowledged.
 *
 * <p>Thread safety: {@link #write} by one thread at a time, the other methods by any.
 */
final class PatientWriter {

    private static final Logger logger = LoggerFactory.getLogger(PatientWriter.class);
    private static final long FIRST_PAUSE_NANOS = 1_000_000;
    private static final long LONGEST_PAUSE_NANOS = 100_000_000;

    private volatile boolean waiting;
    private volatile boolean ended;

    /** True while a write waits for space. */
    boolean isWaiting() {
        return waiting;
    }

    /** Makes writes that lack space fail from now on. */
    void end() {
        ended = true;
    }

    /**
     * Writes the remaining bytes at the given position.
     *
     * @param lazily see {@link StoreFile#writeLazily}
     */
    void write(StoreFile file, ByteBuffer bytes, long position, boolean lazily) throws IOException {
        long pause = FIRST_PAUSE_NANOS;
        while (!isWritten(file, bytes.duplicate(), position, lazily)) {
            boolean interrupted = Thread.interrupted(); // Otherwise the thread would not pause.
            LockSupport.parkNanos(this, pause);
            pause = Math.min(2 * pause, LONGEST_PAUSE_NANOS);
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
        if (waiting) {
            waiting = false;
            logger.info("the disk has space again: the log accepts writes");
        }
    }

    private boolean isWritten(StoreFile file, ByteBuffer bytes, long position, boolean lazily) throws IOException {
        try {
            if (lazily) {
                file.writeLazily(bytes, position);
            } else {
                file.write(bytes, position);
            }
            return true;
        } catch (IoErrors.DiskFullException e) {
            if (ended) {
                throw e;
            }
            if (!waiting) {
                waiting = true;
                logger.warn("all writes wait, since the log has no disk space: {}", e.getMessage());
            }
            return false;
        }
    }
}
