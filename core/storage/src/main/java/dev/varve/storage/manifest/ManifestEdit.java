package dev.varve.storage.manifest;

import dev.varve.storage.format.SplitMark;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.log.ValueSegmentInfo;
import org.jspecify.annotations.Nullable;

/** A change of the files or properties of a store. Edits that are appended together take effect together. */
public sealed interface ManifestEdit {

    /**
     * The identity of the store. The first edit of every manifest.
     *
     * @param incarnation a random positive number, drawn whenever a store is founded or restored; revisions of
     *     different incarnations do not compare
     * @param origin the high half of the ids of the files that this node creates
     * @param createdMicros wall clock time of the founding, in microseconds since 1970
     * @param nodeId the name of this node in its Raft group
     */
    record Identity(long incarnation, int origin, long createdMicros, String nodeId) implements ManifestEdit {}

    /**
     * The header of the vote file names another store, the one that the present one replaced in this directory. The
     * vote belongs to the node, not to the store. So its file is not rewritten.
     */
    record VoteBelongsTo(StoreId storeId) implements ManifestEdit {}

    /**
     * The store has entries that a version must not apply unless it can read this
     * {@link dev.varve.storage.format.ClusterLevel}.
     */
    record LevelRaised(int level) implements ManifestEdit {}

    /** The store is a replica of this shard. The root, and the store of a cluster without shards, has no such edit. */
    record ReplicaOf(int shard) implements ManifestEdit {}

    /** The entry with this index is the last split of the store's group. The checkpoint may still be before it. */
    record Split(long index, SplitMark mark) implements ManifestEdit {}

    /** All file counts below this one have been used. */
    record FileCount(int next) implements ManifestEdit {}

    /** A segment of the log is ready for records. */
    record SegmentCreated(long id) implements ManifestEdit {}

    /** A segment is no longer needed; its file may be deleted. */
    record SegmentRemoved(long id) implements ManifestEdit {}

    /** Tables point to this value segment. */
    record ValueSegmentAdded(ValueSegmentInfo segment) implements ManifestEdit {}

    /** No table points to a value segment any more; its file may be deleted. */
    record ValueSegmentRemoved(long id) implements ManifestEdit {}

    /**
     * A table joins level 0.
     *
     * @param segments the bytes that it points to in each segment. The manifest stores them only below level 10, and
     *     remembers them for a table that is added again
     */
    record TableAdded(TableInfo table, @Nullable SegmentBytes segments) implements ManifestEdit {

        public TableAdded(TableInfo table) {
            this(table, null);
        }
    }

    /** The {@link LiveBytes} of some segments change by these differences. Stored from level 10 on. */
    record LiveBytesChanged(SegmentBytes differences) implements ManifestEdit {}

    /** The state with which a manifest begins continues in the next record. Stored from level 10 on. */
    record Continued() implements ManifestEdit {}

    /** A table moves to another level. */
    record TableMoved(long id, int level) implements ManifestEdit {}

    /** A table is no longer part of the index; its file may be deleted. */
    record TableRemoved(long id) implements ManifestEdit {}

    /** The tables cover the log up to this point. */
    record Checkpointed(ReplayStart checkpoint) implements ManifestEdit {}

    /** The log was closed cleanly. It ends at this point, and is durable up to there. */
    record Closed(long segmentId, int offset) implements ManifestEdit {}

    /**
     * The first entry of the log that Raft may still need.
     *
     * @param index its index
     * @param revision the next revision before it
     * @param segmentId the segment that has the entry, or will have it
     * @param offset offset of the entry in that segment
     */
    record LogBegins(long index, long revision, long segmentId, int offset) implements ManifestEdit {}
}
