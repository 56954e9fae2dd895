/**
 * Connects JRaft to the store: its log, its vote file, its checkpoints and its state.
 *
 * <ul>
 * <li>{@link dev.varve.replication.raft.VarveLogStorage}: the Raft log is the store's log, so a value is written once.
 * <li>{@link dev.varve.replication.raft.VoteMetaStorage}: term and vote are in the store's vote file.
 * <li>{@link dev.varve.replication.raft.CheckpointSnapshots}: a snapshot is the last checkpoint in the manifest. JRaft
 *     uses snapshots only to determine which part of the log it no longer needs.
 * <li>{@link dev.varve.replication.raft.ReplicaStateMachine}: committed entries are applied once this node's own disk
 *     has them.
 * <li>{@link dev.varve.replication.raft.LargeEntries}: the data of a large entry is in memory once, outside JRaft.
 * <li>{@link dev.varve.replication.raft.RaftParts}: passes all of these to JRaft.
 * </ul>
 *
 * <p>{@link dev.varve.replication.raft.RaftEntries} and {@link dev.varve.replication.raft.Configurations} only convert
 * between JRaft's entries and ours.
 *
 * <p>{@link dev.varve.replication.raft.VotingNode} and {@link dev.varve.replication.raft.RaftNode} correct JRaft's
 * node. {@link dev.varve.replication.raft.Shortcuts} spares it changes of threads.
 *
 * <p>Threads: JRaft appends and truncates on its disk thread, applies on its state machine's thread, and reads the log
 * from any thread. A failure of the log, the vote or the state stops the node: it steps down, and must be reopened.
 */
@NullMarked
package dev.varve.replication.raft;

import org.jspecify.annotations.NullMarked;
