/**
 * A store as a server serves it: alone, or as a node of a cluster.
 *
 * {@snippet class=dev.varve.replication.node.ManualExamples region=node :
 * ServedStore served = RestartingNode.start(options, data, sizes, environment, coldReads, why -> {});
 * served.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
 *     if (failure == null) { // The store of this node now has every acknowledged write.
 *         coldReads.execute(() -> use(served.store().get(key)));
 *     }
 * });
 * }
 *
 * <p>{@link dev.varve.replication.node.ClusterNode} is one node, with its store and its port for other nodes.
 * {@link dev.varve.replication.node.ClusterMembers} is what it knows of the members, and who leads.
 * {@link dev.varve.replication.node.RestartingNode} closes a node and starts it again on another store, in the process.
 * {@link dev.varve.replication.node.StandaloneStore} is a store without a cluster.
 *
 * <p>Threads: nothing here blocks, except the start of a node and {@link dev.varve.replication.node.ServedStore#close}.
 * Callbacks run on threads of the group or of the network, and must be quick.
 */
@NullMarked
package dev.varve.replication.node;

import org.jspecify.annotations.NullMarked;
