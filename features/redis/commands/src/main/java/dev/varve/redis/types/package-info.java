/**
 * Hashes, sets, lists and sorted sets, each laid out on the {@link dev.varve.sequencer.operations.Rows} of one key.
 * {@code docs/formats/types.md} has the bytes.
 *
 * <p>The classes keep no state besides the rows, so two objects for the same key agree. They know nothing of commands
 * and replies. {@link dev.varve.redis.types.NamedCollection} has what hashes, sets and sorted sets share: members that
 * are found by name, visited by a cursor, or drawn at random.
 */
@NullMarked
package dev.varve.redis.types;

import org.jspecify.annotations.NullMarked;
