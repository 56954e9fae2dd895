/**
 * The memory of a node for large buffers. One {@link dev.varve.storage.memory.Allocator} counts all of it. Each piece
 * of work opens an {@link dev.varve.storage.memory.Account} for a {@link dev.varve.storage.memory.Purpose}, allocates
 * through that account, and closes it at its end.
 *
 * <p>Work that gets a {@link dev.varve.storage.memory.MemoryRefusedException} drops its buffers, waits for the amount
 * that the refusal names, and starts again. It may keep memory of an earlier purpose meanwhile, but none of the same or
 * a later one. So waits cannot form a cycle.
 *
 * <p>All classes are thread-safe.
 */
@NullMarked
package dev.varve.storage.memory;

import org.jspecify.annotations.NullMarked;
