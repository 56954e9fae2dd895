/**
 * The replicas of shards on one node: {@code docs/design/shards.md}.
 *
 * <p>{@link dev.varve.sharding.replicas.ShardHost} plugs into a cluster node as its {@code HostedGroups}.
 * It runs a {@code HostedReplica} for each shard directory, which takes the time, the users and the level from the
 * root. {@link dev.varve.sharding.replicas.ShardParts} has what shards add to each replica.
 *
 * <ul>
 *   <li>{@link dev.varve.sharding.replicas.UserSpread} asks each shard to note a change of users.
 *       {@link dev.varve.sharding.replicas.ShardUsers} writes that row, and holds the shard back until its node has
 *       the change.
 *   <li>{@link dev.varve.sharding.replicas.VoterChange} changes the voters of a shard, when a job moves a replica.
 *   <li>{@link dev.varve.sharding.replicas.ReplicaRecoveries} is the part of one node in a recovery.
 * </ul>
 *
 * <p>Threads: each replica has a thread that opens and replaces it. Orders run one at a time, on the read pool.
 */
@NullMarked
package dev.varve.sharding.replicas;

import org.jspecify.annotations.NullMarked;
