package dev.varve.sequencer.operations;

import dev.varve.storage.StoreOptions;
import java.util.List;

/** Reads a collection or a chunked string that does not change, in parts. Not thread-safe. */
public interface PartReader {

    /** A longer string comes in parts. Released versions have none, so their tools get what they know. */
    int WHOLE_STRING_BYTES_MAX = StoreOptions.VALUE_BYTES_BOUND;

    /** Returns whether a part follows. Every key has at least one. */
    boolean hasNext();

    /**
     * Returns the length of the next item if it is larger than a part, without reading it; else 0. The caller holds
     * twice that much memory during {@link #next}. A reader that must sort asks for its memory in the same way.
     */
    default int longItemAhead() {
        return 0;
    }

    /** Reads the items of the next part. */
    List<List<byte[]>> next();
}
