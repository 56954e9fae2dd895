/**
 * The stored formats of shards: {@code docs/design/shards.md}. Tools read them without the module
 * {@code sharding}.
 *
 * <p>A {@link dev.varve.sequencer.shards.Descriptor} has the range of a shard, and
 * {@link dev.varve.sequencer.shards.WrongShard} refuses a key outside it. A
 * {@link dev.varve.sequencer.shards.PreparedRow} and a {@link dev.varve.sequencer.shards.DecisionRow} record a
 * two-phase commit, and an {@link dev.varve.sequencer.shards.Intake} the copy for a merge.
 */
@NullMarked
package dev.varve.sequencer.shards;

import org.jspecify.annotations.NullMarked;
