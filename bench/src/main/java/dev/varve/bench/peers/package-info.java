/**
 * Compares servers in one run: durable puts with the disk and etcd, and gets with a bare Netty server.
 *
 * <p>{@link dev.varve.bench.peers.PeerBench} is the command. Each round starts new
 * {@link dev.varve.bench.peers.Servers}, each in its own process with a new directory, and runs every
 * {@link dev.varve.bench.peers.Workload}. In each workload the {@link dev.varve.bench.peers.Contender}s run one after
 * another, so that other load on the machine affects all of them. The report compares them by their ratios within a
 * round. {@link dev.varve.bench.harness.Results} computes the medians.
 *
 * <p>{@link dev.varve.bench.peers.RedisBench} compares servers by Redis clients, which a
 * {@link dev.varve.bench.peers.ClosedLoop} plays, or a {@link dev.varve.bench.peers.FixedRate}.
 *
 * <p>The other load generators are C programs, because they share the processors with the servers:
 * {@link dev.varve.bench.peers.Wrk} for HTTP/1.1 and {@link dev.varve.bench.peers.H2load} for gRPC.
 */
@NullMarked
package dev.varve.bench.peers;

import org.jspecify.annotations.NullMarked;
