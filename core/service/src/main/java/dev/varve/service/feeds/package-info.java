/**
 * Follows the logs, for watches and other clients that wait for writes.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>A {@link dev.varve.service.feeds.LogFeed} reads the changes of some keys from one log. {@link
 *       dev.varve.service.feeds.LogFeeds} are the feeds of one reader.
 *   <li>{@link dev.varve.service.feeds.RangeLogs} finds, confirms and opens the logs. The core has one: {@code RootLog}
 *       with its {@code RootFeed}. The feature of shards has many, and reads them also on other nodes, which filter by
 *       the reader's {@link dev.varve.service.feeds.Interest}. {@link dev.varve.service.feeds.NodeLogs} holds the
 *       implementation that serves now.
 *   <li>Such logs are {@link dev.varve.service.feeds.RemoteRanges}. A {@link dev.varve.service.feeds.FeedRpc} declares
 *       a message that any of their replicas answers, or declines with a {@link dev.varve.service.feeds.Refusal}.
 *   <li>Readers that are behind decode a log once for all, through the {@link dev.varve.service.feeds.ExcerptCache}.
 *   <li>A {@link dev.varve.service.feeds.LogFollower} is a thread that reads feeds for one listener. {@link
 *       dev.varve.service.feeds.LeaderContact} notices that the node no longer gets the writes of a log.
 * </ol>
 */
@NullMarked
package dev.varve.service.feeds;

import org.jspecify.annotations.NullMarked;
