package dev.varve.storage.log;

import java.io.IOException;

/** Durably records the segments of the log. The manifest does this. */
public interface SegmentRegistry {

    /** Returns the id of a new file. Ids are never reused. */
    long nextFileId();

    /**
     * Records a new segment, which is durable and will be written to as soon as this returns.
     *
     * @throws IOException if it could not be recorded; the segment will be removed again
     */
    void segmentCreated(long id) throws IOException;

    /**
     * Records that an unwritten segment is not needed. Its file is removed when this returns.
     *
     * @throws IOException if it could not be recorded; the file then stays until the log is reopened
     */
    void segmentRemoved(long id) throws IOException;
}
