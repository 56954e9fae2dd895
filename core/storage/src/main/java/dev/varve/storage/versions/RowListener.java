package dev.varve.storage.versions;

import dev.varve.storage.format.FrameCursor;

/**
 * Learns of each change of rows just before the memtable gets it. The thread that applies entries calls it, so a
 * listener must be quick and must not throw.
 */
public interface RowListener {

    /** An entry of client writes begins. If applying it fails, the same entry may begin again. */
    void entry(long firstRevision);

    /** The current frame of the cursor puts or deletes a row. */
    void row(FrameCursor frame, long revision);

    /**
     * The rows of earlier revisions are deleted from one key (inclusive) to a greater one.
     *
     * @param to empty for the end of the keyspace
     */
    void range(byte[] from, byte[] to, long revision);
}
