/**
 * Serves Redis clients. {@link dev.varve.redisserver.RedisFeature} plugs in the commands of {@link dev.varve.redis},
 * and three packages. {@link dev.varve.redisserver.resp} speaks the protocol, {@link dev.varve.redisserver.waits} has
 * the clients that wait, and {@link dev.varve.redisserver.cluster} has what the nodes share.
 */
@NullMarked
package dev.varve.redisserver;

import org.jspecify.annotations.NullMarked;
