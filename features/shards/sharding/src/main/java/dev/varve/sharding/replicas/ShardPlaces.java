package dev.varve.sharding.replicas;

import java.util.List;

/** The shards of a cluster and their nodes, as far as this node knows. Called on any thread; must not block. */
public interface ShardPlaces {

    /**
     * Returns the ids of all shards, without the root. That includes retired shards, and the child of a split or merge
     * that is under way.
     */
    List<Integer> shards();

    /** Returns whether a merge has taken the keys of a shard. Such a shard refuses all commands. */
    default boolean isRetired(int shard) {
        return false;
    }

    /** Returns whether a shard is deleted for good. Its replicas must not run. */
    default boolean isGone(int shard) {
        return false;
    }

    /** Returns the nodes that have a replica of a shard, or are about to get one. */
    List<String> nodes(int shard);

    /** Returns the {@link #nodes} of a shard without the target of a move. */
    default List<String> voters(int shard) {
        return nodes(shard);
    }

    /** Returns whether a shard is the child of a split or merge whose write has not been ordered yet. */
    default boolean isPlanned(int shard) {
        return false;
    }

    /** Returns the parent of a shard whose split or merge may be written or not; 0 for any other shard. */
    default int splittingParent(int shard) {
        return 0;
    }

    /** What the catalogue says about the restored store of a shard. */
    enum Restored {
        /** The shard has had no replica since the restore. */
        AWAITED,
        /** The shard has run with another copy. */
        OUTDATED,
        UNKNOWN
    }

    /** Returns whether a shard still awaits its restored store. */
    default Restored restored(int shard) {
        return Restored.UNKNOWN;
    }

    /** Returns the epoch of a shard's group. Replicas of lower epochs must not run. */
    default int epoch(int shard) {
        return 0;
    }

    /** Returns whether no node may join the cluster now, because shards are being enabled. */
    default boolean holdsJoins() {
        return false;
    }
}
