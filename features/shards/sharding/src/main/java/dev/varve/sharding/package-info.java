/**
 * The shards of a cluster, as one node uses them: {@code docs/design/shards.md}. A node has one
 * {@link dev.varve.sharding.Shards}, which leads to everything else. It is thread-safe, and has no thread, timer or
 * message until an operator enables shards.
 */
@NullMarked
package dev.varve.sharding;

import org.jspecify.annotations.NullMarked;
