/**
 * The rows and messages of shards: {@code docs/architecture-shards.md}.
 *
 * <p>A {@link dev.varve.commands.shards.Descriptor} has the range of a shard, and a
 * {@link dev.varve.commands.shards.ShardView} keeps it in memory on each replica, with the
 * {@link dev.varve.commands.shards.PreparedKeys}. A {@link dev.varve.commands.shards.LockSet} holds the locks of one
 * attempt in other shards, and {@link dev.varve.commands.shards.RemoteKeys} reads under them. It sends a
 * {@link dev.varve.commands.shards.ShardRequest} through {@link dev.varve.commands.shards.ShardCalls}, and the
 * {@code ShardLeader} of the other shard answers.
 *
 * <p>Threads: nothing here owns a thread or knows Raft. Only the non-resident reads of {@code RemoteKeys} block.
 */
@NullMarked
package dev.varve.commands.shards;

import org.jspecify.annotations.NullMarked;
