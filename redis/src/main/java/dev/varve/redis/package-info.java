/** The commands of Redis. Each is a function of a {@link dev.varve.redis.Call} that writes its reply. */
@NullMarked
package dev.varve.redis;

import org.jspecify.annotations.NullMarked;
