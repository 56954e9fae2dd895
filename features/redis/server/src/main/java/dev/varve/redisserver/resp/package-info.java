/**
 * The port for Redis clients, which speaks RESP2 and RESP3.
 *
 * <p>{@code CommandReader} reads commands, {@code CommandDispatcher} finds each in {@code CommandTable}, and
 * {@code RespConnection} sends the replies. Most commands become a {@link dev.varve.redis.Task}: operations on the
 * store, and a way to encode their results. {@code CommandQueue} keeps the commands of a transaction, which becomes one
 * task.
 *
 * <p>{@code PlanRunner} gathers the tasks that have arrived together into a {@code ReadPipeline} or a
 * {@code WritePipeline}, and keeps one of them in flight. The semantics are those of {@code dev.varve.redis} and
 * {@code dev.varve.service}.
 *
 * <p>Threads are those of {@code dev.varve.http.net}.
 */
@NullMarked
package dev.varve.redisserver.resp;

import org.jspecify.annotations.NullMarked;
