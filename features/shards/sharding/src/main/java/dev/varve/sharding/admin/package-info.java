/**
 * What a node does for the operator who has asked it about shards. Each request runs as a task, on any node.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.sharding.admin.ShardAdmin} has one method for each request.
 *   <li>{@code JobRequests} brings a change to the root's leader, which makes a {@linkplain dev.varve.sharding.jobs
 *       job} of it.
 *   <li>{@code Recovery} recovers a group that has lost its majority. That group may be the root itself.
 * </ol>
 */
@NullMarked
package dev.varve.sharding.admin;

import org.jspecify.annotations.NullMarked;
