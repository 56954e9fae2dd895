/**
 * Writes that depend on the old value of their keys, such as {@code APPEND} in Redis. The leader computes them, so that
 * no write can come between the read and the write.
 *
 * <p>An {@link dev.varve.commands.operations.Operation} reads and changes keys through a
 * {@link dev.varve.commands.operations.KeyView}, and returns a {@link dev.varve.commands.operations.Result}. Nothing
 * here reads a clock or a file, so the same view always gives the same output.
 */
@NullMarked
package dev.varve.commands.operations;

import org.jspecify.annotations.NullMarked;
