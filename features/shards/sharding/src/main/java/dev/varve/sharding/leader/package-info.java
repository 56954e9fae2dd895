/**
 * What the leader of a shard adds to its sequencer: two-phase commit, splits and merges.
 *
 * <p>Each shard has its own sequencer, and a {@link dev.varve.sharding.leader.ShardLeader} keeps foreign keys out of
 * it. A command with keys in several shards commits in two phases. {@code SpanningWrite} locks, runs, prepares and
 * decides it in the shard of its first key. A {@code Participant} answers in each other shard, and {@code Coordinator}
 * spreads the outcome. Read them in this order, after {@code docs/design/shards.md}. {@code Split} and {@code
 * MergeTarget} change the range of the shard.
 *
 * <p>Threads: the sequencer's lock guards all state. The sequencer calls this package through {@code ShardHooks} and
 * {@code Role}, and this package acts only through {@code ShardSteps}. It owns no thread, and knows no Raft.
 */
@NullMarked
package dev.varve.sharding.leader;

import org.jspecify.annotations.NullMarked;
