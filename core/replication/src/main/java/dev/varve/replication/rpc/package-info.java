/**
 * Calls to other nodes. A call is declared once, and code that waits for it is a loop on a virtual thread.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.replication.rpc.Rpc} declares a message: its number, its {@link
 *       dev.varve.replication.rpc.Codec}s, and whether it may be repeated. It also registers the handler.
 *   <li>{@link dev.varve.replication.rpc.Peers} sends it: to one node, the leader of a group, any replica of a shard,
 *       or many nodes. It finds them in the {@link dev.varve.replication.rpc.Directory}.
 *   <li>{@link dev.varve.replication.rpc.Tasks} has the virtual threads that wait for the answers.
 *   <li>{@link dev.varve.replication.rpc.Deadline} ends each wait, and {@link dev.varve.replication.rpc.Backoff} paces
 *       the attempts before it.
 *   <li>{@link dev.varve.replication.rpc.Leases} keep what a handler has opened for a node that may never come back.
 *   <li>{@code RemoteCall} is one message on its way, and {@code CallPlaces} shares such calls between users.
 * </ol>
 *
 * <p>Some messages use the transport directly, and stay callbacks. Most are on the path of each request: writes, locks
 * and two-phase commit, ReadIndex rounds, statuses, joining and checkpoints. {@code Rules} in {@code tests/system}
 * lists their classes.
 */
@NullMarked
package dev.varve.replication.rpc;

import org.jspecify.annotations.NullMarked;
