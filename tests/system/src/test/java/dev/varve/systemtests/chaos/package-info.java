/**
 * Chaos: a cluster of real processes to which everything happens that may happen to one, while clients go on, and a
 * judgement of what they saw.
 *
 * <p>{@link dev.varve.systemtests.chaos.ChaosClient}s draw operations on the components of a
 * {@link dev.varve.systemtests.chaos.Keyspace} and send them by a {@link dev.varve.systemtests.chaos.StoreClient}. The
 * {@link dev.varve.systemtests.chaos.Nemesis} goes on in rounds: one or two {@link dev.varve.systemtests.chaos.Fault}s,
 * then peace until writing goes on. The {@link dev.varve.systemtests.chaos.Judge} reads a component once more when it
 * is done with, and gives its calls to the checker of the test kit. The {@link dev.varve.systemtests.chaos.Timeline}
 * holds what is drawn in the end.
 *
 * <p>Each {@link dev.varve.systemtests.chaos.Workload} has its own keys and checks. It uses both protocols through a
 * {@link dev.varve.systemtests.chaos.Session}.
 *
 * <p>{@link dev.varve.systemtests.chaos.ShardChaos} adds an operator of shards, and clients whose commands span them.
 * {@link dev.varve.systemtests.chaos.JobAim} finds the moment for a fault in a job of that operator or the balancer.
 *
 * <p>Threads: a virtual thread for each client, one for the nemesis and one more for a second fault, one for the judge.
 */
@NullMarked
package dev.varve.systemtests.chaos;

import org.jspecify.annotations.NullMarked;
