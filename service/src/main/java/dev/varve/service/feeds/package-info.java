/**
 * Follows the logs of shards, for watches, blocked commands and subscribers: {@code docs/architecture-shards.md}.
 *
 * <p>A {@link dev.varve.service.feeds.ShardFeed} reads the log of one shard, from the node's own replica or from
 * another one. {@link dev.varve.service.feeds.ShardFeeds} are the feeds of one reader. Without shards they are one
 * feed, that of the root. {@link dev.varve.service.feeds.ShardLogs} has what all readers of a node share.
 */
@NullMarked
package dev.varve.service.feeds;

import org.jspecify.annotations.NullMarked;
