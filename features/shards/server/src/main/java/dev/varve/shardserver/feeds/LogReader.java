package dev.varve.shardserver.feeds;

import dev.varve.storage.WriteVisitor;
import org.jspecify.annotations.Nullable;

/** Reads records of a shard's log for a range of keys, and stops where the shard does not have all of them. */
interface LogReader {

    /** Shows the next record, which may have nothing for these keys. Returns false if none is at hand. */
    boolean next(WriteVisitor visitor);

    /** The revision up to which all writes were read. Within a write, it is one less than that write's. */
    long position();

    /** The index of the entry with which a large write continues; 0 between writes. */
    long part();

    /** The commit revision of the record that was shown last. */
    long commitRevision();

    /** A revision that the commit revisions of all unread writes exceed. */
    long settled();

    /** The revision of the replica, or -1 if it is not known. */
    long end();

    /** Returns where the keys are at the position, if they are not all in this shard. */
    @Nullable
    Lineage moved();
}
