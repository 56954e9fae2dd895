/**
 * Decides where replicas, leaders and votes belong: {@code docs/design/shards.md}.
 *
 * <p>{@link dev.varve.sharding.balance.Balancer#plan} is a pure function from a
 * {@link dev.varve.sharding.balance.ClusterPicture} and its {@link dev.varve.sharding.balance.Trends} to a
 * {@link dev.varve.sharding.balance.Plan}. It has the rules for replicas and sizes. {@code RootVotes} has those for the
 * root, and each class {@code ...Rule} a further one. The enum {@code Rule} names them, and {@code Balancer.plan} calls
 * them in order. {@code Host} has the limits of a node. The {@link dev.varve.sharding.balance.Observer} finds the
 * trends in the sizes and the load over time.
 */
@NullMarked
package dev.varve.sharding.balance;

import org.jspecify.annotations.NullMarked;
