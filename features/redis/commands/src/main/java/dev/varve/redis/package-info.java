/**
 * The commands of Redis. Each is a function of a {@link dev.varve.redis.Call} that writes its reply to a
 * {@link dev.varve.redis.ReplyWriter}. Clients, transactions and scripts call the same function. It checks everything
 * before its first change, and knows nothing of threads, disks or replication.
 *
 * <p>A {@link dev.varve.redis.Family} lists commands with their properties, and {@link dev.varve.redis.RedisCommands}
 * has all families. {@link dev.varve.redis.RedisCall} makes an operation of a command, with the encoded reply as its
 * result. On the leader, {@link dev.varve.redis.RedisNode} decodes the calls that other nodes forward.
 *
 * <p>Commands on strings and whole keys first become a {@link dev.varve.redis.Plan} of operations, which a node can
 * apply itself or turn into plain changes. A {@link dev.varve.redis.Task} offers both forms.
 *
 * <p>A {@link dev.varve.sequencer.operations.Database} is a prefix of keys. {@link dev.varve.redis.Arguments#key} adds
 * it.
 *
 * <p>A function may be stopped at any use of its view, and run again on any thread. So it keeps no state.
 */
@NullMarked
package dev.varve.redis;

import org.jspecify.annotations.NullMarked;
