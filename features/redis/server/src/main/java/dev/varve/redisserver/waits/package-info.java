/**
 * Clients that wait for other clients: blocked commands such as {@code BLPOP}, and subscribers of channels.
 *
 * <p>Both wait on their own node, so the leader knows nothing of them and an election has nothing to rebuild. {@link
 * dev.varve.redisserver.waits.Waiters} and {@link dev.varve.redisserver.waits.Channels} each have a thread that follows
 * the applied log and owns their state. It starts with the first client, and reads nothing while there is none.
 *
 * <p>All public methods are thread-safe and never block. A client is called only on the thread that it names.
 */
@NullMarked
package dev.varve.redisserver.waits;

import org.jspecify.annotations.NullMarked;
