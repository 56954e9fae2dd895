/**
 * Connects the nodes of a cluster: the transport below JRaft, based on Netty.
 *
 * <p>A node has one {@link dev.varve.replication.transport.RaftTransport}. It listens for the other nodes. For its own
 * calls it keeps one connection to each of them, and reconnects when needed. Peers are identified by <em>names</em>;
 * {@link dev.varve.replication.transport.PeerAddresses} returns the current address of a name. Messages are frames (see
 * {@code docs/formats/raft-messages.md}) that carry the protobuf messages of JRaft.
 *
 * {@snippet class=dev.varve.replication.transport.ManualExamples region=transport :
 * RaftTransport transport = RaftTransport.start(
 *         new TransportIdentity("orders", "n1"),
 *         TransportSecurity.none(),
 *         addresses,
 *         new InetSocketAddress("10.0.0.1", 7000),
 *         TransportOptions.defaults(),
 *         ticker);
 * transport.handle(processor); // one of JRaft's processors
 * }
 *
 * <p>JRaft finds {@link dev.varve.replication.transport.NettyRpcFactory} as a service and asks it for an
 * {@code RpcClient}. The node's options determine the transport of that client: their service factory is a
 * {@link dev.varve.replication.transport.TransportSource}.
 *
 * <p>The replicas of shards share two further connections to each peer. Their requests have an
 * {@link dev.varve.replication.transport.Envelope}, and each replica has a transport for its own shard.
 *
 * <p>Threads: each node has one event loop, which carries all connections, and a few workers with bounded queues,
 * which process the answers. Requests of one connection are passed to JRaft in the order of their arrival. JRaft uses
 * executors of its own for requests that must stay in order.
 *
 * <p>Everything is bounded: the size of a frame, the calls in flight in both directions, the bytes that wait to be
 * sent, the connections, and the time until a caller must have identified itself.
 */
@NullMarked
package dev.varve.replication.transport;

import org.jspecify.annotations.NullMarked;
