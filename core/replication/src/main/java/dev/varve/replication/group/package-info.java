/**
 * The writes and reads of one Raft group: {@link dev.varve.replication.group.GroupRequests}.
 *
 * <p>{@link dev.varve.replication.group.CommandRouter} sends each command to the leader, whose
 * {@link dev.varve.replication.group.LeaderSequencer} decides it, after any delay by the
 * {@link dev.varve.replication.group.WriteThrottle}. {@link dev.varve.replication.group.RaftProposer}
 * gathers writes into log entries, and {@link dev.varve.replication.group.ReadRounds} lets many linearizable reads
 * share one round of ReadIndex. {@link dev.varve.replication.group.AppliedQuestions} counts the members that have
 * applied a write.
 *
 * <p>Threads: no caller is blocked. Callbacks run on threads of the group or of the network, and must be quick.
 */
@NullMarked
package dev.varve.replication.group;

import org.jspecify.annotations.NullMarked;
