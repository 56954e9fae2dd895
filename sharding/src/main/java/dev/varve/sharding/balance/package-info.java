/**
 * Decides where replicas, leaders and votes belong: "Balancer" in {@code docs/architecture-placement.md}.
 *
 * <p>{@link dev.varve.sharding.balance.Balancer#plan} is a pure function from a
 * {@link dev.varve.sharding.balance.ClusterPicture} to a {@link dev.varve.sharding.balance.Plan}. It has the rules for
 * shards, and {@code RootVotes} those for the root. {@code Host} has the limits of a node.
 */
@NullMarked
package dev.varve.sharding.balance;

import org.jspecify.annotations.NullMarked;
