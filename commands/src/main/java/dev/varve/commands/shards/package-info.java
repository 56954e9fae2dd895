/**
 * The stored formats of shards: {@code docs/architecture-shards.md}. Tools read them without the module
 * {@code sharding}.
 *
 * <p>A {@link dev.varve.commands.shards.Descriptor} has the range of a shard, and
 * {@link dev.varve.commands.shards.WrongShard} refuses a key outside it. A
 * {@link dev.varve.commands.shards.PreparedRow} and a {@link dev.varve.commands.shards.DecisionRow} record a two-phase
 * commit, and an {@link dev.varve.commands.shards.Intake} the copy for a merge.
 */
@NullMarked
package dev.varve.commands.shards;

import org.jspecify.annotations.NullMarked;
