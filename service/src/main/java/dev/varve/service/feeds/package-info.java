/**
 * Follows the logs of shards, for watches, blocked commands, subscribers and clients with a cache: "Following the logs"
 * in {@code docs/architecture-shards.md}.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.service.feeds.ShardFeed} reads one range of keys from the log of one shard. {@link
 *       dev.varve.service.feeds.ShardFeeds} are the feeds of one reader. Without shards that is one feed, of the root.
 *   <li>A {@link dev.varve.service.feeds.LogFollower} is a thread that reads feeds for one listener. {@link
 *       dev.varve.service.feeds.LeaderContact} notices that the node no longer gets the writes of a log.
 *   <li>A feed takes its records from a {@code LogReader}. {@code LocalLog} reads a replica on this node, and {@code
 *       LogPage} what another node has read and filtered by an {@link dev.varve.service.feeds.Interest}.
 *   <li>{@code Lineage} says which shard has the keys of a feed at each revision.
 *   <li>{@link dev.varve.service.feeds.ShardLogs} has what all readers of a node share. That includes the {@code
 *       ShardRevisions} of each shard: its ReadIndex rounds, its raises, and the wait for its next write.
 *   <li>{@link dev.varve.service.feeds.FeedRpc} declares a message that any replica answers, or declines with a {@link
 *       dev.varve.service.feeds.Refusal}. {@code PageCall} fetches a page with one.
 * </ol>
 */
@NullMarked
package dev.varve.service.feeds;

import org.jspecify.annotations.NullMarked;
