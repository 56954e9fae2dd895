/** A running Redis or Redis Cluster, through its ordinary commands. */
@NullMarked
package dev.varve.transfer.redis;

import org.jspecify.annotations.NullMarked;
