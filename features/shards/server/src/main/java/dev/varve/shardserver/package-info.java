/**
 * Shards on a server. {@link dev.varve.shardserver.ShardFeature} installs {@link dev.varve.sharding} in a node. Once
 * the root is split, {@link dev.varve.shardserver.reads} serves the requests for keys, and {@link
 * dev.varve.shardserver.feeds} the watches.
 *
 * <p>This package has what operators see. {@code ShardEndpoints} has the routes of {@code varve shards}, which call
 * {@code ShardControl}. {@code ShardFindings} gathers what the {@code ShardChecks} of {@code varve doctor} need. {@code
 * ShardMetrics} has the metrics, {@code ShardEvents} the events, and {@code ShardLoad} divides the sampled requests
 * among the shards.
 */
@NullMarked
package dev.varve.shardserver;

import org.jspecify.annotations.NullMarked;
