package dev.varve.storage.versions;

import org.jspecify.annotations.Nullable;

/**
 * A parked iteration over a version, at the first entry that its reader has not taken. The reader can continue it as
 * long as the version is the current one. Nobody has to hold the version for that. Another reader may take over the
 * cursor, which ends the iteration. Used by one thread at a time.
 *
 * @param reader the reader that may continue; null if there is none
 * @param chunk number of the chunk that comes next; the reader may have continued elsewhere since
 * @param version the version
 * @param cursor the cursor, at its place
 * @param selective true if the cursor skips what range tombstones hide from this reader
 */
record RangeWalk(
        @Nullable RangeReader reader,
        int chunk,
        @Nullable Version version,
        @Nullable VersionCursor cursor,
        boolean selective) {

    /** No parked iteration. */
    static final RangeWalk NONE = new RangeWalk(null, 0, null, null, false);

    /** True if the reader's next chunk starts here. */
    boolean leadsTo(RangeReader next, int nextChunk) {
        return next.equals(reader) && nextChunk == chunk;
    }
}
