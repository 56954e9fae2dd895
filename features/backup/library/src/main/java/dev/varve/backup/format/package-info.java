/**
 * The names and bytes of a repository's objects, as {@code docs/formats/backup.md} defines them.
 *
 * <p>{@link dev.varve.backup.format.ObjectOutput} and {@link dev.varve.backup.format.ObjectInput} compress and check
 * every object. An object contains a file of a store, a {@link dev.varve.backup.format.Description} of a backup, or a
 * {@link dev.varve.backup.format.Piece} of the log. This package opens no file and reads no clock.
 */
@NullMarked
package dev.varve.backup.format;

import org.jspecify.annotations.NullMarked;
