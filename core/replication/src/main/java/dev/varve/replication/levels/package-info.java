/**
 * Raises the level of a cluster, so that no node writes what an older one would misread.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.replication.levels.LevelRise} runs on every node, and requests the level that all members
 *       can read.
 *   <li>{@link dev.varve.replication.levels.LevelRequests} brings a request for a level to the leader of the root or of
 *       a shard.
 *   <li>{@link dev.varve.replication.levels.LevelRaising} runs on the leader of the root. It asks all members, and
 *       writes the row.
 * </ol>
 *
 * <p>In the feature of shards, {@code HostedReplica} copies the level from the root to a shard.
 */
@NullMarked
package dev.varve.replication.levels;

import org.jspecify.annotations.NullMarked;
