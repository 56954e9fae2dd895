package dev.varve.storage.manifest;

/**
 * A checkpoint: the point up to which the tables cover the log.
 *
 * @param appliedIndex index of the last entry that is completely in the tables
 * @param appliedTerm its term
 * @param revision the last revision that is completely in the tables
 * @param timeMicros cluster time of that entry
 * @param segmentId the segment that has the next entry
 * @param offset offset of the next entry in that segment; everything before it is durable
 * @param configuration the Raft configuration as of that entry, in the replication module's encoding
 * @param configurationIndex index of the entry that set the configuration; 0 if none did
 * @param settledRevision the writes of later entries have higher commit revisions. Only a shard's is below its revision
 */
public record ReplayStart(
        long appliedIndex,
        long appliedTerm,
        long revision,
        long timeMicros,
        long segmentId,
        int offset,
        byte[] configuration,
        long configurationIndex,
        long settledRevision) {

    /** A checkpoint whose revisions are all settled. */
    public ReplayStart(
            long appliedIndex,
            long appliedTerm,
            long revision,
            long timeMicros,
            long segmentId,
            int offset,
            byte[] configuration,
            long configurationIndex) {
        this(
                appliedIndex,
                appliedTerm,
                revision,
                timeMicros,
                segmentId,
                offset,
                configuration,
                configurationIndex,
                revision);
    }

    /** The same checkpoint with another Raft configuration, as if its last entry had set it. */
    ReplayStart with(byte[] newConfiguration) {
        return new ReplayStart(
                appliedIndex,
                appliedTerm,
                revision,
                timeMicros,
                segmentId,
                offset,
                newConfiguration,
                appliedIndex,
                settledRevision);
    }

    /** The same checkpoint at another place of the log, with no entry in between. */
    public ReplayStart at(long newSegmentId, int newOffset) {
        return new ReplayStart(
                appliedIndex,
                appliedTerm,
                revision,
                timeMicros,
                newSegmentId,
                newOffset,
                configuration,
                configurationIndex,
                settledRevision);
    }
}
