/**
 * The logs of many shards, as {@link dev.varve.service.feeds.RangeLogs}: {@code docs/design/shards.md}.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@code ShardFeed} reads one range of keys from the log of one shard. It takes its records from a {@code
 *       LogReader}. {@code LocalLog} reads a replica on this node, and {@code LogPage} what another node has read.
 *   <li>{@code Lineage} says which shard has the keys of a feed at each revision.
 *   <li>{@link dev.varve.shardserver.feeds.ShardLogs} has what all readers of a node share. That includes the {@code
 *       ShardRevisions} of each shard: its ReadIndex rounds, its raises, and the wait for its next write.
 *   <li>{@code WatchStart} finds the position at which a watch begins.
 *   <li>{@code PageCall} fetches a page from any replica, and {@code PastStrings} a chunked string.
 * </ol>
 */
@NullMarked
package dev.varve.shardserver.feeds;

import org.jspecify.annotations.NullMarked;
