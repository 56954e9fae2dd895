/**
 * Who belongs to a cluster, where each node is, and which node should lead.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.replication.members.KnownMembers} has the current members.
 *       {@link dev.varve.replication.members.PeerStatusTable} holds what the nodes report about themselves.
 *   <li>{@link dev.varve.replication.members.ClusterDiscovery} finds a cluster at the start.
 *       {@link dev.varve.replication.members.JoinRequester} asks to become a member, and
 *       {@link dev.varve.replication.members.JoinAdmission} decides that on the leader, by the
 *       {@link dev.varve.replication.members.MemberRegister}.
 *   <li>{@link dev.varve.replication.members.LeaderTransfer} moves leadership away from a node with a full or slow
 *       disk.
 * </ol>
 *
 * <p>The package {@code reconfiguration} changes the members on request.
 */
@NullMarked
package dev.varve.replication.members;

import org.jspecify.annotations.NullMarked;
