/**
 * The forms in which Redis stores and replicates its data: snapshots (RDB), and logs of commands (AOF).
 *
 * <p>A snapshot is a {@link dev.varve.transfer.importer.Source} like any other. The package {@code follow} applies
 * commands.
 */
@NullMarked
package dev.varve.transfer.dump;

import org.jspecify.annotations.NullMarked;
