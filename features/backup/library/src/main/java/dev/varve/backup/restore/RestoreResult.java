package dev.varve.backup.restore;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a restore has done.
 *
 * @param incarnation the incarnation of the new store
 * @param deletedKeys keys that had a deadline at the moment, and were deleted
 * @param expiringKeys keys that still have a deadline
 * @param users the restored or dropped users, without {@code anonymous}; 0 on a node without them
 * @param share null unless the moment had shards. The counts of keys are then those of this node
 */
public record RestoreResult(
        RestoredMoment moment,
        long incarnation,
        long deletedKeys,
        long expiringKeys,
        int users,
        LaterUsers laterUsers,
        @Nullable Share share) {

    /**
     * The part of a cluster with shards that one machine has restored.
     *
     * @param shards the ids of its shards
     * @param allShards the number of shards in the cluster
     */
    public record Share(NewCluster cluster, List<Integer> shards, int allShards) {}

    /** True if the restored data have the users: without shards, or on the first node. */
    public boolean hasUsers() {
        return share == null || share.cluster.isFirst();
    }
}
