/**
 * Enables, splits and moves shards: {@code docs/design/shards.md}.
 *
 * <p>The package {@code admin} sends the {@code Request} of an operator to the leader of the root. There
 * {@code ShardJobs} writes a row for it, and carries it out step by step. It gets a {@code Picture} of all nodes from
 * the {@code Survey}, and sends {@code Order}s to the {@code OrderHandler} of a node. {@code JobHandlers} connects
 * these parts on each node.
 *
 * <p>The decisions are pure functions of the catalogue and the picture: {@code RequestCheck} accepts or refuses a
 * request, {@code JobSteps} continues a job, and {@code Upkeep} looks after the shards without one.
 * {@code BalancerRun} begins the jobs that the {@link dev.varve.sharding.balance.Balancer} wants.
 */
@NullMarked
package dev.varve.sharding.jobs;

import org.jspecify.annotations.NullMarked;
