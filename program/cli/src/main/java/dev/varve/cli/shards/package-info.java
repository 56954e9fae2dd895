/**
 * {@code varve shards}: lists the shards of a cluster, and enables, splits and moves them. The cluster runs each change
 * as a job, which {@link dev.varve.cli.shards.ShardClient} begins and follows.
 */
@NullMarked
package dev.varve.cli.shards;

import org.jspecify.annotations.NullMarked;
