/**
 * What the shards of a cluster store about themselves, and say to each other: {@code docs/architecture-shards.md}.
 *
 * <p>A {@link dev.varve.commands.shards.Descriptor} tells which keys a shard has. Nothing here owns a thread or knows
 * Raft.
 */
@NullMarked
package dev.varve.commands.shards;

import org.jspecify.annotations.NullMarked;
