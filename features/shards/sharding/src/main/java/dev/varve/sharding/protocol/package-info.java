/**
 * The protocol between shards, as its callers use it: {@code docs/design/shards.md}.
 *
 * <p>A {@link dev.varve.sharding.protocol.LockSet} holds the locks of one attempt in other shards, and
 * {@link dev.varve.sharding.protocol.RemoteKeys} reads under them. It sends a
 * {@link dev.varve.sharding.protocol.ShardRequest} through {@link dev.varve.sharding.protocol.ShardCalls}, and
 * the {@code ShardLeader} of the other shard answers. For readers, each replica has a
 * {@link dev.varve.sharding.protocol.ShardView} with its descriptor and its
 * {@link dev.varve.sharding.protocol.PreparedKeys}.
 *
 * <p>Threads: nothing here owns a thread or knows Raft. Only the non-resident reads of {@code RemoteKeys} block.
 */
@NullMarked
package dev.varve.sharding.protocol;

import org.jspecify.annotations.NullMarked;
