/**
 * Counts the keys of some ranges, for {@code DBSIZE} and {@code INFO keyspace}.
 *
 * <p>A {@link dev.varve.service.counts.Tally} keeps the last count, and reads from the log what has changed since. Up
 * to ten million keys it is an {@code ExactCount}, and beyond a {@code SampledCount}. Nothing here checks rights or
 * starts a thread.
 */
@NullMarked
package dev.varve.service.counts;

import org.jspecify.annotations.NullMarked;
