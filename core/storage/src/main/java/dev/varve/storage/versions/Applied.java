package dev.varve.storage.versions;

/**
 * How far the log has been applied.
 *
 * @param index index of the last applied entry
 * @param term its term
 * @param revision the last applied revision
 * @param timeMicros cluster time of that entry
 * @param position {@link dev.varve.storage.log.LogPosition} from which a replay continues
 * @param configuration the last Raft configuration, in the replication module's encoding
 * @param configurationIndex index of its entry
 * @param settledRevision the writes of later entries have higher commit revisions
 */
public record Applied(
        long index,
        long term,
        long revision,
        long timeMicros,
        long position,
        byte[] configuration,
        long configurationIndex,
        long settledRevision) {}
