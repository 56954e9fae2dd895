/**
 * Writes that depend on the old value of their keys, such as {@code APPEND} in Redis. The leader computes them, so that
 * no write can come between the read and the write.
 *
 * <p>An {@link dev.varve.sequencer.operations.Operation} reads and changes keys through a
 * {@link dev.varve.sequencer.operations.KeyView}, and returns a {@link dev.varve.sequencer.operations.Result}. Nothing
 * here reads a clock or a file, so the same view always gives the same output.
 */
@NullMarked
package dev.varve.sequencer.operations;

import org.jspecify.annotations.NullMarked;
