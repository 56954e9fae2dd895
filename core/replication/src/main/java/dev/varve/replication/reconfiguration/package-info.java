/**
 * Changes the voters, the learners and the leader of a Raft group on request.
 *
 * <p>Read in this order:
 *
 * <ol>
 *   <li>{@link dev.varve.replication.reconfiguration.MemberChange} lists what an operator can request for the root.
 *   <li>{@link dev.varve.replication.reconfiguration.Membership} takes such a request to the leader, on a task. The
 *       leader first notes it in the {@link dev.varve.replication.members.MemberRegister}, so that a later leader can
 *       complete the change.
 * </ol>
 *
 * <p>An added node becomes a member only when it asks to join; the package {@code members} has that part.
 */
@NullMarked
package dev.varve.replication.reconfiguration;

import org.jspecify.annotations.NullMarked;
