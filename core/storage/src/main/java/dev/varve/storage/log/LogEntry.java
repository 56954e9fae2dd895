package dev.varve.storage.log;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RecordType;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * An entry of the Raft log.
 *
 * @param type client writes, an empty entry, or a configuration
 * @param index its index
 * @param term its term
 * @param timeMicros cluster time at which its leader created it
 * @param firstRevision the next revision before it: see {@link FrameCursor#revisionAfter}
 * @param payload its frames with unsalted checksums, little-endian, from index 0 to the limit
 */
public record LogEntry(
        RecordType type, long index, long term, long timeMicros, long firstRevision, ByteBuffer payload) {

    /** Returns the revision after it. The checksums of its frames must have been verified. */
    public long lastRevision() throws IOException {
        return FrameCursor.trusted(payload).lastRevision(firstRevision - 1);
    }
}
