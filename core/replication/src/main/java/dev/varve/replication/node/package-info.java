/**
 * A store as a server serves it: alone, or as a node of a cluster.
 *
 * {@snippet class=dev.varve.replication.node.ManualExamples region=node :
 * ServedStore served = new ClusterNode(options, data, sizes, environment, coldReads, why -> {});
 * Replica replica = served.replica();
 * replica.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
 *     if (failure == null) { // The store of this node now has every acknowledged write.
 *         coldReads.execute(() -> use(replica.store().get(key)));
 *     }
 * });
 * }
 *
 * <p>{@link dev.varve.replication.node.ClusterNode} lasts as long as the process, and owns the port for other nodes.
 * A {@link dev.varve.replication.node.ReplicatedStore} is a store with its Raft group, and its
 * {@link dev.varve.replication.node.ReplicaLoop} replaces it when a checkpoint arrives. That of the root also has the
 * {@link dev.varve.replication.node.ClusterMembers}.
 * {@link dev.varve.replication.node.NodeHost} has the calls between nodes, and shards plug into it as
 * {@link dev.varve.replication.node.HostedGroups}.
 * {@link dev.varve.replication.node.StandaloneStore} is a store without a cluster.
 *
 * <p>Threads: nothing here blocks, except the start of a node and {@link dev.varve.replication.node.ServedStore#close}.
 * Callbacks run on threads of the group or of the network, and must be quick.
 */
@NullMarked
package dev.varve.replication.node;

import org.jspecify.annotations.NullMarked;
