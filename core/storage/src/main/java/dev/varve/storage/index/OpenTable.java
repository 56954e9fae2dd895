package dev.varve.storage.index;

import dev.varve.storage.format.BlockHandle;
import dev.varve.storage.format.TableFooter;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a table that are read at its first use and stay in memory.
 *
 * @param blocks its file
 * @param footer its footer
 * @param segments the segments to which it points
 * @param ranges its {@link RangeTombstoneBlock}; null if it has none
 * @param revisions place of its {@link RevisionGroups}; null if it has none
 * @param deadlines a footer with the root and the levels of its tree of deadlines; null if it has none
 */
record OpenTable(
        BlockFile blocks,
        TableFooter footer,
        TableSegments segments,
        @Nullable PagedBlock ranges,
        @Nullable BlockHandle revisions,
        @Nullable TableFooter deadlines) {

    /** Returns the tree of deadlines as a table whose data blocks have the records. */
    OpenTable deadlineTree() {
        return new OpenTable(blocks, Objects.requireNonNull(deadlines), segments, null, null, null);
    }
}
