/**
 * Takes each request for keys to the shards that have them: to a replica on this node or another one, or to several.
 *
 * <p>{@link dev.varve.shardserver.reads.ShardedRanges} is the entry, as the {@link dev.varve.service.keys.RangeMap} of
 * a cluster with shards. A write goes to the router of {@code sharding}. The other classes read, and {@code ShardReads}
 * holds what all reads of a node share. {@code docs/design/shards.md} explains the protocol. Read in this order:
 *
 * <ol>
 *   <li><b>This node's replica.</b> {@code KeyReads} finds it for a {@code KeyQuestion}, and begins a {@code
 *       RoutedReading}. That checks the descriptor and the prepared keys.
 *   <li><b>Another node's replica.</b> {@code ReplicaReads} asks the replicas in turn, paced by {@code Retries}. On the
 *       other node, {@code RemoteReads} begins the same read with a {@code ReplicaRequest}. {@code ReadCodec} declares
 *       the messages.
 *   <li><b>Ranges.</b> {@code ShardedRange} opens {@code ShardSnapshots} by sending each shard a {@code ShardQuestion},
 *       which the {@code ShardHandlers} answer. {@code RangeEntries} streams from the snapshots. A {@code
 *       RemoteSnapshot} is fetched in pages, while one of the {@code Leases} keeps it open.
 *   <li><b>Scans and counts.</b> {@code ShardedScan} scans such snapshots. {@code ShardedCount}
 *       combines the results of each replica's {@code KeyCounter}. {@code ShardedSpace} adds up sizes.
 *   <li><b>Spanning reads.</b> {@code SpanningRead} gets {@code FetchedKeys} in two rounds, or else {@code LockedKeys}.
 *       The operations see either as {@code GatheredKeys}.
 * </ol>
 *
 * <p>Threads: work that waits for shards is a loop on a task, which {@code ShardReads.onTask} starts. A task reads no
 * file, and waits for the {@link dev.varve.service.ReadPool} instead.
 */
@NullMarked
package dev.varve.shardserver.reads;

import org.jspecify.annotations.NullMarked;
