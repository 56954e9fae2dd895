/**
 * What the nodes of a cluster share for Redis clients: the libraries of functions, the setting for keyspace events, the
 * cached scripts, and the cursors of scans.
 */
@NullMarked
package dev.varve.redisserver.cluster;

import org.jspecify.annotations.NullMarked;
