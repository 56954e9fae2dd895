/**
 * Applies the commands of a Redis, from its stream for replicas or from an AOF, each exactly once.
 *
 * <pre>
 * Following   all masters of a source: the lag, and the end      AofImport   the files of a log
 * Follower    one master, over a ReplicaLink                     Spool       what has arrived, and waits
 * Replay      a snapshot, and then commands, in the same write as their Position
 * Rewriter    what Varve gets for a command                      Ticket      a step that is too large to span shards
 * SourceWatch late writes and promoted replicas                  StreamComparison  streams that differ at the end
 * StoredReplicas  the replicas of the source, for later runs
 * OtherWriters    watches the target for ForeignKeys: those that a write without Signatures has changed
 * Move        the target: its Scope, the state of the move, and the LastStep
 * </pre>
 *
 * <p>Snapshots and deletes of ranges go over HTTP, and commands through the target's port for Redis clients. Until the
 * last step nothing expires: see {@code FarDeadlines}.
 */
@NullMarked
package dev.varve.transfer.follow;

import org.jspecify.annotations.NullMarked;
