package dev.varve.storage.engine;

import dev.varve.storage.format.FrameCursor;

/**
 * Follows rows of the system keyspace, to keep them in memory. The thread that applies entries calls it, so it must be
 * quick and must not throw.
 */
public interface SystemChanges {

    /** The current frame of the cursor belongs to the system keyspace, and is about to be applied. */
    void applying(FrameCursor frame);

    /** All applied frames are visible now, up to this revision. */
    void published(long revision);
}
