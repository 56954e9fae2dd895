/**
 * The layout of a stream in rows, as {@code docs/formats/streams.md} describes it.
 *
 * <p>A {@link dev.varve.redis.streams.Stream} has the entries and the counters of the head. A
 * {@link dev.varve.redis.streams.Group} has consumers and pending entries. Both are opened for one command, by one
 * thread. They know nothing of arguments or replies.
 */
@NullMarked
package dev.varve.redis.streams;

import org.jspecify.annotations.NullMarked;
