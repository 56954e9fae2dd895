package dev.varve.sequencer;

import dev.varve.storage.format.FrameEncoder;

/** Changes in the system keyspace that belong to a client write. */
@FunctionalInterface
public interface SystemRows {

    /** Adds the changes to the frames of a client write. They become its first frames if there are none. */
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    FrameEncoder addTo(FrameEncoder frames);
}
