/**
 * The root's list of the shards: {@code docs/formats/catalogue.md}. The
 * {@link dev.varve.sharding.catalogue.Catalogue} is the content of its rows. A
 * {@link dev.varve.sharding.catalogue.ShardMap} adds the newer descriptors that a node has seen, and finds the shard of
 * a key. Both are immutable. The {@link dev.varve.sharding.catalogue.MapKeeper} of a node has the latest ones.
 */
@NullMarked
package dev.varve.sharding.catalogue;

import org.jspecify.annotations.NullMarked;
